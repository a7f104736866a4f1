// Forwards keystrokes to the document if they were typed before it loaded, or are characters that no other
// element handles.

import { messages } from '../messages'
import { h, isTouch } from '../ui/dom'
import { letterOf } from '../ui/keys'
import { heldText, hold, listen, setKeyTarget } from '../ui/type-ahead'

/** Elements that handle character input. */
const TAKES_LETTERS = 'input, textarea, select, dialog, [contenteditable=true], [role=dialog], [role=menu]'

/** Opens the keyboard shortcuts dialog. */
export const showShortcuts = async (): Promise<void> => (await import('../ui/shortcuts')).openShortcuts()

/**
 * Handles Ctrl+/. On keyboard layouts where the slash is Shift+7, this combination starts a numbered list
 * instead.
 */
export function onShortcutsKey(event: KeyboardEvent): void {
  if (event.key !== '/' || !(event.ctrlKey || event.metaKey) || event.altKey || event.code === 'Digit7') return
  event.preventDefault()
  event.stopImmediatePropagation()
  void showShortcuts()
}

/**
 * Keyboard handling for a document page. An editor dispatches an `arrived` event on the root element once it
 * is ready for input. From then on, the editor takes focus whenever the root receives a `writing` event.
 */
export class Keyboard {
  readonly root = h('div', { class: 'content', 'data-type-ahead': true })
  /** A placeholder element that holds focus on behalf of the document. */
  private readonly standIn = h('div', {
    class: 'unseen',
    role: 'textbox',
    'aria-label': messages.opening,
    tabindex: -1,
    'data-type-ahead': 'opening',
  })
  /** Stops buffering keystrokes. `null` when not buffering. */
  private release: ReturnType<typeof hold> | null = hold()
  private hasArrived = false

  constructor() {
    listen()
    setKeyTarget(this.standIn, true)
    document.body.append(this.standIn)
    // An on-screen keyboard would cover the document for users who only want to read.
    if (!isTouch) this.focus()
    this.root.addEventListener('arrived', () => this.onReady(), { once: true })
    addEventListener('keydown', event => {
      const isLetter = ![null, ' '].includes(letterOf(event)) || event.key === 'Dead'
      if (isLetter && !event.defaultPrevented && (event.target as Element).closest(TAKES_LETTERS) === null) this.focus()
    })
  }

  /** Focuses the editor. */
  focus(): void {
    if (!this.standIn.isConnected) return void this.root.dispatchEvent(new Event('writing'))
    if (!this.hasArrived) this.release ??= hold()
    this.standIn.focus()
  }

  /** Gives a field the initial focus, and replays any buffered keystrokes into it. */
  setInitialFocus(field: HTMLInputElement): void {
    this.replay(() => {
      field.focus()
      field.select()
    })
  }

  /** Stops capturing keys when there is no document. */
  close(): void {
    this.standIn.remove()
  }

  private onReady(): void {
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
