// A user tries to change cells that the web app has not loaded. Driven by a test: see `chromium.mjs`.
//
//   node unloaded.mjs HOST:PORT
//
// The spreadsheet has 200 rows and 26 columns. Each cell contains its row times 100, plus its column.

import assert from 'node:assert/strict'
import { cell, goTo, shows } from './cells.mjs'
import { accessible, clipboard, faults, person, saved, screenshots, serve, status, until, withClipboard } from './chromium.mjs'

const ana = await person('Ana')
const bar = ana.getByRole('textbox', { name: 'Formula bar' })
const editor = ana.getByRole('textbox', { name: 'Cell', exact: true })
const notice = ana.locator('.sheet-note')
const statusLine = ana.locator('.status-line')

const LOCKED = 'This cell isn’t loaded. Reconnect to edit it.'
const NOT_OFFLINE = 'This action isn’t available offline.'

/** Messages from the service that are being held back, or `null` if they are delivered immediately. */
let held = null
let isOffline = false
let connection
await ana.routeWebSocket(/./, socket => {
  if (isOffline) return socket.close()
  connection = socket
  const server = socket.connectToServer()
  // As in a workbook that is too large to download.
  socket.onMessage(message => String(message).includes('"download"') || server.send(message))
  server.onMessage(message => {
    // Heartbeats always pass, so that the connection does not time out on a slow machine.
    const isHeartbeat = message.length === 1
    if (held === null || isHeartbeat) socket.send(message)
    else held.push(() => socket.send(message))
  })
})

async function disconnect () {
  isOffline = true
  await connection.close()
  held = null
  await ana.getByText('You’re offline').first().waitFor()
}

async function reconnect () {
  isOffline = false
  await saved(ana)
}

async function press (...keys) {
  for (const key of keys) await ana.keyboard.press(key)
}

/** Waits until a cell is, or is not, presented as unavailable. */
const isUnloaded = (name, expected = true) => until(`${name} is ${expected ? 'not ' : ''}loaded`, () =>
  cell(ana, name).evaluate((element, expected) => {
    const isHatched = getComputedStyle(element).backgroundImage !== 'none'
    return isHatched === expected && (element.ariaLabel === 'Not loaded') === expected
  }, expected))

/** Checks that an action is rejected with a message, and that it queues nothing. */
async function isRejected (message, action) {
  const before = await status(ana).textContent()
  await notice.evaluate(element => element.replaceChildren())
  await action()
  await notice.getByText(message).waitFor()
  assert(await editor.isHidden())
  assert.equal(await status(ana).textContent(), before)
}

await serve({
  /** While online, input waits until its cell is loaded. */
  async typeAhead () {
    await ana.goto('/d/records')
    await cell(ana, 'A1').and(ana.locator(':focus')).waitFor()
    held = []
    await goTo(ana, 'B190')
    await isUnloaded('B190')
    await ana.keyboard.type('ahead\n')
    held.splice(0).forEach(deliver => deliver())
    held = null
    await shows(ana, 'B190', 'ahead')
    await isUnloaded('B190', false)
    await saved(ana)
  },

  /** A connection that has failed unnoticed does not queue input for unloaded cells either. */
  async loseConnection () {
    for (const start of [() => {}, () => bar.click()]) {
      await goTo(ana, 'A1')
      await shows(ana, 'A1', '101')
      await reconnect()
      held = []
      await goTo(ana, 'A100')
      await start()
      await ana.keyboard.type('a guess')
      await disconnect()
      await notice.getByText('You typed: a guess').waitFor()
      await isUnloaded('A100')
      assert.equal(await bar.isEditable(), false)
      await cell(ana, 'A100').click()
    }
  },

  async tryToEdit () {
    await goTo(ana, 'A1')
    await isUnloaded('A1', false)
    await ana.keyboard.type('loaded\n')
    await ana.getByText('1 unsaved change').waitFor()
    await press(...Array(4).fill('PageDown'))
    await isRejected(LOCKED, () => ana.keyboard.type('x'))
    await accessible(ana)
    await screenshots(ana, 'unloaded')

    await withClipboard(() => navigator.clipboard.writeText('pasted\n'.repeat(150)))
    for (const name of ['A100', 'Z3']) {
      await goTo(ana, name)
      await isUnloaded(name)
      await isRejected(LOCKED, () => ana.keyboard.type('x'))
      await isRejected(LOCKED, () => ana.keyboard.insertText('日本'))
      await isRejected(LOCKED, () => cell(ana, name).dblclick())
      for (const key of ['F2', 'Control+;']) await isRejected(LOCKED, () => press(key))
      for (const key of ['Delete', 'Control+x', 'Control+v', 'Control+d', 'Control+r']) await isRejected(NOT_OFFLINE, () => press(key))

      await bar.click()
      await ana.keyboard.type('x\n')
      assert.deepEqual([await bar.inputValue(), await bar.getAttribute('placeholder')], ['', 'Not loaded'])
      await cell(ana, name).click()
    }

    // This paste starts in a loaded cell.
    await goTo(ana, 'A3')
    await isRejected(NOT_OFFLINE, () => press('Control+v'))
    await isRejected(NOT_OFFLINE, () => ana.getByRole('tab', { name: 'Sheet2' }).click())
    await ana.getByRole('tab', { name: 'Sheet1', selected: true }).waitFor()
    await cell(ana, 'A3').click()
    await reconnect()
  },

  /** The sum of an earlier selection is not shown for a new one, and nothing is copied. */
  async copyAndSum () {
    await goTo(ana, 'B1')
    await press('Shift+ArrowDown')
    await statusLine.getByText('304').waitFor()
    await withClipboard(() => navigator.clipboard.writeText('before'))
    await disconnect()
    await press(...Array(4).fill('Shift+PageDown'))
    await statusLine.getByText(/^\d\d+ × 1$/).waitFor()
    await isRejected(NOT_OFFLINE, () => press('Control+c'))
    assert.equal(await clipboard(), 'before')
    await reconnect()
  },

  /** An edit that began in a loaded cell is kept, even if that cell has been scrolled out of view since. */
  async finishEdit () {
    await goTo(ana, 'A2')
    await shows(ana, 'A2', '201')
    await ana.keyboard.type('scrolled')
    // Until the input has been handled and drawn, it can still scroll the editor back into view.
    await until('the editor has the input', async () => await editor.inputValue() === 'scrolled')
    await ana.evaluate(() => new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve))))
    await ana.locator('.grid').evaluate(grid => { grid.scrollTop = 4_500 })
    await shows(ana, 'A180', '18001')
    await disconnect()
    await press('Enter')
    await ana.getByText('1 unsaved change').waitFor()
    await reconnect()
  },

  faults: () => faults
})
