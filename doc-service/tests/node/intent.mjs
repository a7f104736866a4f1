// Edits keep their meaning: conflicts in text, offline spreadsheets, and the keys that Excel users expect.
// Driven by a test: see `chromium.mjs`.
//
//   node intent.mjs HOST:PORT

import assert from 'node:assert/strict'
import { cell, goTo, shows } from './cells.mjs'
import { accessible, clipboard, faults, person, saved, screenshots, serve, text, until, withClipboard } from './chromium.mjs'

const ben = await person('Ben')

let isOffline = false
let connection
/** The number of parts of the workbook that have been downloaded. */
let downloads = 0
await ben.routeWebSocket(/./, socket => {
  if (isOffline) return socket.close()
  connection = socket
  socket.connectToServer().onMessage(message => {
    socket.send(message)
    if (String(message).includes('"is_calculated":true')) downloads++
  })
})

async function press (...keys) {
  for (const key of keys) await ben.keyboard.press(key)
}

const type = text => press(...[...text].map(key => (key === '\t' ? 'Tab' : key)))

const hasText = expected => until('the text', async () => await text(ben) === expected || await text(ben))

const isStale = (name, expected) =>
  until(`${name} is stale: ${expected}`, async () => (await cell(ben, name).getAttribute('data-stale') !== null) === expected)

await serve({
  async open ({ document }) {
    await ben.goto(`/d/${document}`)
    await saved(ben)
    await ben.locator('.cm-content, [role=gridcell][tabindex="0"]').first().click()
  },

  async disconnect () {
    isOffline = true
    await connection.close()
    await ben.getByText('You’re offline').first().waitFor()
  },

  async reconnect () {
    isOffline = false
    await saved(ben)
  },

  press: ({ keys }) => press(...keys),
  click: ({ name }) => ben.getByRole('button', { name, exact: true }).click(),
  hasText: ({ text }) => hasText(text),

  async moveRowUp ({ cell }) {
    await ben.locator('.cm-content').getByText(cell).click()
    await ben.getByRole('button', { name: 'Table', exact: true }).click()
    await ben.getByRole('menuitem', { name: 'Move row up' }).click()
  },

  async seesConflict ({ sentence, marked }) {
    await ben.locator('.conflicts').getByText(sentence).waitFor()
    if (marked !== undefined) assert.equal((await ben.locator('.conflicting').allTextContents()).join('').length, marked)
    await accessible(ben)
    await screenshots(ben, `conflict-${marked ?? 'sheet'}`)
  },

  seesComment: ({ line }) => ben.locator('.cm-line', { hasText: line }).locator('.commented').waitFor(),
  seesNoConflict: () => ben.locator('.conflicts').waitFor({ state: 'hidden' }),

  /** The document is `Tea 5`, `Milk 5`, `Jam 5` and a heading, on four lines. */
  async rearrangeText () {
    await press('Control+Home', 'ArrowDown', 'End', 'Shift+ArrowLeft', 'Control+Alt+m')
    await ben.getByRole('textbox', { name: 'Your comment' }).fill('Enough?')
    await ben.getByRole('button', { name: 'Send' }).click()
    await ben.locator('.commented').waitFor()
    await ben.locator('.cm-content').click()
    await press('Control+Home', 'ArrowDown', 'Shift+ArrowDown', 'Control+x', 'Control+Home', 'Control+v')
    await hasText('Milk 5\nTea 5\nJam 5\n## Notes')
    await ben.locator('.cm-line', { hasText: 'Milk' }).locator('.commented').waitFor()

    await press('ArrowDown', 'Home', 'Shift+ArrowDown', 'Delete')
    await hasText('Milk 5\nTea 5\n## Notes')
    await saved(ben)
  },

  /** A1:B200 lists items with a price of 1, and D1 has their total. The second sheet repeats it. */
  async editSheetOffline () {
    await until('both sheets are downloaded', () => downloads >= 3)
    await shows(ben, 'D1', '200')
    isOffline = true
    await connection.close()
    await ben.getByText('You’re offline').first().waitFor()
    await isStale('D1', false)

    await goTo(ben, 'A190')
    await shows(ben, 'A190', 'item 190')
    await press('ArrowRight', 'Shift+ArrowDown', 'Delete')
    await shows(ben, 'B191', '')
    await press('Control+z')
    await shows(ben, 'B191', '1')
    await press('Control+y')
    await shows(ben, 'B191', '')

    await goTo(ben, 'A1')
    await press('Shift+ArrowRight', 'Control+c')
    await until('the values are copied', async () => await clipboard() === 'item 1\t1' || await clipboard())
    await goTo(ben, 'F1')
    await press('Control+v')
    await shows(ben, 'G1', '1')
    await withClipboard(() => navigator.clipboard.writeText('10\n20\n'))
    await goTo(ben, 'B2')
    await press('Control+v')
    await shows(ben, 'B3', '20')
    await isStale('D1', true)
    await accessible(ben)
    await screenshots(ben, 'offline-sheet')

    await ben.getByRole('tab', { name: 'Sheet2' }).click()
    await shows(ben, 'A1', '200')
    await isStale('A1', true)
    await press('ArrowDown')
    await ben.keyboard.type('checked\n')
    await ben.getByRole('tab', { name: 'Sheet1' }).click()
    await shows(ben, 'B3', '20')
    await ben.getByText('4 unsaved changes').waitFor()
  },

  async seesTotal ({ total }) {
    await shows(ben, 'D1', total)
    await isStale('D1', false)
  },

  /** Starts with an empty sheet. */
  async useExcelKeys () {
    await press('Shift+ArrowRight', 'Shift+ArrowDown')
    await type('Apple\t2\tap')
    assert.equal(await ben.getByRole('textbox', { name: 'Cell', exact: true }).inputValue(), 'apple')
    await type('\t=B1*2\t')
    await goTo(ben, 'A3')
    await ben.keyboard.type('ap')
    await press('Backspace', 'Enter')
    for (const [name, shown] of Object.entries({ A2: 'Apple', A3: 'ap', B2: '4' })) await shows(ben, name, shown)

    await press('Control+`', 'ArrowUp', 'Shift+ArrowUp', 'Control+c')
    await shows(ben, 'B2', '=B1*2')
    const outline = ben.locator('.grid-copied:visible')
    await outline.waitFor()
    await screenshots(ben, 'formulas')
    await press('Escape', 'Control+`')
    await outline.waitFor({ state: 'hidden' })
    await shows(ben, 'B2', '4')
    await saved(ben)
  },

  faults: () => faults
})
