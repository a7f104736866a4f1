// A sentence over a document that stays for a while.

import { fill, h } from './dom'

/** Time for which a sentence stays, milliseconds. A long one stays longer: it may give back what somebody typed. */
const NOTICE_MS_MIN = 6_000
const LETTER_MS = 120

/** The notice of one page. */
export class Notice {
  readonly element = h('div', { class: 'sheet-note', role: 'status', hidden: true })
  private timer: ReturnType<typeof setTimeout> | undefined

  readonly say = (text: string): void => {
    fill(this.element, text)
    this.element.hidden = false
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.unsay(text), Math.max(NOTICE_MS_MIN, text.length * LETTER_MS))
  }

  /** Takes back a sentence, if it is still shown. */
  readonly unsay = (text: string): void => {
    if (this.element.textContent === text) this.element.hidden = true
  }
}
