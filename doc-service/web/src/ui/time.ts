// Date and time formatting.

import type { Timestamp } from '../generated/http'
import { locale, messages, type Unit } from '../messages'

const UNITS: Array<[Unit, number]> = [
  ['minute', 60_000],
  ['hour', 3_600_000],
  ['day', 86_400_000],
  ['week', 7 * 86_400_000],
]

/** Formats a relative time, such as `5 minutes ago`, or a date after a few weeks. */
export function timeAgo(time: Timestamp, now: number): string {
  const passed = Math.max(0, now - Date.parse(time))
  if (passed > 30 * 86_400_000) return formatDay(time)
  const found = UNITS.findLast(([, length]) => passed >= length)
  return found === undefined ? messages.justNow : messages.ago(Math.floor(passed / found[1]), found[0])
}

/** Formats a date and time to the minute. */
export const formatTimestamp = (time: Timestamp): string =>
  new Date(time).toLocaleString(locale, { dateStyle: 'full', timeStyle: 'short' })

/** Formats a short date and time, such as `5 Nov 2026, 14:05`. */
export const formatMinute = (time: Timestamp): string => `${formatDay(time)}, ${new Date(time).toTimeString().slice(0, 5)}`

/** Formats a date, such as `5 Nov 2026`. */
export function formatDay(time: Timestamp): string {
  const date = new Date(time)
  return `${date.getDate()} ${messages.months[date.getMonth()]!} ${date.getFullYear()}`
}
