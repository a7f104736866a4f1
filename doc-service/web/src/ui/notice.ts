// A transient notice over a document.

import { fill, h } from './dom'

/** Display time in milliseconds. Long notices stay longer, as they may contain lost input. */
const NOTICE_MS_MIN = 6_000
const LETTER_MS = 120

/** A page's notice area. */
export class Notice {
  readonly element = h('div', { class: 'sheet-note', role: 'status', hidden: true })
  private timer: ReturnType<typeof setTimeout> | undefined

  readonly notify = (text: string): void => {
    fill(this.element, text)
    this.element.hidden = false
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.dismissNotice(text), Math.max(NOTICE_MS_MIN, text.length * LETTER_MS))
  }

  /** Dismisses a notice if it is still shown. */
  readonly dismissNotice = (text: string): void => {
    if (this.element.textContent === text) this.element.hidden = true
  }
}
