// Status line and header content for a spreadsheet.

import { messages } from '../messages'
import type { Session } from '../session'
import { createUser, type User } from '../user'
import { explain } from './formula/errors'
import { type Model, rectangle } from './model'
import type { Summary } from './protocol'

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
