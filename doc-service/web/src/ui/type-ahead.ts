// Type-ahead. Keystrokes are buffered while their meaning depends on pending data, then replayed in order. A
// slow connection thus delays input but never changes its effect.
//
// Keystrokes are buffered inside elements with `data-type-ahead`. An IME needs an editable element, so a
// non-input element is turned into a key target.

import { setAttribute } from './dom'
import { letterOf, paste, press, type } from './keys'

/** Maximum number of buffered input events, enough for ten minutes of fast typing. */
const HELD_MAX = 4_096

/** Modifiers and browser keys. Ctrl+V also arrives as a paste event. */
const NOT_HELD = /^(Shift|Control|Alt|AltGraph|Meta|CapsLock|F5|F12)$/
const NOT_HELD_WITH_CONTROL = /^[vl+=0-]$/i

/** A user input and its text. */
interface Input {
  run: () => void
  text: string
}

const held: Input[] = []
let holds = 0
let isReplaying = false
/** The key target an IME is composing in, and its entry in the input buffer. */
let composing: { target: HTMLElement; input: Input } | null = null
let composedTimer: ReturnType<typeof setTimeout> | undefined

/** Starts buffering input. Returns a release function, which takes a callback to run before the replay. */
export function hold(): (first?: () => void) => void {
  holds++
  return first => {
    holds--
    if (first !== undefined) held.unshift({ run: first, text: '' })
    replay()
  }
}

/** Runs a callback now, or after any buffered input. */
export function runInOrder(run: () => void, text = ''): void {
  if (isReplaying || (holds === 0 && composing === null)) run()
  else if (held.length < HELD_MAX) held.push({ run, text })
}

/** Returns the text of the buffered input, preceded by `before`. */
export const heldText = (before = ''): string => [before, ...held.map(({ text }) => text)].join('').trim()

/** Discards the buffered input. */
export function dropHeld(): void {
  held.length = 0
}

/**
 * Lets an element receive text as `beforeinput` events, including from IMEs and on-screen keyboards. Its
 * content is unchanged except during composition, when it has `data-composing`. It receives `composed`
 * afterward.
 */
export function setKeyTarget(element: HTMLElement, isTarget: boolean): void {
  if (isKeyTarget(element) === isTarget) return
  const attributes = {
    'data-key-target': '',
    contenteditable: 'true',
    spellcheck: 'false',
    autocorrect: 'off',
    autocapitalize: 'off',
  }
  for (const [name, value] of Object.entries(attributes)) setAttribute(element, name, isTarget && value)
}

const isKeyTarget = (target: EventTarget | null): target is HTMLElement =>
  target instanceof HTMLElement && target.hasAttribute('data-key-target')

/** Listens for input on the whole page. */
export function listen(): void {
  addEventListener('keydown', onKeyDown, true)
  addEventListener('beforeinput', onInput, true)
  addEventListener('paste', onPaste, true)
  addEventListener('compositionstart', beginComposition, true)
  // The IME may start composing the next syllable immediately, and a focus change would discard it.
  addEventListener(
    'compositionend',
    () => {
      composedTimer = setTimeout(endComposition)
    },
    true,
  )
  addEventListener('pointerdown', endComposition, true)
}

function replay(): void {
  if (isReplaying) return
  isReplaying = true
  try {
    while (holds === 0 && composing === null && held.length > 0) held.shift()?.run()
  } finally {
    isReplaying = false
  }
}

/** Intercepts an event if it must be buffered. */
function intercept(event: Event): boolean {
  const waits = holds > 0 || composing !== null
  if (!waits || isReplaying || !(event.target instanceof Element) || event.target.closest('[data-type-ahead]') === null)
    return false
  event.stopImmediatePropagation()
  return true
}

function onKeyDown(event: KeyboardEvent): void {
  const { key, ctrlKey, metaKey } = event
  const control = ctrlKey || metaKey
  // The document may never load, so let the user navigate away or reload.
  const leaves =
    held.length === 0 &&
    (key === 'Tab' || (control && key === 'r')) &&
    (event.target as Element).matches('[data-type-ahead=opening]')
  if (leaves || NOT_HELD.test(key) || (control && NOT_HELD_WITH_CONTROL.test(key)) || !intercept(event)) return
  // The text for these keystrokes arrives in separate events.
  if (event.isComposing || event.keyCode === 229 || key === 'Dead') return
  event.preventDefault()
  const text = letterOf(event) ?? (key === 'Enter' || key === 'Tab' ? ' ' : '')
  // An auto-repeating shortcut would keep firing long after release.
  if (!event.repeat || !control) runInOrder(() => press(event), text)
  endComposition()
}

function onInput(event: InputEvent): void {
  const { inputType, data, target } = event
  if (!event.cancelable || event.isComposing) return
  if (isKeyTarget(target)) event.preventDefault()
  const isText = inputType === 'insertText' && data !== null
  const isEnter = isKeyTarget(target) && ['insertParagraph', 'insertLineBreak'].includes(inputType)
  if (!isEnter && !(isText && intercept(event))) return
  event.preventDefault()
  if (isText) runInOrder(() => type(data), data)
  else runInOrder(() => press(new KeyboardEvent('keydown', { key: 'Enter' })), ' ')
  endComposition()
}

function onPaste(event: ClipboardEvent): void {
  if (!intercept(event)) return
  event.preventDefault()
  const forms = Object.fromEntries(['text/plain', 'text/html'].map(form => [form, event.clipboardData?.getData(form) ?? '']))
  runInOrder(() => paste(forms, event.timeStamp))
}

function beginComposition({ target }: Event): void {
  clearTimeout(composedTimer)
  if (composing !== null || !isKeyTarget(target)) return
  composing = { target, input: { run: () => {}, text: '' } }
  held.push(composing.input)
  target.replaceChildren()
  target.toggleAttribute('data-composing', true)
  getSelection()?.collapse(target, 0)
}

function endComposition(): void {
  if (composing === null) return
  const { target, input } = composing
  const text = target.textContent
  composing = null
  target.replaceChildren()
  target.removeAttribute('data-composing')
  target.dispatchEvent(new Event('composed', { bubbles: true }))
  if (text !== '') Object.assign(input, { run: () => type(text), text })
  replay()
}
