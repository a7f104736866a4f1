// Tests the web app's offline mode. It requires a secure context, so Ana connects via `127.0.0.1`, through a
// proxy with a path prefix. The proxy can simulate an outage or a new app version.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { goTo, shows } from './cells.mjs'
import { accessible, browser, faults, saved, serve, status, text, until } from './chromium.mjs'

/** Timeout for installing a worker, which loads about sixty files sequentially. */
const INSTALL_MS_MAX = 60_000

const [, , service, token] = process.argv
const [host, port] = service.split(':')
const connections = new Set()
let isAway = false
let isNew = false

const proxy = http.createServer((request, answer) => {
  if (request.url.endsWith('/held')) return proxy.emit('held', answer)
  const headers = { ...request.headers, 'accept-encoding': 'identity' }
  if (isNew) delete headers['if-none-match']
  const path = request.url.replace('/docs', '').replace('app-new', 'app-')
  request.pipe(http.request({ host, port, path, method: request.method, headers }, async response => {
    let body = Buffer.concat(await response.toArray())
    if (isNew && /^\/($|d\/|service-worker)/.test(path)) body = String(body).replaceAll('app-', 'app-new').replace('version:"', 'version:"new')
    delete response.headers['content-length']
    answer.writeHead(response.statusCode, response.headers).end(body)
  }))
}).on('upgrade', ({ url, headers }, socket) => {
  const upstream = net.connect({ host, port }).on('error', () => {})
  upstream.write(`GET ${url.replace('/docs', '')} HTTP/1.1\r\n${Object.entries(headers).map(pair => `${pair.join(': ')}\r\n`).join('')}\r\n`)
  socket.on('error', () => {}).on('close', () => upstream.destroy()).pipe(upstream).pipe(socket)
}).on('connection', socket => isAway ? socket.destroy() : connections.add(socket))
await once(proxy.listen(0, '127.0.0.1'), 'listening')

const context = await browser.newContext({ locale: 'en-GB', baseURL: `http://127.0.0.1:${proxy.address().port}/docs/` })
context.setDefaultTimeout(15_000)
context.on('weberror', error => faults.push(String(error.error())))
context.on('console', message => /polic/i.test(message.text()) && faults.push(message.text()))
const ana = await context.newPage()

const copies = () => ana.evaluate(async () => (await (await caches.open('rustidocs/docs.copies')).keys()).length)
const banner = ana.locator('.missing')

async function enter (page, name, words) {
  await goTo(page, name)
  await page.keyboard.type(`${words}\n`)
}

await serve({
  async visit () {
    await ana.goto(`./#${token}`)
    await until('the list is kept', async () => await copies() === 1)
    await ana.getByRole('link', { name: 'Plan' }).click()
    await until('the text is kept', async () => await copies() === 2)
    await ana.goto('d/costs')
    await shows(ana, 'A2', 'cake')
    await until('the sheet is kept', async () => await copies() === 3)
    await ana.evaluate(async () => { await navigator.serviceWorker.ready })
  },

  async workOffline () {
    isAway = true
    connections.forEach(socket => socket.destroy())
    await ana.goto('./')
    await ana.getByRole('link', { name: /Plan.*Available offline/ }).click()
    await until('the text is there', async () => await text(ana) === 'Monday')
    await ana.keyboard.type('Not ')
    await ana.getByText('4 unsaved changes').waitFor()
    await ana.goto('d/costs')
    await shows(ana, 'A2', 'cake')
    for (const [name, words] of [['B1', '3'], ['B2', '4'], ['A900', 'far']]) await enter(ana, name, words)
    // Row 900 is not in the offline copy.
    await ana.getByText('This cell isn’t loaded.').waitFor()
    await ana.getByText('2 unsaved changes').waitFor()
    // The app has no id for that row, so it can resize it only by position.
    const header = ana.getByRole('rowheader', { name: '900' })
    await header.dblclick({ position: { x: 10, y: (await header.boundingBox()).height - 2 } })
    await ana.getByText('3 unsaved changes').waitFor()
    await ana.reload()
    await shows(ana, 'B2', '4')
  },

  /**
   * In the meantime, another user has filled in B1, deleted the "cake" row, and inserted a row at the top.
   * The offline edits are loaded in two tabs.
   */
  async comeBack () {
    const other = await context.newPage()
    await other.goto('d/costs')
    await other.getByText('3 unsaved changes').waitFor()
    isAway = false
    await Promise.all([saved(ana), saved(other)])
    await shows(ana, 'B2', '3')
    const told = (await Promise.all([ana, other].map(page => page.locator('.missing li').allTextContents()))).flat()
    assert.deepEqual(told, ['Row or column size – Someone moved rows or columns while you were editing.'])
    for (const page of [ana, other]) await page.getByText(/Ana entered “4”, and .+ deleted the row/).waitFor()
    await other.getByRole('button', { name: 'Restore “newer”' }).click()
    await shows(ana, 'B2', 'newer')
    await other.close()
    // Until the user dismisses the banner, a new tab reports the rejected edits again but does not resend
    // them.
    await ana.reload()
    await banner.getByText('Row or column size').waitFor()
    assert.doesNotMatch(await status(ana).textContent(), /unsaved/)
    await accessible(ana)
    await banner.getByRole('button').click()
    await ana.goto('d/plan')
    await until('the text has the edit', async () => await text(ana) === 'Not Monday')
    await saved(ana)
  },

  async getNewVersion () {
    isNew = true
    // This request keeps the old worker busy. The user is still notified of the new version.
    const isBusy = once(proxy, 'held')
    await ana.evaluate(() => { fetch('../assets/held').catch(() => {}) })
    const [held] = await isBusy
    // `update` reuses any update check that is already in progress, and that check may have fetched the old
    // script.
    await until('the new worker is found', () => ana.evaluate(async () => {
      const { installing, waiting } = await (await navigator.serviceWorker.ready).update()
      return (installing ?? waiting) !== null
    }))
    await ana.getByRole('button', { name: 'Reload' }).click({ timeout: INSTALL_MS_MAX })
    await ana.locator('script[src*=app-new]').waitFor({ state: 'attached' })
    await saved(ana)
    held.end()
    // Chromium may not detect that the old worker has become idle. Use DevTools to force another check.
    const tools = await context.newCDPSession(ana)
    await tools.send('ServiceWorker.enable')
    await until('the old files are gone', async () => {
      if (await ana.evaluate(async () => (await navigator.serviceWorker.ready).waiting !== null)) await tools.send('ServiceWorker.skipWaiting', { scopeURL: new URL('..', ana.url()).href })
      return await ana.evaluate(async () => (await caches.keys()).filter(name => name.includes(' page ')).length === 1)
    })
  },

  async loseRight () {
    await until('nothing is kept', async () => await copies() === 0 || await copies())
    return faults
  }
})
