// A read-only view of a document stored in another application's format.

import { documentPath } from '../../address'
import { type DocumentInfo, requestText } from '../../api'
import { messages } from '../../messages'
import type { Session } from '../../session'
import { h } from '../../ui/dom'

/** Shows the text as extracted by the service. */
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
    this.setTitle()
    this.update()
  }

  /** Reloads the text. Changes during a request are coalesced into one more request. */
  update(): void {
    this.isStale = true
    if (!this.isAsking) void this.request()
  }

  setTitle(): void {
    this.text.setAttribute('aria-label', this.document.title)
  }

  close(): void {
    this.text.remove()
  }

  private async request(): Promise<void> {
    this.isAsking = true
    while (this.isStale) {
      this.isStale = false
      try {
        this.text.textContent = await requestText(`${documentPath(this.document.id)}/content?as=text`, this.document.id)
      } catch (error) {
        // Keep the previously loaded text.
        if (this.text.textContent === '') this.text.textContent = (error as Error).message
      }
    }
    this.isAsking = false
  }
}
