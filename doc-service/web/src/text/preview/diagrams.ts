// Renders Mermaid diagrams as images, using `diagram-frame.ts`. Loaded only by documents that contain a diagram.

import { messages } from '../../messages'
import { h } from '../../ui/dom'

/** The file name of the frame's page, set by `build.mjs`. */
declare const DIAGRAM_FRAME: string

/** Timeout for downloading Mermaid and drawing one diagram. */
const WAIT_MS_MAX = 60_000

/** Maximum number of cached diagrams. */
const KEPT_MAX = 200

type Reply = { svg: string } | { error: string }

const cache = new Map<string, Reply>()
let frame: HTMLIFrameElement | undefined
let queue: Promise<unknown> = Promise.resolve()

/** Replaces an element's content with a diagram. Throws if the source is invalid or Mermaid cannot be loaded. */
export async function drawDiagram(element: HTMLElement, source: string): Promise<void> {
  // While another user is typing, most versions of a diagram are gone before their turn comes.
  const turn = queue.then(() => cache.get(source) ?? (element.isConnected ? request(source) : undefined))
  queue = turn.catch(() => {
    frame?.remove()
    frame = undefined
  })
  const reply = await turn
  if (reply === undefined) return
  cache.set(source, reply)
  if (cache.size > KEPT_MAX) cache.delete(cache.keys().next().value!)
  if ('error' in reply) throw new Error(reply.error)
  const image = h('img', { src: URL.createObjectURL(new Blob([reply.svg], { type: 'image/svg+xml' })), alt: source })
  await image.decode().finally(() => URL.revokeObjectURL(image.src))
  element.replaceChildren(image)
}

function request(source: string): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new Error(messages.figures.noDiagram))
    const { port1, port2 } = new MessageChannel()
    const send = (): void => frame?.contentWindow?.postMessage(source, '*', [port2])
    port1.onmessage = ({ data }) => resolve(data)
    setTimeout(fail, WAIT_MS_MAX)
    if (frame !== undefined) return send()
    const src = new URL(DIAGRAM_FRAME, import.meta.url)
    const created = h('iframe', {
      src,
      sandbox: 'allow-scripts',
      class: 'diagram-frame',
      'aria-hidden': 'true',
      tabindex: -1,
      onload: send,
    })
    frame = created
    // A frame does not report that it failed to load.
    fetch(src, { method: 'HEAD' }).then(({ ok }) => (ok ? document.documentElement.append(created) : fail()), fail)
  })
}
