// Registers the service worker, and notifies the user when this tab runs an outdated version.

import { LIST_PATH } from '../address'
import { messages } from '../messages'
import { reachable } from '../reachability'
import { h } from '../ui/dom'
import { canOpenOffline } from './copies'

/** Startup delay, so that installation does not compete with the document for bandwidth. */
const START_AFTER_MS = 1_000

/** Enables offline use on later visits, where the browser supports it. */
export function install(): void {
  if (!canOpenOffline) return
  const { serviceWorker } = navigator
  const reload = h('button', { type: 'button', onclick: () => location.reload() }, messages.kept.reload)
  const banner = h('div', { class: 'banner', role: 'status' }, messages.kept.newVersion, reload)
  // A new worker posts the name of its entry script. Let the user decide when it is safe to reload.
  serviceWorker.onmessage = ({ data }) => {
    if (![...document.scripts].some(({ src }) => src.endsWith(data as string))) document.body.append(banner)
  }
  const start = async (): Promise<void> => {
    await reachable()
    // If this page was opened offline, the browser's own update check failed.
    await (await serviceWorker.register(`${LIST_PATH}service-worker.js`)).update()
  }
  // Without a service worker, the app behaves as it does over plain HTTP.
  setTimeout(() => void start().catch(() => {}), START_AFTER_MS)
}
