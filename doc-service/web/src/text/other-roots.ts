// The banner about data beside the letters of a text, with a button that removes it. The service decides what
// that data is (`shared/document/src/other_roots.rs`).

import * as Y from 'yjs'
import { inPath } from '../address'
import { request, WAIT_MS } from '../api'
import type { OtherRoots } from '../generated/http'
import { messages } from '../messages'
import type { Session } from '../session'
import { openDialog } from '../ui/dialog'
import { h, say } from '../ui/dom'

/** Most roots that the banner names. */
const NAMES_MAX = 3

/** Time between an edit and the next look. The service reads the whole document for an answer. */
const LOOK_AFTER_MS = 2000

/** Shows the banner above `root` while the text has other roots. Returns how to end that. */
export function watchOtherRoots(root: HTMLElement, id: string, session: Session, doc: Y.Doc): () => void {
  const path = `/roots/${inPath(id)}`
  let data = ''
  const run = async (): Promise<void> => await request('DELETE', path, { document: id, wait: WAIT_MS.work })
  const ask = (): void => {
    openDialog(messages.otherRoots.question, [h('p', {}, messages.otherRoots.hint(data))], {
      label: messages.otherRoots.remove,
      isDangerous: true,
      run,
    })
  }
  const text = h('span', { role: 'status' })
  const banner = h(
    'div',
    { class: 'banner other-roots', hidden: true },
    text,
    session.role === 'admin' && h('button', { type: 'button', onclick: ask }, `${messages.otherRoots.remove}…`),
  )
  root.before(banner)

  const show = (list: OtherRoots | null): void => {
    banner.hidden = list === null || list.count === 0 || !list.has_own_content
    if (list === null) return
    const names = list.roots.slice(0, NAMES_MAX).map(({ name }) => name)
    data = messages.otherRoots.data(names, list.count - names.length, size(list.bytes))
    say(text, messages.otherRoots.notice(data))
  }
  let known = 0
  let timer: ReturnType<typeof setTimeout> | undefined
  let isClosed = false
  const soon = (): void => {
    if (!isClosed)
      timer ??= setTimeout(() => {
        void look()
      }, LOOK_AFTER_MS)
  }
  const look = async (): Promise<void> => {
    const now = fingerprint(doc)
    const asks = now !== known
    try {
      if (asks) show(now === 0 ? null : await request<OtherRoots>('GET', path, { document: id, wait: WAIT_MS.work }))
      known = now
    } catch {
      // The status line tells of a lost connection. The next look asks again.
    }
    timer = undefined
    // An edit may have come while the answer was awaited.
    if (asks) soon()
  }
  doc.on('update', soon)
  timer = setTimeout(() => {
    void look()
  })
  return () => {
    isClosed = true
    clearTimeout(timer)
    doc.off('update', soon)
    banner.remove()
  }
}

/** Returns a number that changes with everything but the letters of a text. It is 0 if there is nothing to ask. */
function fingerprint(doc: Y.Doc): number {
  const content = doc.share.get('content')
  if (content?._start == null) return 0
  let sum = 0
  const types = [...doc.share.values()]
  const add = (item: Y.Item): void => {
    if (item.deleted || (item.parent === content && item.content instanceof Y.ContentString)) return
    sum += (item.id.client % 65_521) + item.id.clock + item.length
    if (item.content instanceof Y.ContentType) types.push(item.content.type)
  }
  for (const type of types) {
    type._map.forEach(add)
    for (let item = type._start; item !== null; item = item.right) add(item)
  }
  return sum
}

function size(bytes: number): string {
  if (bytes < 1e3) return `${bytes} bytes`
  return bytes < 1e6 ? `${Math.round(bytes / 1e3)} kB` : `${Math.round(bytes / 1e6)} MB`
}
