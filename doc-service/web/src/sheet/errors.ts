// Errors of formulas in words.

import { words } from '../words'

/** An error such as `#DIV/0!`, with its reason. */
export function explained(error: string): string {
  const hasComma = (1.5).toLocaleString(navigator.language).includes(',')
  const hint = error === '#ERROR!' && hasComma ? words.grid.decimalHint : ''
  return [error, words.grid.errors[error], hint].filter(Boolean).join(' ')
}
