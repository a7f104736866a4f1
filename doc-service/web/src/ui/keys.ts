// Synthetic keystrokes. Browsers run no default action for them, so it is emulated here.

import { isMac } from './dom'

/** Returns the character that a key types, or `null` for shortcuts and other keys. */
export function letterOf(event: KeyboardEvent): string | null {
  const { key, ctrlKey, metaKey, altKey } = event
  // Windows reports AltGr as Ctrl+Alt. On a Mac, Alt types characters.
  const isShortcut = !event.getModifierState('AltGraph') && (ctrlKey || metaKey || (altKey && !isMac))
  return !isShortcut && [...key].length === 1 ? key : null
}

/** Replays a keystroke on the focused element. */
export function press(event: KeyboardEvent): void {
  const { key, code, keyCode, shiftKey, ctrlKey, metaKey, altKey } = event
  const modifierAltGraph = event.getModifierState('AltGraph')
  const target = document.activeElement
  if (!send(new KeyboardEvent('keydown', { key, code, keyCode, shiftKey, ctrlKey, metaKey, altKey, modifierAltGraph, ...EVENT })))
    return
  const letter = letterOf(event)
  if (target instanceof HTMLButtonElement && (key === 'Enter' || key === ' ')) target.click()
  else if (letter !== null) type(letter)
  else if (ctrlKey || metaKey) command({ c: 'copy', x: 'cut', a: 'selectAll' }[key])
  else if (isField(target)) pressInField(target, event)
}

/** Types text into the focused element. */
export function type(text: string): void {
  const isLeft = send(new InputEvent('beforeinput', { inputType: 'insertText', data: text, ...EVENT }))
  if (isLeft && isField(document.activeElement)) command('insertText', text)
}

/** Pastes into the focused element. `timeStamp` is the time the data was read from the clipboard. */
export function paste(forms: Record<string, string>, timeStamp: number): void {
  const clipboardData = { getData: (form: string) => forms[form] ?? '' }
  const event = Object.defineProperties(new Event('paste', EVENT), {
    clipboardData: { value: clipboardData },
    timeStamp: { value: timeStamp },
  })
  if (send(event)) type(forms['text/plain'] ?? '')
}

const EVENT = { bubbles: true, cancelable: true }

/** Returns false if the event was handled. */
const send = (event: Event): boolean => (document.activeElement ?? document.body).dispatchEvent(event)

type Field = HTMLInputElement | HTMLTextAreaElement

const isField = (element: Element | null): element is Field => element?.matches('textarea, input[type=text]') === true

/** Unlike setting `value`, a command counts as a user edit: it fires events and can be undone. */
function command(name: string | undefined, text?: string): void {
  if (name !== undefined) document.execCommand(name, false, text)
}

function pressInField(field: Field, { key, shiftKey }: KeyboardEvent): void {
  if (key === 'Enter') return field instanceof HTMLTextAreaElement ? type('\n') : field.form?.requestSubmit()
  command({ Backspace: 'delete', Delete: 'forwardDelete' }[key])
  const [start, end, { value }] = [field.selectionStart ?? 0, field.selectionEnd ?? 0, field]
  const [anchor, head] = field.selectionDirection === 'backward' ? [end, start] : [start, end]
  const collapses = start < end && !shiftKey
  const to = {
    ArrowLeft: collapses ? start : head - ([...value.slice(0, head)].at(-1)?.length ?? 0),
    ArrowRight: collapses ? end : head + ([...value.slice(head)][0]?.length ?? 0),
    Home: 0,
    End: value.length,
  }[key]
  if (to === undefined) return
  const from = shiftKey ? anchor : to
  field.setSelectionRange(Math.min(from, to), Math.max(from, to), to < from ? 'backward' : 'forward')
}
