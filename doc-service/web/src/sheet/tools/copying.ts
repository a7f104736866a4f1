// Copies, pastes and prints cells. Only the service can make their forms.

import { messages } from '../../messages'
import { h, say } from '../../ui/dom'
import { hold } from '../../ui/type-ahead'
import { type Model, rectangle } from '../model'
import type { Forms } from '../protocol'
import type { Answers } from '../sync/answers'
import type { Command, Question, Update } from '../sync/requests'
import { withPlainLineEnds, writeForms } from './clipboard'
import { shortcut } from './menu'
import { printPages } from './paper'

interface Page {
  model: Model
  answers: Answers
  ask: (question: Question) => void
  act: (command: Command) => boolean
  say: (text: string) => void
}

/** The clipboard and the paper of one page. */
export class Copying {
  readonly paper = h('div', { class: 'paper' }, messages.grid.printHint(shortcut('P')))
  readonly spoken = h('span', { class: 'unseen', role: 'status' })
  /** The answer to the last question for forms. */
  private answer: Forms | undefined
  /** The last copy, and the time from which the clipboard had it. */
  private copied: { forms: Forms; since: number } | null = null

  constructor(private readonly page: Page) {}

  take({ copied }: Update): void {
    this.answer = copied ?? this.answer
  }

  /** Input is held until the clipboard has the cells. */
  copy(cut: boolean): void {
    const { model } = this.page
    const { top, bottom, left, right } = rectangle(model.selection)
    const [forms, release] = [this.formsOf({ do: 'copy', sheet: this.page.model.view.sheet, range: model.range(), cut }), hold()]
    const written = async (): Promise<void> => {
      try {
        await writeForms(forms)
        say(this.spoken, messages.grid.copied((bottom - top + 1) * (right - left + 1)))
      } catch {
        // If the service has refused, it has told why.
        if (this.answer !== undefined) this.page.say(messages.grid.notCopied)
      }
      this.copied = this.answer === undefined ? null : { forms: this.answer, since: performance.now() }
    }
    void written().finally(release)
  }

  /** `at` is the time at which the clipboard had these forms. A copy that was on its way then is newer. */
  paste(forms: { text: string; html?: string }, at = performance.now()): void {
    const { text, html = '' } = this.copied !== null && at < this.copied.since ? this.copied.forms : forms
    if (text === '' && html === '') return
    const { model, act } = this.page
    act({
      do: 'paste',
      sheet: model.view.sheet,
      range: model.range(),
      text: withPlainLineEnds(text),
      ...(html === '' ? {} : { html }),
    })
  }

  async print(): Promise<void> {
    const forms = await this.formsOf({ do: 'print', sheet: this.page.model.view.sheet }).catch(() => null)
    if (forms?.pages !== undefined) await printPages(this.paper, forms.pages)
  }

  private async formsOf(question: Question): Promise<Forms> {
    const { answers, ask } = this.page
    this.answer = undefined
    ask(question)
    if (!(await answers.all())) this.page.say(messages.grid.notOffline)
    if (this.answer === undefined) throw new Error('the service has not copied')
    return this.answer
  }
}
