// A banner about extra data stored alongside a document's text, with a button to remove it. The service
// identifies that data (`shared/document/src/other_roots.rs`).

import * as Y from 'yjs'
import { documentPath } from '../../address'
import { request, WAIT_MS } from '../../api'
import type { RootList } from '../../generated/http'
import { messages } from '../../messages'
import type { Session } from '../../session'
import { openDialog } from '../../ui/dialog'
import { h, setText } from '../../ui/dom'

/** Maximum number of root types listed in the banner. */
const NAMES_MAX = 3

/** Delay between an edit and the next check. Each check requires the service to read the whole document. */
const LOOK_AFTER_MS = 2000

/** Shows the banner below `root` while the document has other roots. Returns a cleanup function. */
export function watchOtherRoots(root: HTMLElement, id: string, session: Session, doc: Y.Doc): () => void {
  const path = `${documentPath(id)}/roots`
  let data = ''
  const run = async (): Promise<void> => await request('DELETE', path, { document: id, wait: WAIT_MS.work })
  const promptUser = (): void => {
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
    session.role === 'admin' && h('button', { type: 'button', onclick: promptUser }, `${messages.otherRoots.remove}…`),
  )
  root.closest('main')?.append(banner)

  const show = (list: RootList | null): void => {
    banner.hidden = list === null || list.total === 0 || !list.has_own_content
    if (list === null) return
    const names = list.data.slice(0, NAMES_MAX).map(({ name }) => name)
    data = messages.otherRoots.data(names, list.total - names.length, size(list.bytes))
    setText(text, messages.otherRoots.notice(data))
  }
  let known = 0
  let timer: ReturnType<typeof setTimeout> | undefined
  let isClosed = false
  const schedule = (): void => {
    if (!isClosed)
      timer ??= setTimeout(() => {
        void check()
      }, LOOK_AFTER_MS)
  }
  const check = async (): Promise<void> => {
    const now = fingerprint(doc)
    const asks = now !== known
    try {
      if (asks) show(now === 0 ? null : await request<RootList>('GET', path, { document: id, wait: WAIT_MS.work }))
      known = now
    } catch {
      // The status line reports a lost connection. The next check retries.
    }
    timer = undefined
    // An edit may have arrived during the request.
    if (asks) schedule()
  }
  doc.on('update', schedule)
  timer = setTimeout(() => {
    void check()
  })
  return () => {
    isClosed = true
    clearTimeout(timer)
    doc.off('update', schedule)
    banner.remove()
  }
}

/** Returns a fingerprint of everything except the document's text, or 0 if there is nothing to check. */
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
