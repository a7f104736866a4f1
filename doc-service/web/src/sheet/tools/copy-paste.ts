// Copies, pastes and prints cells. Only the service can generate the formats.

import { messages } from '../../messages'
import { shortcut } from '../../ui/controls'
import { h, notify } from '../../ui/dom'
import { hold } from '../../ui/type-ahead'
import { type Model, rectangle } from '../model'
import type { ClipboardFormats } from '../protocol'
import type { PendingRequests } from '../sync/pending-requests'
import type { Command, SheetRequest, Update } from '../sync/requests'
import { normalizeLineEndings, writeFormats } from './clipboard'
import { printPages } from './print'

interface Page {
  model: Model
  answers: PendingRequests
  request: (question: SheetRequest) => void
  dispatch: (command: Command) => boolean
  notify: (text: string) => void
}

/** A page's clipboard and printing. */
export class ClipboardController {
  readonly paper = h('div', { class: 'paper' }, messages.grid.printHint(shortcut('Ctrl+P')))
  readonly spoken = h('span', { class: 'unseen', role: 'status' })
  /** The response to the latest request for formats. */
  private answer: ClipboardFormats | undefined
  /** The last copy, and when it reached the clipboard. */
  private copied: { forms: ClipboardFormats; since: number } | null = null

  constructor(private readonly page: Page) {}

  applyUpdate({ copied }: Update): void {
    this.answer = copied ?? this.answer
  }

  /** Buffers input until the cells are on the clipboard. */
  copy(cut: boolean): void {
    const { model } = this.page
    const { top, bottom, left, right } = rectangle(model.selection)
    const [forms, release] = [
      this.requestFormats({ do: 'copy', sheet: this.page.model.view.sheet, range: model.range(), cut }),
      hold(),
    ]
    const writeClipboard = async (): Promise<void> => {
      try {
        await writeFormats(forms)
        notify(this.spoken, messages.grid.copied((bottom - top + 1) * (right - left + 1)))
      } catch {
        // If the service rejected it, the reason is already shown.
        if (this.answer !== undefined) this.page.notify(messages.grid.notCopied)
      }
      this.copied = this.answer === undefined ? null : { forms: this.answer, since: performance.now() }
    }
    void writeClipboard().finally(release)
  }

  /** `at` is when the clipboard held this data. A copy still in flight at that time is newer. */
  paste(forms: { text: string; html?: string }, at = performance.now()): void {
    const { text, html = '' } = this.copied !== null && at < this.copied.since ? this.copied.forms : forms
    if (text === '' && html === '') return
    const { model, dispatch: act } = this.page
    act({
      do: 'paste',
      sheet: model.view.sheet,
      range: model.range(),
      text: normalizeLineEndings(text),
      ...(html === '' ? {} : { html }),
    })
  }

  async print(): Promise<void> {
    const forms = await this.requestFormats({ do: 'print', sheet: this.page.model.view.sheet }).catch(() => null)
    if (forms?.pages !== undefined) await printPages(this.paper, forms.pages)
  }

  private async requestFormats(question: SheetRequest): Promise<ClipboardFormats> {
    const { answers, request: ask } = this.page
    this.answer = undefined
    ask(question)
    if (!(await answers.all())) this.page.notify(messages.grid.notOffline)
    if (this.answer === undefined) throw new Error('the service has not copied')
    return this.answer
  }
}
