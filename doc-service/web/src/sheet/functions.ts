// The functions that are offered while people type a formula. The table belongs to the code of the formulas.

import table from '../../../../shared/sheet/src/formula/functions.tsv'
import { locale } from '../messages'

/** A function, in the language of the page. */
export interface FormulaFunction {
  name: string
  parameters: string[]
  /** The result, or what the function does. */
  result: string
}

/** All functions, the short names first: they are the common ones. */
export const FUNCTIONS: FormulaFunction[] = table
  .trim()
  .split('\n')
  .map(line => {
    const [name = '', ...rest] = line.split('\t')
    const [parameters = '', result = ''] = locale.startsWith('es') ? rest.slice(2) : rest
    return { name, parameters: parameters === '' ? [] : parameters.split(', '), result }
  })
  .sort((one, other) => one.name.length - other.name.length)
