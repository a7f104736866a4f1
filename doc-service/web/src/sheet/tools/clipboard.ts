// The clipboard of the desktop. Cells travel as text with tabs and as an HTML table, which LibreOffice, Google
// Sheets and Excel read and write.

import { messages } from '../../messages'
import { openDialog } from '../../ui/dialog'
import { h } from '../../ui/dom'
import { shortcut } from './menu'

/** The forms of copied cells. */
export interface Forms {
  text: string
  html: string
}

/** Puts cells on the clipboard as soon as the service has sent them. Call this inside the person's command. */
export async function writeForms(forms: Promise<Forms>): Promise<void> {
  // Without a secure connection, browsers have no clipboard for pages. An event of "copy" works there too.
  if (window.isSecureContext && typeof ClipboardItem !== 'undefined') {
    const blob = async (type: string, form: keyof Forms): Promise<Blob> => new Blob([(await forms)[form]], { type })
    const item = new ClipboardItem({ 'text/plain': blob('text/plain', 'text'), 'text/html': blob('text/html', 'html') })
    try {
      return await navigator.clipboard.write([item])
    } catch {
      // The other way is tried.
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

/** Reads the clipboard for "Paste" in a menu. `null` if the person cancels. */
export async function readForms(): Promise<{ text: string; html?: string } | null> {
  try {
    const [item] = await navigator.clipboard.read()
    if (item === undefined) return { text: '' }
    const form = async (type: string): Promise<string | undefined> =>
      item.types.includes(type) ? await (await item.getType(type)).text() : undefined
    const [text, html] = await Promise.all([form('text/plain'), form('text/html')])
    return html === undefined ? { text: text ?? '' } : { text: text ?? '', html }
  } catch {
    return await askToPaste()
  }
}

/** Lets the person paste into a field. That works over plain http too, and on a phone, which has no keys for it. */
async function askToPaste(): Promise<Forms | null> {
  return await new Promise(resolve => {
    let forms: Forms | null = null
    const onpaste = (event: ClipboardEvent): void => {
      event.preventDefault()
      forms = { text: event.clipboardData?.getData('text/plain') ?? '', html: event.clipboardData?.getData('text/html') ?? '' }
      dialog.close()
    }
    const field = h('input', { type: 'text', autocomplete: 'off', autofocus: true, onpaste })
    const dialog = openDialog(messages.grid.paste, [
      h('label', { class: 'field' }, messages.grid.pasteHere, field),
      h('p', { class: 'hint' }, messages.grid.pasteHint(shortcut('V'))),
    ])
    dialog.addEventListener('close', () => resolve(forms))
  })
}

/** Windows ends lines with two characters. The service compares texts with those that it gave out. */
export const withPlainLineEnds = (text: string): string => text.replaceAll('\r\n', '\n')

/** Listens to copy, cut and paste. `isOurs` tells if they are for the grid. Returns how to stop. */
export function onClipboard(
  isOurs: (target: EventTarget | null) => boolean,
  copy: (cut: boolean) => void,
  paste: (forms: Forms, at: number) => void,
): () => void {
  const copied = (event: ClipboardEvent): void => {
    if (!isOurs(event.target)) return
    event.preventDefault()
    copy(event.type === 'cut')
  }
  const pasted = (event: ClipboardEvent): void => {
    if (!isOurs(event.target) || event.clipboardData === null) return
    event.preventDefault()
    paste({ text: event.clipboardData.getData('text/plain'), html: event.clipboardData.getData('text/html') }, event.timeStamp)
  }
  document.addEventListener('copy', copied)
  document.addEventListener('cut', copied)
  document.addEventListener('paste', pasted)
  return () => {
    document.removeEventListener('copy', copied)
    document.removeEventListener('cut', copied)
    document.removeEventListener('paste', pasted)
  }
}
