// Cleo writes an invoice in Chromium with two desktop users. Driven by a test: see `chromium.mjs`.
//
//   node invoice.mjs HOST:PORT

import { cell, goTo, shows } from './cells.mjs'
import { faults, person, saved, serve, until } from './chromium.mjs'

const page = await person('Cleo')
const choose = name => page.getByRole('menuitem', { name }).click()

const requests = {
  async open ({ document }) {
    await page.goto(`/d/${document}`)
    await page.getByRole('grid').waitFor()
    // The grid is drawn before the service responds, and ignores typing until then.
    await saved(page)
    await cell(page, 'A1').click()
  },

  async type ({ at, typed }) {
    await goTo(page, at)
    for (const cell of typed.split(/(?<=[\t\n])/)) {
      await page.keyboard.type(cell.trimEnd())
      await page.keyboard.press(cell.endsWith('\t') ? 'Tab' : 'Enter')
    }
    await saved(page)
  },

  /** Types into a cell, and presses keys given by their X11 names. */
  async press ({ at, text, keys }) {
    const names = { Return: 'Enter', Down: 'ArrowDown', ctrl: 'Control', shift: 'Shift', alt: 'Alt', space: 'Space' }
    await goTo(page, at)
    await page.keyboard.type(text)
    for (const key of keys) await page.keyboard.press(key.replace(/\w+/g, name => names[name] ?? name))
    await saved(page)
  },

  async insertRow ({ at }) {
    await cell(page, at).click({ button: 'right' })
    await choose('Insert rows above')
    await shows(page, at, '')
  },

  async sort ({ at }) {
    await goTo(page, at)
    await page.keyboard.press('Shift+F10')
    await choose('Sort and filter')
    await choose('Sort A to Z')
    await saved(page)
  },

  /** Hides rows with a personal filter. */
  async filter ({ header, without }) {
    await goTo(page, header)
    await page.keyboard.press('Control+Shift+L')
    await until('the header has a button', async () => (await cell(page, header).getAttribute('aria-haspopup')) === 'dialog')
    await page.keyboard.press('Alt+ArrowDown')
    await page.getByRole('checkbox', { name: without }).uncheck()
    await page.getByRole('button', { name: 'Apply', exact: true }).click()
    await page.getByText('4 of 5 rows').waitFor()
  },

  async drawChart ({ from, to, name }) {
    await cell(page, from).click()
    await cell(page, to).click({ modifiers: ['Shift'] })
    await page.keyboard.press('Shift+F10')
    await choose('Insert chart')
    await page.getByRole('group', { name }).waitFor()
    await saved(page)
  },

  /** Downloads the document. Cleo is warned about content lost in the export. */
  async download ({ path }) {
    await page.getByRole('button', { name: 'Document options' }).click()
    const download = page.waitForEvent('download')
    await choose('Download as Excel')
    await page.getByRole('dialog').getByText('1 formula').waitFor()
    await page.getByRole('button', { name: 'Download', exact: true }).click()
    await (await download).saveAs(path)
  },

  async showCells ({ cells }) {
    await Promise.all(Object.entries(cells).map(([name, value]) => shows(page, name, value)))
  },

  faults: () => faults
}

await serve(requests)
