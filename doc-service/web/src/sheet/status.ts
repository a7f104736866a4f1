// What the status line and the header say about a sheet.

import { messages } from '../messages'
import { type Person, person } from '../person'
import type { Session } from '../session'
import { explained } from './formula/errors'
import { type Model, rectangle } from './model'
import type { Summary } from './protocol'

/** Sums up the selected cells, or explains the error of a single one. */
export function summarize(session: Session, model: Model, summary?: Summary): void {
  const { top, bottom, left, right } = rectangle(model.selection)
  // It would be the sum of only the last range.
  if (model.more.length > 0) return session.report({ summary: '' })
  if (top === bottom && left === right) {
    const { error, text = '' } = model.cell(top, left) ?? {}
    return session.report({ summary: error === true ? explained(text) : '' })
  }
  if (summary === undefined) return
  const { sum, average, count } = summary
  const size = `${bottom - top + 1} × ${right - left + 1}`
  session.report({ summary: count === 0 ? size : messages.grid.summary(sum, average, count) })
}

/** Shows who is in the sheet, each person once. */
export function showPeople(session: Session, model: Model): void {
  const { name, color } = session
  const everybody = [{ name, color: model.color ?? color }, ...model.people].map(one => person(one.name, one.color))
  const once = new Map<string, Person>(everybody.map(one => [`${one.color} ${one.name}`, one]))
  session.report({ people: [...once.values()] })
}
