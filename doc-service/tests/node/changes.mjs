// The web app keeps titles, comments, live ranges and the document list up to date without polling.

import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { faults, person, serve } from './chromium.mjs'

/** Three heartbeats take longer than the interval at which the app would poll. */
const QUIET_PULSES = 3

async function api (method, path, body) {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(`http://${process.argv[2]}/api/v1${path}`, { method, headers, body: JSON.stringify(body) })
  assert(response.ok, await response.text())
}

/**
 * Opens a page. The `quiet` helper resolves once the page has made no requests for several `/changes`
 * heartbeats.
 */
async function open (path) {
  const page = await person('Ana')
  // The app replaces its socket after a stall.
  const sockets = new EventEmitter()
  let pulses = 0
  page.on('request', () => { pulses = 0 })
  page.on('websocket', opened => {
    if (!/\/changes\??(document=.*)?$/.test(opened.url())) return
    opened.on('framereceived', () => { if (++pulses >= QUIET_PULSES) sockets.emit('quiet') })
  })
  await page.goto(path)
  const quiet = async () => {
    pulses = 0
    await once(sockets, 'quiet', { signal: AbortSignal.timeout(45_000) })
  }
  return { page, quiet }
}

await serve({
  async follow () {
    await api('POST', '/documents', { kind: 'sheet', id: 'shop' })
    await api('PUT', '/documents/shop/values/A1', { values: [['tea']] })
    await api('POST', '/documents', { kind: 'text', id: 'plan' })
    await api('POST', '/documents/plan/commands', { commands: [{ do: 'append', text: 'Menu\n\n![stock](/documents/shop/values/A1)\n\nEnd' }] })
    const [text, list] = [await open('/d/plan'), await open('/')]
    await text.page.locator('.figure', { hasText: 'tea' }).waitFor()
    await list.page.getByRole('link', { name: 'plan' }).waitFor()
    await Promise.all([text.quiet(), list.quiet()])

    await api('PUT', '/documents/shop/values/A1', { values: [['cake']] })
    await api('PATCH', '/documents/plan', { title: 'Renamed' })
    await api('POST', '/documents/plan/comments', { do: 'add', find: 'Menu', text: 'Is this final?' })
    await text.page.locator('.figure', { hasText: 'cake' }).waitFor()
    await text.page.waitForFunction(() => document.title.includes('Renamed'))
    await list.page.getByRole('link', { name: 'Renamed' }).waitFor()
    await text.page.getByRole('button', { name: /^Comments/ }).click()
    await text.page.getByText('Is this final?').waitFor()
    return faults
  }
})
