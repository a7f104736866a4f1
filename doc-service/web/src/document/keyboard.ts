// Gives keys to the document: those that come before it has arrived, and letters that no element takes.

import { messages } from '../messages'
import { h, isTouch } from '../ui/dom'
import { letterOf } from '../ui/keys'
import { heldText, hold, listen, setKeyTarget } from '../ui/type-ahead'

/** Elements that use letters themselves. */
const TAKES_LETTERS = 'input, textarea, select, dialog, [contenteditable=true], [role=dialog], [role=menu]'

/**
 * The keyboard of a document's page. A text or sheet sends `arrived` to the root when it takes keys. From then on
 * it takes the focus when the root gets `writing`.
 */
export class Keyboard {
  readonly root = h('div', { class: 'content', 'data-type-ahead': true })
  /** Has the focus in place of the document. */
  private readonly standIn = h('div', {
    class: 'unseen',
    role: 'textbox',
    'aria-label': messages.opening,
    tabindex: -1,
    'data-type-ahead': 'opening',
  })
  /** Ends the holding of keys. `null` while they are not held. */
  private release: ReturnType<typeof hold> | null = hold()
  private hasArrived = false

  constructor() {
    listen()
    setKeyTarget(this.standIn, true)
    document.body.append(this.standIn)
    // The keyboard of a phone would hide the document from a person who only wants to read it.
    if (!isTouch) this.focus()
    this.root.addEventListener('arrived', () => this.arrived(), { once: true })
    addEventListener('keydown', event => {
      const isLetter = ![null, ' '].includes(letterOf(event)) || event.key === 'Dead'
      if (isLetter && !event.defaultPrevented && (event.target as Element).closest(TAKES_LETTERS) === null) this.focus()
    })
  }

  /** Moves the focus to the place where people write. */
  focus(): void {
    if (!this.standIn.isConnected) return void this.root.dispatchEvent(new Event('writing'))
    if (!this.hasArrived) this.release ??= hold()
    this.standIn.focus()
  }

  /** Lets a field have the keys first, also those that were typed already. */
  beginIn(field: HTMLInputElement): void {
    this.replay(() => {
      field.focus()
      field.select()
    })
  }

  /** Stops to take keys, because there is no document. */
  close(): void {
    this.standIn.remove()
  }

  private arrived(): void {
    this.hasArrived = true
    this.replay(() => {
      const takesFocus =
        document.activeElement === this.standIn || (heldText() !== '' && !this.root.contains(document.activeElement))
      this.standIn.remove()
      if (takesFocus) this.focus()
    })
  }

  private replay(first: () => void): void {
    const release = this.release ?? hold()
    this.release = null
    release(first)
  }
}
