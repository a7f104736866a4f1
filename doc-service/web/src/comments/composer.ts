// The input inside a card for one comment, suggestion, reply or edit. Its text is kept until sent or canceled.

import type { Comment, Thread } from '../generated/http'
import { messages } from '../messages'
import { randomId } from '../random'
import { fill, h, setAttribute } from '../ui/dom'
import { button, row } from './card'
import { completions } from './mentions'
import { type Action, isDraft, quoteOf } from './thread'

const labels = messages.comments

export interface ComposerHandlers {
  /** Returns the names to suggest for mentions. */
  names: () => string[]
  /** Reloads those names, because the user has started a mention. */
  refreshNames: () => void
  /** Sends a command. Returns false if the command is rejected. */
  send: (action: Action) => boolean
  close: (composer: Composer) => void
}

export class Composer {
  private readonly suggestion: HTMLTextAreaElement | undefined
  private readonly text: HTMLTextAreaElement
  private readonly options = h('div', { id: randomId(), class: 'comment-names', role: 'listbox', 'aria-label': labels.mention })
  private readonly confirm: HTMLButtonElement
  private readonly buttons: HTMLElement
  private matches: string[] = []
  private selected = 0
  readonly element: HTMLElement

  /** Adds a comment to `thread`, or changes the `edited` one. */
  constructor(
    private readonly on: ComposerHandlers,
    readonly thread: Thread,
    readonly edited?: Comment,
  ) {
    this.text = h('textarea', {
      rows: 1,
      placeholder: this.isReply ? labels.replyHint : labels.commentHint,
      'aria-label': this.isReply ? labels.yourReply : labels.yourComment,
      'aria-autocomplete': 'list',
      'aria-controls': this.options.id,
      oninput: () => {
        if (this.beforeCaret.endsWith('@')) on.refreshNames()
        this.suggestNames()
      },
      onclick: () => this.offer([]),
    })
    this.text.value = edited?.text ?? ''
    if (isDraft(thread) && thread.suggestion != null) this.suggestion = h('textarea', { rows: 1 }, thread.suggestion)
    this.confirm = button(edited ? labels.save : this.isReply ? labels.reply : labels.send, () => this.submit())
    this.confirm.className = 'primary'
    this.buttons = row(
      button(messages.cancel, () => on.close(this)),
      this.confirm,
    )
    this.element = h(
      'div',
      { class: 'comment-composer', onkeydown: event => this.onKey(event), oninput: () => this.update() },
      this.suggestion && h('label', { class: 'field' }, labels.replaceWith, this.suggestion),
      this.text,
      this.options,
      this.buttons,
    )
    this.offer([])
    this.update()
  }

  get isReply(): boolean {
    return this.edited === undefined && !isDraft(this.thread)
  }

  get hasText(): boolean {
    return this.action() !== undefined
  }

  get hasFocus(): boolean {
    return this.element.contains(document.activeElement)
  }

  focus(): void {
    ;(this.suggestion ?? this.text).focus({ preventScroll: true })
    this.suggestion?.select()
    this.update()
  }

  suggestNames(): void {
    const matches = completions(this.beforeCaret, this.on.names())
    if (String(matches) !== String(this.matches)) this.offer(matches)
  }

  private get beforeCaret(): string {
    return this.text.value.slice(0, this.text.selectionStart)
  }

  /** Returns the command, unless there is nothing to send. */
  private action(): Action | undefined {
    const [{ anchor, id: thread }, text, suggestion] = [this.thread, this.text.value.trim(), this.suggestion?.value]
    if (suggestion !== undefined && suggestion !== quoteOf(anchor)) return { do: 'add', anchor, text, suggestion }
    if (text === '' || text === this.edited?.text) return undefined
    if (this.edited !== undefined) return { do: 'edit', thread, comment: this.edited.id, text }
    return this.isReply ? { do: 'reply', thread, text } : { do: 'add', anchor, text }
  }

  private submit(): void {
    const action = this.action()
    if (action !== undefined && this.on.send(action)) this.on.close(this)
  }

  /** Enables the buttons, and grows the fields to fit their text. */
  private update(): void {
    this.confirm.disabled = !this.hasText
    this.buttons.hidden = this.isReply && !this.hasText
    for (const field of this.element.querySelectorAll('textarea')) {
      const overflow = field.scrollHeight - field.clientHeight
      if (overflow > 0) field.style.height = `${field.offsetHeight + overflow}px`
    }
  }

  private onKey(event: KeyboardEvent): void {
    if (event.isComposing) return
    const [key, matches, selected] = [event.key, this.matches, this.selected]
    const name = event.target === this.text ? matches[selected] : undefined
    if (key === 'Enter' && (event.ctrlKey || event.metaKey)) this.submit()
    else if (name && (key === 'Enter' || key === 'Tab')) this.complete(name)
    else if (name && key === 'ArrowDown') this.offer(matches, (selected + 1) % matches.length)
    else if (name && key === 'ArrowUp') this.offer(matches, (selected || matches.length) - 1)
    else if (key === 'Escape' && !this.hasText) this.on.close(this)
    else {
      this.offer([])
      return
    }
    event.preventDefault()
  }

  private offer(matches: string[], selected = 0): void {
    this.matches = matches
    this.selected = selected
    const options = matches.map((name, index) =>
      h(
        'div',
        {
          id: `${this.options.id}-${index}`,
          role: 'option',
          'aria-selected': String(index === selected),
          onmousedown: event => event.preventDefault(),
          onclick: () => this.complete(name),
        },
        name,
      ),
    )
    fill(this.options, ...options)
    this.options.hidden = matches.length === 0
    setAttribute(this.text, 'aria-activedescendant', options[selected]?.id)
  }

  private complete(name: string): void {
    this.text.setRangeText(`${name} `, this.beforeCaret.lastIndexOf('@') + 1, this.text.selectionStart, 'end')
    this.offer([])
    this.update()
  }
}
