// Status line and header content for a spreadsheet.

import { messages } from '../messages'
import type { Session } from '../session'
import { createUser, type User } from '../user'
import { darkness } from './data/charts'
import { explain } from './formula/errors'
import { type Model, rectangle } from './model'
import type { Summary } from './protocol'
import type { SheetRequest } from './sync/requests'

/** Summarizes the selection, or explains a single cell's error. */
export function summarize(session: Session, model: Model, summary?: Summary): void {
  const { top, bottom, left, right } = rectangle(model.selection)
  // The sum would cover only the last range.
  if (model.more.length > 0) return session.report({ summary: '' })
  if (top === bottom && left === right) {
    const cell = model.cell(top, left)
    return session.report({ summary: model.isStale(cell) ? messages.grid.stale : explain(cell ?? {}) })
  }
  if (summary === undefined) return
  const { sum, average, count } = summary
  const size = `${bottom - top + 1} × ${right - left + 1}`
  session.report({ summary: count === 0 ? size : messages.grid.summary(sum, average, count) })
}

/** Replaces the selection's totals with its size, because only the service can calculate new ones. */
export function resetSummary(session: Session, model: Model): void {
  summarize(session, model, { sum: '', average: '', count: 0 })
}

/** Shows the collaborators, deduplicated. */
export function showUsers(session: Session, model: Model): void {
  const { name, color } = session
  const everybody = [{ name, color: model.color ?? color }, ...model.people].map(one => createUser(one.name, one.color))
  const once = new Map<string, User>(everybody.map(one => [`${one.color} ${one.name}`, one]))
  session.report({ people: [...once.values()] })
}

/** Returns the request that identifies the user, with the locale and the theme. */
export function personRequest({ name, color, device }: Session): SheetRequest {
  return { do: 'person', name, color, device, locale: navigator.language, year: new Date().getFullYear(), dark: darkness.matches }
}

/** Returns the text of a notice about a command's side effect, or `undefined` for any other code. */
export function noticeText(code: string, detail: string): string | undefined {
  if (code === 'extended') return messages.grid.extended(detail)
  if (code === 'removed') return messages.tables.removed(Number(detail))
  if (code === 'emptied') return messages.formatting.emptied
  return code === 'partial' ? messages.grid.partial : undefined
}
