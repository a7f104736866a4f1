// Formula error descriptions.

import { messages } from '../../messages'

/** An error such as `#DIV/0!`, with its reason. */
export function explainError(error: string): string {
  const hasComma = (1.5).toLocaleString(navigator.language).includes(',')
  const hint = error === '#ERROR!' && hasComma ? messages.grid.decimalHint : ''
  const reason = messages.grid.errors[error]
  return [error, reason && `${reason}.`, hint].filter(Boolean).join(' ')
}
