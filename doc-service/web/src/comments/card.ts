// Panel cards for threads and rejected commands.

import type { Author, Comment, Role, Thread } from '../generated/http'
import { messages } from '../messages'
import { roleCanWrite } from '../session'
import { type Child, h } from '../ui/dom'
import { menuButton } from '../ui/menu'
import { formatMinute } from '../ui/time'
import type { Action, Anchor } from './thread'
import { quoteOf } from './thread'
import type { UnsentAction } from './unsent'

const words = messages.comments

/** The data shown on a card. */
export interface Card {
  thread: Thread
  /** The location, minus the text offset, which changes on every keystroke. */
  place: Omit<Anchor, 'at'> | undefined
  /** True if it has an unsaved command. */
  isWaiting: boolean
  role: Role
}

/** Handlers for a card's buttons. */
export interface Handlers {
  reveal: (thread: Thread) => void
  reply: (thread: Thread) => void
  send: (action: Action) => void
}

export const button = (label: string, onclick: () => void): HTMLButtonElement => h('button', { type: 'button', onclick }, label)

export const row = (...children: Child[]): HTMLElement => h('div', { class: 'comment-row' }, ...children)

export function cardOf(card: Card, on: Handlers): HTMLElement {
  const { thread, place, isWaiting, role } = card
  const { suggestion } = thread
  const quote = [place?.cell, quoteOf(thread.anchor)].filter(Boolean).join('\u2002')
  const states = [stateOf(card), isWaiting && words.unsent]
  const actionButton = (name: 'resolve' | 'reopen' | 'accept' | 'reject'): HTMLElement =>
    button(words[name], () => on.send({ do: name, thread: thread.id }))
  return h(
    'article',
    { class: 'comment-card' },
    h(
      'button',
      { type: 'button', class: 'comment-quote', 'aria-label': words.goTo(quote), onclick: () => on.reveal(thread) },
      h('span', {}, quote),
    ),
    suggestion !== undefined &&
      h('p', { class: 'comment-suggestion' }, suggestion === '' ? words.deleteWords : `${words.replaceWith}: ${suggestion}`),
    ...thread.comments.map(comment => commentOf(thread, comment, on)),
    ...states.map(state => state && h('p', { class: 'comment-state' }, state)),
    role !== 'read' &&
      row(
        button(words.reply, () => on.reply(thread)),
        ...decisions(card).map(actionButton),
      ),
  )
}

/** Builds the card for a rejected command, with everything the user wrote. */
export function rejectedCard({ command, refusal = '' }: UnsentAction, retry: () => void, discard: () => void): HTMLElement {
  const texts = [command.do === 'add' && command.suggestion, 'text' in command && command.text]
  return h(
    'article',
    { class: 'comment-card' },
    h('p', { class: 'error', role: 'alert' }, words.refused(refusal)),
    ...texts.map(text => text && h('p', {}, text)),
    row(button(messages.tryAgain, retry), button(words.discard, discard)),
  )
}

function commentOf(thread: Thread, { id, author, time, text, mentions, may_delete }: Comment, on: Handlers): HTMLElement {
  const label = id === thread.id ? words.deleteThread : words.deleteComment
  const run = (): void => on.send({ do: 'delete', thread: thread.id, comment: id })
  return h(
    'div',
    {},
    row(
      h('b', {}, nameOf(author)),
      time > 0 && h('time', {}, formatMinute(time)),
      may_delete === true && menuButton(words.about, () => [{ label, icon: 'trash', isDangerous: true, run }]),
    ),
    h('p', {}, text),
    mentions !== undefined && h('p', { class: 'comment-mentions' }, words.mentions(mentions.map(nameOf).join(', '))),
  )
}

function stateOf({ thread: { state, closed_by: by, anchor }, place }: Card): string | false {
  if (state !== 'open') return words.closed[state](nameOf(by ?? {}))
  if (place === undefined) return words.gone['text' in anchor ? 'text' : 'sheet']
  return place.changed === true && words.changed
}

function decisions({ thread: { state, suggestion }, place, role }: Card): Array<'resolve' | 'reopen' | 'accept' | 'reject'> {
  if (state === 'accepted' || (suggestion !== undefined && !roleCanWrite(role))) return []
  if (state !== 'open') return ['reopen']
  if (suggestion === undefined) return ['resolve']
  return place?.changed === false ? ['accept', 'reject'] : ['reject']
}

/** Guests choose their own names, which could match a member's. */
function nameOf({ name, link }: Author): string {
  if (link == null) return name ?? messages.someone
  return name == null ? messages.history.aLink : words.guest(name)
}
