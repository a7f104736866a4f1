// Functions for formula autocomplete. The function table is shared with the formula code, and the build
// strips the columns used for the engine and file formats.

import table from '../../../../../shared/sheet/src/formula/functions.tsv'
import { locale } from '../../messages'

/** A function, in the UI language. */
export interface FormulaFunction {
  name: string
  parameters: string[]
  /** A description of the function's result or behavior. */
  result: string
}

const rows = table
  .trim()
  .split('\n')
  .map(line => line.split('\t'))

/** Common functions first, then shorter names. */
const rank = ([name = '', ...rest]: string[]): number => name.length + (rest.at(-1)?.includes('common') ? 0 : 100)

/** All functions. */
export const FUNCTIONS: FormulaFunction[] = rows
  .sort((one, other) => rank(one) - rank(other))
  .map(([name = '', ...rest]) => {
    const [parameters = '', result = ''] = locale.startsWith('es') ? rest.slice(2) : rest
    return { name, parameters: parameters === '' ? [] : parameters.split(', '), result }
  })
