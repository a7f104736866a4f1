// Times in words.

import { locale, messages, type Unit } from '../messages'

const UNITS: Array<[Unit, number]> = [
  ['minute', 60_000],
  ['hour', 3_600_000],
  ['day', 86_400_000],
  ['week', 7 * 86_400_000],
]

/** Returns how long ago a time was, such as `5 minutes ago`. After some weeks it is a date. */
export function ago(ms: number, now: number): string {
  const passed = Math.max(0, now - ms)
  if (passed > 30 * 86_400_000) return onDay(ms)
  const found = UNITS.findLast(([, length]) => passed >= length)
  return found === undefined ? messages.justNow : messages.ago(Math.floor(passed / found[1]), found[0])
}

/** Returns a time with its day and minute. */
export const exactly = (ms: number): string => new Date(ms).toLocaleString(locale, { dateStyle: 'full', timeStyle: 'short' })

/** Returns a short time with its day, such as `5 Nov 2026, 14:05`. */
export const atMinute = (ms: number): string => `${onDay(ms)}, ${new Date(ms).toTimeString().slice(0, 5)}`

/** Returns a day, such as `5 Nov 2026`. */
export function onDay(ms: number): string {
  const date = new Date(ms)
  return `${date.getDate()} ${messages.months[date.getMonth()]!} ${date.getFullYear()}`
}
