// Panel cards for threads and rejected commands.

import type { AccessRole, Comment, Thread } from '../generated/http'
import { nameOf } from '../history/author'
import { messages } from '../messages'
import { roleCanWrite } from '../session'
import { type Child, h, setAttribute } from '../ui/dom'
import { type MenuItem, menuButton } from '../ui/menu'
import { formatMinute } from '../ui/time'
import type { Composer } from './composer'
import type { Action, Anchor } from './thread'
import { isDraft, quoteOf } from './thread'
import type { UnsentAction } from './unsent'

const labels = messages.comments

/** The data shown on a card. */
export interface Card {
  thread: Thread
  place: Anchor | undefined
  isActive: boolean
  composers: Composer[]
  /** True if the thread has an unsaved command. */
  isWaiting: boolean
  role: AccessRole
}

/** Handlers for a card's buttons. */
export interface Handlers {
  reveal: (id: string) => void
  activate: (id: string) => void
  edit: (thread: string, comment: Comment) => void
  send: (action: Action) => void
}

export const button = (label: string, onclick: () => void): HTMLButtonElement => h('button', { type: 'button', onclick }, label)

export const row = (...children: Child[]): HTMLElement => h('div', { class: 'comment-row' }, ...children)

/** Sets an element's children without moving the focused one, which would blur it. */
export function arrange(parent: HTMLElement, children: HTMLElement[]): void {
  for (const old of [...parent.children]) if (!children.includes(old as HTMLElement)) old.remove()
  let next = parent.firstElementChild
  for (const child of children) {
    if (child !== next && !child.contains(document.activeElement)) parent.insertBefore(child, next)
    next = child.nextElementSibling
  }
}

/** A thread's card. Updates replace only the parts that changed, so focus and selection are preserved. */
export class CardView {
  readonly element: HTMLElement
  /** Rendered parts, keyed by their content as JSON. */
  private parts = new Map<string, HTMLElement>()

  constructor(
    private readonly id: string,
    private readonly on: Handlers,
  ) {
    const onclick = ({ target }: Event): void => {
      if ((target as Element).closest('button') === null) on.activate(id)
    }
    this.element = h('article', { class: 'comment-card', onclick })
  }

  update(card: Card): void {
    const [{ thread, place, composers }, id, on, known] = [card, this.id, this.on, this.parts]
    const children = new Set<HTMLElement>()
    this.parts = new Map()
    const add = (content: unknown, create: () => HTMLElement): void => {
      const key = JSON.stringify(content)
      children.add(this.parts.set(key, known.get(key) ?? create()).get(key)!)
    }
    const paragraph = (kind: string, text: string | false | undefined, owner = id): void => {
      if (text) add([kind, text, owner], () => h('p', { class: `comment-${kind}` }, text))
    }
    const quote = [place?.cell, quoteOf(thread.anchor)].filter(Boolean).join('\u2002')
    const [{ suggestion }, actions] = [thread, decisions(card)]
    const shown = { anchor: thread.anchor, suggestion }
    const command = (name: (typeof actions)[number]): Action =>
      name === 'accept' ? { do: name, thread: id, ...shown } : { do: name, thread: id }
    const buttons = (): HTMLElement[] => actions.map(name => button(labels[name], () => on.send(command(name))))
    const link = { type: 'button', class: 'comment-quote', 'aria-label': labels.goTo(quote), onclick: () => on.reveal(id) }
    add([quote, actions], () => row(h('button', link, h('span', {}, quote)), ...(suggestion == null ? buttons() : [])))
    if (suggestion != null && !isDraft(thread))
      paragraph('suggestion', suggestion === '' ? labels.deleteWords : `${labels.replaceWith}: ${suggestion}`)
    for (const comment of thread.comments) {
      add(comment, () => byline(id, comment, on))
      const editor = composers.find(it => it.edited?.id === comment.id)
      if (editor === undefined) paragraph('text', comment.text, comment.id)
      else children.add(editor.element)
      paragraph('mentions', comment.mentions && labels.mentions(comment.mentions.map(nameOf).join(', ')), comment.id)
    }
    paragraph('state', stateOf(card))
    paragraph('state', card.isWaiting && labels.unsent)
    if (suggestion != null && actions.length > 0) add([actions, shown], () => row(...buttons()))
    for (const { element } of composers) children.add(element)
    arrange(this.element, [...children])
    setAttribute(this.element, 'aria-current', card.isActive && 'true')
  }
}

/** Builds the card for a rejected command, with everything the user wrote. */
export function rejectedCard({ command, refusal = '' }: UnsentAction, retry: () => void, discard: () => void): HTMLElement {
  const texts = [command.do === 'add' && command.suggestion, 'text' in command && command.text]
  return h(
    'article',
    { class: 'comment-card' },
    h('p', { class: 'error', role: 'alert' }, labels.refused(refusal)),
    ...texts.map(text => text && h('p', {}, text)),
    row(button(messages.tryAgain, retry), button(labels.discard, discard)),
  )
}

function byline(thread: string, comment: Comment, on: Handlers): HTMLElement {
  const { id, author, time, edited, imported } = comment
  const items: MenuItem[] = []
  if (comment.may_edit) items.push({ label: labels.edit, run: () => on.edit(thread, comment) })
  if (comment.may_delete) {
    const label = id === thread ? labels.deleteThread : labels.deleteComment
    items.push({ label, isDangerous: true, run: () => on.send({ do: 'delete', thread, comment: id }) })
  }
  const when = [Date.parse(time) > 0 && formatMinute(time), edited && labels.edited, imported && labels.imported]
    .filter(Boolean)
    .join(' · ')
  return row(
    h('div', { class: 'comment-author' }, h('b', {}, nameOf(author)), h('time', {}, when)),
    items.length > 0 && menuButton(labels.about, () => items),
  )
}

function stateOf({ thread: { state, closed_by: by, anchor }, place }: Card): string | false {
  if (state !== 'open') return labels.closed[state](nameOf(by ?? {}))
  if (place === undefined) return labels.gone['text' in anchor ? 'text' : 'sheet']
  return place.changed === true && labels.changed
}

function decisions({ thread, place, role }: Card): Array<'resolve' | 'reopen' | 'accept' | 'reject'> {
  const { state, suggestion } = thread
  if (role === 'read' || isDraft(thread)) return []
  if (state === 'accepted' || (suggestion !== undefined && !roleCanWrite(role))) return []
  if (state !== 'open') return ['reopen']
  if (suggestion === undefined) return ['resolve']
  return place?.changed === false ? ['accept', 'reject'] : ['reject']
}
