// Inserts images and attachments by paste, drop or file picker. The text changes only after the upload, so a
// failure leaves the text and selection untouched.

import { type Extension, Prec } from '@codemirror/state'
import { type Command, EditorView, ViewPlugin, type ViewUpdate } from '@codemirror/view'
import { documentPath } from '../../address'
import { RequestError, request, WAIT_MS } from '../../api'
import { PICTURE_BYTES_MAX } from '../../generated/constants'
import type { ImageUploadResponse } from '../../generated/http'
import { messages } from '../../messages'
import { h } from '../../ui/dom'
import { Notice } from '../../ui/notice'
import { isImageName } from '../syntax/link-syntax'
import { encode, insertBlock, markdownOf } from './embeds'
import { figuresOf } from './figures'

/** Positions of pending insertions. They move with the text. */
class PendingInsertions {
  readonly all = new Set<{ at: number }>()
  readonly notice = new Notice()

  constructor(view: EditorView) {
    view.dom.append(this.notice.element)
  }

  update({ changes }: ViewUpdate): void {
    for (const place of this.all) place.at = changes.mapPos(place.at)
  }

  destroy(): void {
    this.all.clear()
    this.notice.element.remove()
  }
}

const places = ViewPlugin.fromClass(PendingInsertions)

/** Shows a notice over the editor. */
export const showNotice = (view: EditorView, text: string): void => view.plugin(places)?.notice.notify(text)

/** Inserts the paragraph returned by `make` below the last line of the current selection. */
async function insertLater(view: EditorView, create: (notice: Notice) => Promise<string>): Promise<void> {
  const plugin = view.plugin(places)
  if (plugin === null) return
  const place = { at: view.state.selection.main.to }
  plugin.all.add(place)
  const block = await create(plugin.notice)
  if (!plugin.all.delete(place) || block === '') return
  if (view.state.readOnly) plugin.notice.notify(messages.figures.notInserted)
  else view.dispatch(insertBlock(view.state, place.at, block))
}

function add(view: EditorView, files: File[], hasNames: boolean): void {
  const document = view.state.facet(figuresOf)!.text
  const send = async (body: File): Promise<string> => {
    if (body.size > PICTURE_BYTES_MAX) throw new RequestError(413, '', 'file_too_large')
    const isImage = isImageName(body.name)
    const path = `${documentPath(document)}/pictures${isImage ? '' : `?name=${encode(body.name)}`}`
    const { address } = await request<ImageUploadResponse>('POST', path, { body, document, wait: WAIT_MS.file })
    return markdownOf(address, !isImage ? body.name : hasNames ? body.name.replace(/\.\w+$/, '') : '')
  }
  void insertLater(view, async notice => {
    const added: string[] = []
    notice.notify(messages.figures.sending)
    for (const file of files) {
      const tooLarge = isImageName(file.name) ? messages.figures.tooLarge : messages.linking.fileTooLarge
      await send(file).then(
        block => added.push(block),
        (error: RequestError) =>
          notice.notify(error.code === 'file_too_large' || error.code === 'image_too_large' ? tooLarge : error.message),
      )
    }
    notice.dismissNotice(messages.figures.sending)
    return added.join('\n\n')
  })
}

/** Handles pasted and dropped files. */
export const inserting: Extension = [
  places,
  Prec.highest(
    EditorView.domEventHandlers({
      paste({ clipboardData }, view) {
        const files = [...(clipboardData?.files ?? [])]
        // Spreadsheet apps also put an image of the copied cells on the clipboard, and file managers add the
        // file names as text.
        const text = clipboardData?.getData('text/plain') ?? ''
        const isFile = files.some(({ name }) => text.includes(name) || text.includes(encodeURI(name)))
        if (files.length === 0 || view.state.readOnly || (text !== '' && !isFile)) return false
        add(view, files, isFile)
        return true
      },
      drop(event, view) {
        const files = [...(event.dataTransfer?.files ?? [])]
        if (files.length === 0 || view.state.readOnly) return false
        view.dispatch({ selection: { anchor: view.posAtCoords(event, false) } })
        add(view, files, true)
        return true
      },
    }),
  ),
]

/** Opens a file picker. */
export function chooseFiles(view: EditorView, accept: string): void {
  const input = h('input', { type: 'file', accept, multiple: true, onchange: () => add(view, [...(input.files ?? [])], true) })
  input.click()
  view.focus()
}

/** Lets the user pick a spreadsheet range or chart. */
export const chooseFromSheet: Command = view => {
  void insertLater(view, async notice => {
    const block = await import('./ranges').then(
      ({ promptRange: ask }) => ask(),
      () => notice.notify(messages.unreachable),
    )
    view.focus()
    return block ?? ''
  })
  return true
}
