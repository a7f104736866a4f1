// Errors of formulas in words.

import { messages } from '../../messages'

/** An error such as `#DIV/0!`, with its reason. */
export function explained(error: string): string {
  const hasComma = (1.5).toLocaleString(navigator.language).includes(',')
  const hint = error === '#ERROR!' && hasComma ? messages.grid.decimalHint : ''
  return [error, messages.grid.errors[error], hint].filter(Boolean).join(' ')
}
