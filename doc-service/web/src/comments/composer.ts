// The input below the threads for writing a comment, suggestion or reply. Its text is kept until sent or
// canceled.

import type { CommentAnchor } from '../generated/http'
import { messages } from '../messages'
import { h, notify } from '../ui/dom'
import { menuButton } from '../ui/menu'
import { row } from './card'
import type { Action } from './thread'
import { quoteOf } from './thread'

const words = messages.comments

/** The user's draft. A reply includes its thread id. */
export interface Draft {
  anchor: CommentAnchor
  suggests?: boolean
  thread?: string
}

export class Composer {
  /** Names suggested for mentions. */
  private names: string[] = []
  private draft: Draft | undefined
  private readonly quote = h('span')
  private readonly caption = h('span')
  private readonly suggestion = h('textarea', { rows: 2 })
  private readonly suggesting = h('label', { class: 'field' }, words.replaceWith, this.suggestion)
  private readonly text = h('textarea', { rows: 3 })
  private readonly mention = menuButton(words.mention, () => this.names.map(label => ({ label, run: () => this.name(label) })))
  readonly element: HTMLElement

  /** `send` returns false if it rejects the command. */
  constructor(
    private readonly send: (action: Action) => boolean,
    private readonly onEnd: () => void,
  ) {
    this.mention.replaceChildren('@')
    this.mention.hidden = true
    const onkeydown = (event: KeyboardEvent): void => {
      if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return
      event.preventDefault()
      this.submit()
    }
    this.element = h(
      'div',
      { class: 'comment-composer', hidden: true, onkeydown },
      h('div', { class: 'comment-quote' }, this.quote),
      this.suggesting,
      h('label', { class: 'field' }, this.caption, this.text),
      row(
        this.mention,
        h('button', { type: 'button', class: 'cancel', onclick: () => this.end() }, messages.cancel),
        h('button', { type: 'button', class: 'primary', onclick: () => this.submit() }, words.send),
      ),
    )
  }

  get hasText(): boolean {
    return this.action() !== undefined
  }

  offer(names: string[]): void {
    this.names = names
    this.mention.hidden = names.length === 0
  }

  begin(draft: Draft): void {
    this.draft = draft
    const { anchor, suggests = false, thread } = draft
    notify(this.quote, quoteOf(anchor))
    this.quote.parentElement!.hidden = quoteOf(anchor) === ''
    notify(this.caption, thread === undefined ? words.yourComment : words.yourReply)
    this.suggesting.hidden = !suggests
    this.suggestion.value = quoteOf(anchor)
    this.element.hidden = false
    if (suggests) this.suggestion.select()
    const first = suggests ? this.suggestion : this.text
    first.focus()
  }

  /** Returns the command, unless there is nothing to send. */
  private action(): Action | undefined {
    if (this.draft === undefined) return undefined
    const [{ anchor, suggests, thread }, text] = [this.draft, this.text.value.trim()]
    if (suggests && this.suggestion.value !== quoteOf(anchor))
      return { do: 'add', anchor, text, suggestion: this.suggestion.value }
    if (text === '') return undefined
    return thread === undefined ? { do: 'add', anchor, text } : { do: 'reply', thread, text }
  }

  private submit(): void {
    const action = this.action()
    if (action !== undefined && this.send(action)) this.end()
  }

  private end(): void {
    this.draft = undefined
    this.text.value = ''
    this.element.hidden = true
    this.onEnd()
  }

  private name(name: string): void {
    const { value, selectionStart: from, selectionEnd: to } = this.text
    this.text.setRangeText(`${/\S$/.test(value.slice(0, from)) ? ' ' : ''}@${name} `, from, to, 'end')
    this.text.focus()
  }
}
