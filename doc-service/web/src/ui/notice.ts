// A transient notice over a document.

import { fill, h } from './dom'

/** Display time in milliseconds. Long notices stay longer, as they may contain lost input. */
const NOTICE_MS_MIN = 6_000
const LETTER_MS = 120

/** A page's notice area. */
export class Notice {
  readonly element = h('div', { class: 'sheet-note', role: 'status', hidden: true })
  private timer: ReturnType<typeof setTimeout> | undefined
  private text = ''

  /** Shows a notice, optionally with a button. */
  readonly notify = (text: string, action?: { label: string; run: () => void }): void => {
    const onclick = (): void => {
      this.dismissNotice(text)
      action?.run()
    }
    this.text = text
    fill(this.element, text, action && h('button', { type: 'button', onclick }, action.label))
    this.element.hidden = false
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.dismissNotice(text), Math.max(NOTICE_MS_MIN, text.length * LETTER_MS))
  }

  /** Dismisses a notice if it is still shown. */
  readonly dismissNotice = (text: string): void => {
    if (this.text === text) this.element.hidden = true
  }

  /** Removes the button, but keeps the notice. */
  removeAction(): void {
    this.element.querySelector('button')?.remove()
  }
}
