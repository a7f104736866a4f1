// The text of a document that another program keeps in a form of its own. It can be read here.

import { documentPath } from '../address'
import { type DocumentInfo, requestText } from '../api'
import { messages } from '../messages'
import type { Session } from '../session'
import { h } from '../ui/dom'

/** Shows the text as the service reads it. */
export class ForeignText {
  private readonly text = h('pre', { class: 'foreign-text', tabindex: 0 })
  private isAsking = false
  private isStale = false

  constructor(
    root: HTMLElement,
    private readonly document: DocumentInfo,
    session: Session,
  ) {
    session.report({ notice: messages.ofAnotherProgram, summary: '' })
    root.append(this.text)
    this.retitle()
    this.update()
  }

  /** Reads the text again. While an answer is awaited, one more request is enough for all changes. */
  update(): void {
    this.isStale = true
    if (!this.isAsking) void this.ask()
  }

  retitle(): void {
    this.text.setAttribute('aria-label', this.document.title)
  }

  close(): void {
    this.text.remove()
  }

  private async ask(): Promise<void> {
    this.isAsking = true
    while (this.isStale) {
      this.isStale = false
      try {
        this.text.textContent = await requestText(`${documentPath(this.document.id)}?format=text`, this.document.id)
      } catch (error) {
        // The text that was read before stays.
        if (this.text.textContent === '') this.text.textContent = (error as Error).message
      }
    }
    this.isAsking = false
  }
}
