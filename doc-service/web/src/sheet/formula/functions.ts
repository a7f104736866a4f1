// The functions that are offered while people type a formula. The table belongs to the code of the formulas.
// The build leaves out its columns for the engine and for files.

import table from '../../../../../shared/sheet/src/formula/functions.tsv'
import { locale } from '../../messages'

/** A function, in the language of the page. */
export interface FormulaFunction {
  name: string
  parameters: string[]
  /** The result, or what the function does. */
  result: string
}

const rows = table
  .trim()
  .split('\n')
  .map(line => line.split('\t'))

/** The common functions come first, and among them the short names. */
const rank = ([name = '', ...rest]: string[]): number => name.length + (rest.at(-1)?.includes('common') ? 0 : 100)

/** All functions. */
export const FUNCTIONS: FormulaFunction[] = rows
  .sort((one, other) => rank(one) - rank(other))
  .map(([name = '', ...rest]) => {
    const [parameters = '', result = ''] = locale.startsWith('es') ? rest.slice(2) : rest
    return { name, parameters: parameters === '' ? [] : parameters.split(', '), result }
  })
