// Runs Mermaid. It needs inline styles and its input is untrusted, so it lives in a sandboxed frame that has no
// access to the app or the network. `diagrams.ts` sends it one request at a time.

import mermaid from 'mermaid'

mermaid.initialize({ startOnLoad: false, suppressErrorRendering: true })

addEventListener('message', async ({ data, ports: [reply] }: MessageEvent<string>) => {
  try {
    // Mermaid returns HTML, but an image must be well-formed XML and have a size.
    const svg = new DOMParser().parseFromString((await mermaid.render('diagram', data)).svg, 'text/html').querySelector('svg')!
    for (const side of ['width', 'height'] as const) svg.setAttribute(side, String(svg.viewBox.baseVal[side] || 400))
    reply?.postMessage({ svg: new XMLSerializer().serializeToString(svg) })
  } catch (error) {
    reply?.postMessage({ error: String((error as Error).message) })
  }
})
