// The words of the tools for sheets.

export const en = {
  tools: 'Formats',
  number: 'Number format',
  choices: {
    general: 'General',
    number: 'Number',
    currency: 'Currency',
    accounting: 'Accounting',
    percent: 'Percent',
    date: 'Date',
    time: 'Time',
    date_time: 'Date and time',
    duration: 'Duration',
    text: 'Text'
  },
  custom: 'Custom',
  customHint: '0 is a digit, # one that may be missing. For example: #,##0.00 "kg" or dd.mm.yyyy',
  fewer: 'Fewer decimals',
  more: 'More decimals',
  underline: 'Underline',
  strike: 'Strikethrough',
  color: 'Text colour',
  fill: 'Cell colour',
  usualColor: 'Usual colour',
  noColor: 'No colour',
  colors: {
    red: 'Red', orange: 'Orange', yellow: 'Yellow', green: 'Green', teal: 'Teal', blue: 'Blue', purple: 'Purple', pink: 'Pink', gray: 'Grey'
  } as Record<string, string>,
  borders: 'Borders',
  sides: {
    all: 'All borders',
    outer: 'Outer borders',
    inner: 'Inner borders',
    none: 'No borders',
    top: 'Border above',
    bottom: 'Border below',
    left: 'Border at the left',
    right: 'Border at the right'
  },
  lines: {
    thin: 'Thin line', medium: 'Medium line', thick: 'Thick line', dashed: 'Dashed line', dotted: 'Dotted line', double: 'Double line'
  },
  position: 'Position of the text',
  positions: { left: 'Left', center: 'Centre', right: 'Right', top: 'Top', middle: 'Middle', bottom: 'Bottom' },
  wrap: 'Several lines for long texts',
  merge: 'Merge cells',
  mergeHint: 'Select the cells that become one.',
  emptied: 'Merged cells have one content, so others were emptied. Undo brings them back.',
  clear: 'Clear formats',
  conditions: {
    title: 'Conditional formats',
    hint: (cells: string) => `A new rule is for the selected cells: ${cells}.`,
    test: 'Condition',
    tests: {
      greater: 'Greater than',
      atleast: 'At least',
      less: 'Less than',
      atmost: 'At most',
      between: 'Between',
      equal: 'Equal to',
      other: 'Not equal to',
      contains: 'Text contains',
      empty: 'Empty',
      duplicate: 'Duplicate values'
    },
    value: 'Value',
    second: 'Second value',
    missing: 'The condition needs a value.',
    add: 'Add',
    remove: (rule: string) => `Remove ${rule}`
  }
}

export const es: typeof en = {
  tools: 'Formatos',
  number: 'Formato de número',
  choices: {
    general: 'General',
    number: 'Número',
    currency: 'Moneda',
    accounting: 'Contabilidad',
    percent: 'Porcentaje',
    date: 'Fecha',
    time: 'Hora',
    date_time: 'Fecha y hora',
    duration: 'Duración',
    text: 'Texto'
  },
  custom: 'Personalizado',
  customHint: '0 es una cifra, # una que puede faltar. Por ejemplo: #,##0.00 "kg" o dd/mm/yyyy',
  fewer: 'Menos decimales',
  more: 'Más decimales',
  underline: 'Subrayado',
  strike: 'Tachado',
  color: 'Color del texto',
  fill: 'Color de la celda',
  usualColor: 'Color normal',
  noColor: 'Sin color',
  colors: {
    red: 'Rojo', orange: 'Naranja', yellow: 'Amarillo', green: 'Verde', teal: 'Turquesa', blue: 'Azul', purple: 'Morado', pink: 'Rosa', gray: 'Gris'
  },
  borders: 'Bordes',
  sides: {
    all: 'Todos los bordes',
    outer: 'Bordes exteriores',
    inner: 'Bordes interiores',
    none: 'Sin bordes',
    top: 'Borde superior',
    bottom: 'Borde inferior',
    left: 'Borde izquierdo',
    right: 'Borde derecho'
  },
  lines: {
    thin: 'Línea fina', medium: 'Línea media', thick: 'Línea gruesa', dashed: 'Línea discontinua', dotted: 'Línea de puntos', double: 'Línea doble'
  },
  position: 'Posición del texto',
  positions: { left: 'Izquierda', center: 'Centro', right: 'Derecha', top: 'Arriba', middle: 'En medio', bottom: 'Abajo' },
  wrap: 'Varias líneas para textos largos',
  merge: 'Combinar celdas',
  mergeHint: 'Selecciona las celdas que serán una sola.',
  emptied: 'Las celdas combinadas tienen un solo contenido: se han vaciado otras. Deshacer las recupera.',
  clear: 'Quitar formatos',
  conditions: {
    title: 'Formatos condicionales',
    hint: cells => `Una regla nueva vale para las celdas seleccionadas: ${cells}.`,
    test: 'Condición',
    tests: {
      greater: 'Mayor que',
      atleast: 'Como mínimo',
      less: 'Menor que',
      atmost: 'Como máximo',
      between: 'Entre',
      equal: 'Igual a',
      other: 'Distinto de',
      contains: 'El texto contiene',
      empty: 'Vacía',
      duplicate: 'Valores repetidos'
    },
    value: 'Valor',
    second: 'Segundo valor',
    missing: 'La condición necesita un valor.',
    add: 'Añadir',
    remove: rule => `Quitar ${rule}`
  }
}
