// A user types in `examples/plain-editor`, with a round-trip time of 300 ms. See `chromium.mjs` for the
// requests.
//
//   node plain-editor.mjs HOST:PORT

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { faults, line, person, screenshots, serve, until } from './chromium.mjs'
import { NAME } from './line.mjs'

line.delayMs = 150
const page = await person('Ben', { bypassCSP: true })
const area = page.getByLabel('Document')
const html = readFileSync(new URL('../../../examples/plain-editor/index.html', import.meta.url), 'utf8')

let typing
const status = expected => until(expected, async () => {
  const shown = await page.getByRole('status').textContent()
  return shown.startsWith(expected) || shown
})

await serve({
  async open () {
    // The page borrows the service's origin, so that the test needs no `--allow-origin`.
    await page.goto('/healthz')
    await page.evaluate(query => history.replaceState(null, '', query), `?server=ws://${NAME}:8080&id=notes`)
    await page.setContent(html)
    await until('the document has loaded', () => area.isEditable())
  },

  // Selects some text, or puts the caret after it.
  select: ({ text, after }) => area.evaluate((area, [text, after]) => {
    const start = area.value.indexOf(text)
    area.focus()
    area.setSelectionRange(after ? start + text.length : start, start + text.length)
  }, [text, after]),

  // Returns at once, so that another user can type at the same time.
  startTyping ({ text }) {
    typing = page.keyboard.type(text, { delay: 60 })
  },

  // From now on, the edits arrive, but their events and results do not.
  async loseAnswers () {
    await page.evaluate(() => {
      const send = WebSocket.prototype.send
      WebSocket.prototype.send = function (message) {
        WebSocket.prototype.send = send
        this.onmessage = null
        send.call(this, message)
      }
    })
  },

  async finishTyping () {
    await typing
  },

  async saved () {
    await typing
    await status('All changes saved')
    assert.deepEqual(faults, [])
    await screenshots(page, 'plain-editor')
  },

  text: () => area.inputValue()
})
