// The system clipboard. Cells are exchanged as tab-separated text and as an HTML table, which LibreOffice,
// Google Sheets and Excel read and write.

import { messages } from '../../messages'
import { shortcut } from '../../ui/controls'
import { openDialog } from '../../ui/dialog'
import { h } from '../../ui/dom'
import { runInOrder } from '../../ui/type-ahead'
import type { PasteMode } from '../protocol'

/** Clipboard formats for copied cells. */
export interface ClipboardFormats {
  text: string
  html: string
}

/** Writes cells to the clipboard once the service sends them. Must be called during a user gesture. */
export async function writeFormats(forms: Promise<ClipboardFormats>): Promise<void> {
  // The Clipboard API needs a secure context. A "copy" event works without one.
  if (window.isSecureContext && typeof ClipboardItem !== 'undefined') {
    const blob = async (type: string, form: keyof ClipboardFormats): Promise<Blob> => new Blob([(await forms)[form]], { type })
    const item = new ClipboardItem({ 'text/plain': blob('text/plain', 'text'), 'text/html': blob('text/html', 'html') })
    try {
      return await navigator.clipboard.write([item])
    } catch {
      // Use the fallback.
    }
  }
  const { text, html } = await forms
  const write = (event: ClipboardEvent): void => {
    event.preventDefault()
    event.stopImmediatePropagation()
    event.clipboardData?.setData('text/plain', text)
    event.clipboardData?.setData('text/html', html)
  }
  addEventListener('copy', write, true)
  const isWritten = document.execCommand('copy')
  removeEventListener('copy', write, true)
  if (!isWritten) throw new Error('the browser does not copy')
}

/** Reads the clipboard for the "Paste" menu item. `null` if the user cancels. */
export async function readFormats(): Promise<{ text: string; html?: string } | null> {
  try {
    const [item] = await navigator.clipboard.read()
    if (item === undefined) return { text: '' }
    const form = async (type: string): Promise<string | undefined> =>
      item.types.includes(type) ? await (await item.getType(type)).text() : undefined
    const [text, html] = await Promise.all([form('text/plain'), form('text/html')])
    return html === undefined ? { text: text ?? '' } : { text: text ?? '', html }
  } catch {
    return await promptPaste()
  }
}

/**
 * Prompts the user to paste into a field. Works over plain HTTP and on phones, which have no paste shortcut.
 */
async function promptPaste(): Promise<ClipboardFormats | null> {
  return await new Promise(resolve => {
    let forms: ClipboardFormats | null = null
    const onpaste = (event: ClipboardEvent): void => {
      event.preventDefault()
      // Closing the dialog focuses the grid, which would otherwise paste as well.
      event.stopPropagation()
      forms = { text: event.clipboardData?.getData('text/plain') ?? '', html: event.clipboardData?.getData('text/html') ?? '' }
      dialog.close()
    }
    const field = h('input', { type: 'text', autocomplete: 'off', autofocus: true, onpaste })
    const dialog = openDialog(messages.grid.paste, [
      h('label', { class: 'field' }, messages.grid.pasteHere, field),
      h('p', { class: 'hint' }, messages.grid.pasteHint(shortcut('Ctrl+V'))),
    ])
    dialog.addEventListener('close', () => resolve(forms))
  })
}

/** Windows uses CRLF, and the service compares pasted text with what it sent. */
export const normalizeLineEndings = (text: string): string => text.replaceAll('\r\n', '\n')

/** Listens for copy, cut and paste. `isOurs` decides if they target the grid. Returns a cleanup function. */
export function onClipboard(
  isOurs: (target: EventTarget | null) => boolean,
  copy: (cut: boolean) => void,
  paste: (forms: ClipboardFormats, at: number, mode: PasteMode) => void,
): () => void {
  // A paste event has no modifier keys, so the shortcut is tracked in the same order as buffered pastes.
  let mode: PasteMode = 'all'
  const onKey = ({ type, key, code, shiftKey, ctrlKey, metaKey }: KeyboardEvent): void => {
    if (code !== 'KeyV' && !/^(v|Shift)$/i.test(key)) return
    runInOrder(() => {
      mode = type === 'keydown' && shiftKey && (ctrlKey || metaKey) ? 'values' : 'all'
    })
  }
  const onCopy = (event: ClipboardEvent): void => {
    if (!isOurs(event.target)) return
    event.preventDefault()
    copy(event.type === 'cut')
  }
  const onPaste = (event: ClipboardEvent): void => {
    if (!isOurs(event.target) || event.clipboardData === null) return
    event.preventDefault()
    paste(
      { text: event.clipboardData.getData('text/plain'), html: event.clipboardData.getData('text/html') },
      event.timeStamp,
      mode,
    )
  }
  const listeners = new AbortController()
  const { signal } = listeners
  document.addEventListener('copy', onCopy, { signal })
  document.addEventListener('cut', onCopy, { signal })
  document.addEventListener('paste', onPaste, { signal })
  document.addEventListener('keydown', onKey, { signal, capture: true })
  document.addEventListener('keyup', onKey, { signal, capture: true })
  return () => listeners.abort()
}
