// Starts the service worker, and tells the person when this tab has an old version of the page.

import { LIST_PATH } from '../address'
import { messages } from '../messages'
import { reachable } from '../reach'
import { h } from '../ui/dom'
import { canOpenOffline } from './copies'

/** Time for which the document has the line for itself. */
const START_AFTER_MS = 1_000

/** Lets later visits open without a network, where the browser allows that. */
export function install(): void {
  if (!canOpenOffline) return
  const { serviceWorker } = navigator
  const reload = h('button', { type: 'button', onclick: () => location.reload() }, messages.kept.reload)
  const banner = h('div', { class: 'banner', role: 'status' }, messages.kept.newVersion, reload)
  // A new worker tells the name of its first script. Only the person knows when a reload disturbs nothing.
  serviceWorker.onmessage = ({ data }) => {
    if (![...document.scripts].some(({ src }) => src.endsWith(data as string))) document.body.prepend(banner)
  }
  const start = async (): Promise<void> => {
    await reachable()
    // The browser's own look for a new worker has failed if this page was opened offline.
    await (await serviceWorker.register(`${LIST_PATH}service-worker.js`)).update()
  }
  // Without a worker, the page works as it does by plain http.
  setTimeout(() => void start().catch(() => {}), START_AFTER_MS)
}
