// Type-ahead. While the meaning of keys depends on something that has not arrived, they are held. Afterwards they
// are replayed in their order. So a slow line delays what people do, but does not change it.
//
// Keys are held inside elements with `data-type-ahead`. An input method needs an editable element, so an element
// that is no field is made a key target.

import { setAttribute } from './dom'
import { letterOf, paste, press, type } from './keys'

/** Most inputs that are held: ten minutes of fast typing. */
const HELD_MAX = 4_096

/** Keys without an effect of their own, and those of the browser. Ctrl+V comes again as an event of pasting. */
const NOT_HELD = /^(Shift|Control|Alt|AltGraph|Meta|CapsLock|F5|F12)$/
const NOT_HELD_WITH_CONTROL = /^[vl+=0-]$/i

/** Something that the person did, and the letters in it. */
interface Input {
  run: () => void
  text: string
}

const held: Input[] = []
let holds = 0
let isReplaying = false
/** The key target in which an input method writes, and the place of its text among the held input. */
let composing: { target: HTMLElement; input: Input } | null = null
let composedTimer: ReturnType<typeof setTimeout> | undefined

/** Holds input from now on. Returns how to end that, with something to do before the held input. */
export function hold(): (first?: () => void) => void {
  holds++
  return first => {
    holds--
    if (first !== undefined) held.unshift({ run: first, text: '' })
    replay()
  }
}

/** Does something now, or after the held input. */
export function inTurn(run: () => void, text = ''): void {
  if (isReplaying || (holds === 0 && composing === null)) run()
  else if (held.length < HELD_MAX) held.push({ run, text })
}

/** Returns the letters of the held input. */
export const heldText = (): string =>
  held
    .map(({ text }) => text)
    .join('')
    .trim()

/** Drops the held input. */
export function dropHeld(): void {
  held.length = 0
}

/**
 * Lets an element get text as events of `beforeinput`, also from input methods and the keyboards of phones. Its
 * content stays, but for the time of a composition: then it has `data-composing`, and gets `composed` afterwards.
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

/** Listens to the input of the whole page. */
export function listen(): void {
  addEventListener('keydown', pressed, true)
  addEventListener('beforeinput', typed, true)
  addEventListener('paste', pasted, true)
  addEventListener('compositionstart', beginComposition, true)
  // The next syllable may begin at once, and would not survive a change of the focus.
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

/** Takes an event from its target if it must wait. */
function takes(event: Event): boolean {
  const waits = holds > 0 || composing !== null
  if (!waits || isReplaying || !(event.target instanceof Element) || event.target.closest('[data-type-ahead]') === null)
    return false
  event.stopImmediatePropagation()
  return true
}

function pressed(event: KeyboardEvent): void {
  const { key, ctrlKey, metaKey } = event
  const control = ctrlKey || metaKey
  // A document may never arrive. The person can still go elsewhere, or load the page again.
  const leaves =
    held.length === 0 &&
    (key === 'Tab' || (control && key === 'r')) &&
    (event.target as Element).matches('[data-type-ahead=opening]')
  if (leaves || NOT_HELD.test(key) || (control && NOT_HELD_WITH_CONTROL.test(key)) || !takes(event)) return
  // These bring their text in other events.
  if (event.isComposing || event.keyCode === 229 || key === 'Dead') return
  event.preventDefault()
  const text = letterOf(event) ?? (key === 'Enter' || key === 'Tab' ? ' ' : '')
  // A shortcut that is held down would go on long after it is let go.
  if (!event.repeat || !control) inTurn(() => press(event), text)
  endComposition()
}

function typed(event: InputEvent): void {
  const { inputType, data, target } = event
  if (!event.cancelable || event.isComposing) return
  if (isKeyTarget(target)) event.preventDefault()
  const isText = inputType === 'insertText' && data !== null
  const isEnter = isKeyTarget(target) && ['insertParagraph', 'insertLineBreak'].includes(inputType)
  if (!isEnter && !(isText && takes(event))) return
  event.preventDefault()
  if (isText) inTurn(() => type(data), data)
  else inTurn(() => press(new KeyboardEvent('keydown', { key: 'Enter' })), ' ')
  endComposition()
}

function pasted(event: ClipboardEvent): void {
  if (!takes(event)) return
  event.preventDefault()
  const forms = Object.fromEntries(['text/plain', 'text/html'].map(form => [form, event.clipboardData?.getData(form) ?? '']))
  inTurn(() => paste(forms, event.timeStamp))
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
