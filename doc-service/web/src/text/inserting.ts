// Adds pictures to a text: by paste, by drop, or from a chosen file. The text changes only when the service has the
// picture, so a failure leaves text and selection as they were.

import { type Extension, Prec } from '@codemirror/state'
import { type Command, EditorView, ViewPlugin, type ViewUpdate } from '@codemirror/view'
import { RequestError, request, WAIT_MS } from '../api'
import { PICTURE_BYTES_MAX } from '../generated/constants'
import type { AddedPicture } from '../generated/http'
import { messages } from '../messages'
import { h } from '../ui/dom'
import { Notice } from '../ui/notice'
import { encoded, insertBlock, markdownOf } from './embeds'
import { figuresOf } from './figures'

/** The places for which something is on its way. They move with their letters. */
class Places {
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

const places = ViewPlugin.fromClass(Places)

/** Inserts the paragraph that `make` brings, below the line at which the selection ends now. */
async function insertLater(view: EditorView, make: (notice: Notice) => Promise<string>): Promise<void> {
  const plugin = view.plugin(places)
  if (plugin === null) return
  const place = { at: view.state.selection.main.to }
  plugin.all.add(place)
  const block = await make(plugin.notice)
  if (!plugin.all.delete(place) || block === '') return
  if (view.state.readOnly) plugin.notice.say(messages.figures.notInserted)
  else view.dispatch(insertBlock(view.state, place.at, block))
}

function add(view: EditorView, files: File[], hasNames: boolean): void {
  const document = view.state.facet(figuresOf)!.text
  const send = async (body: File): Promise<string> => {
    if (body.size > PICTURE_BYTES_MAX) throw new RequestError(413, '')
    const path = `/documents/${encoded(document)}/pictures`
    const { address } = await request<AddedPicture>('POST', path, { body, document, wait: WAIT_MS.file })
    return markdownOf(address, hasNames ? body.name.replace(/\.\w+$/, '') : '')
  }
  void insertLater(view, async notice => {
    const added: string[] = []
    notice.say(messages.figures.sending)
    for (const file of files) {
      await send(file).then(
        block => added.push(block),
        (error: RequestError) => notice.say(error.status === 413 ? messages.figures.tooLarge : error.message),
      )
    }
    notice.unsay(messages.figures.sending)
    return added.join('\n\n')
  })
}

/** Returns the files that are pictures. The service says which kinds it takes. */
const among = (data: DataTransfer | null): File[] => [...(data?.files ?? [])].filter(file => file.type.startsWith('image/'))

/** Takes the pictures that are pasted or dropped. */
export const inserting: Extension = [
  places,
  Prec.highest(
    EditorView.domEventHandlers({
      paste({ clipboardData }, view) {
        const files = among(clipboardData)
        // A spreadsheet program offers cells as a picture too. A file manager offers the names of files as words.
        const words = clipboardData?.getData('text/plain') ?? ''
        const isFile = files.some(({ name }) => words.includes(name) || words.includes(encodeURI(name)))
        if (files.length === 0 || view.state.readOnly || (words !== '' && !isFile)) return false
        add(view, files, isFile)
        return true
      },
      drop(event, view) {
        const files = among(event.dataTransfer)
        if (files.length === 0 || view.state.readOnly) return false
        view.dispatch({ selection: { anchor: view.posAtCoords(event, false) } })
        add(view, files, true)
        return true
      },
    }),
  ),
]

/** Lets the person choose files. */
export const choosePictures: Command = view => {
  const accept = 'image/png,image/jpeg,image/gif,image/webp'
  const input = h('input', { type: 'file', accept, multiple: true, onchange: () => add(view, [...(input.files ?? [])], true) })
  input.click()
  view.focus()
  return true
}

/** Lets the person choose cells or a chart of a sheet. */
export const chooseFromSheet: Command = view => {
  void insertLater(view, async notice => {
    const block = await import('./ranges').then(
      ({ ask }) => ask(),
      () => notice.say(messages.unreachable),
    )
    view.focus()
    return block ?? ''
  })
  return true
}
