// Cleo works with pivot tables in Chromium, beside a desktop user. Driven by a test: see `chromium.mjs`.
//
//   node spreadsheets/pivot-tables.mjs HOST:PORT

import assert from 'node:assert/strict'
import { cell, goTo, shows } from '../cells.mjs'
import { accessible, faults, person, saved, screenshots, serve } from '../chromium.mjs'

const SALES = [
  ['Shop', 'Item', 'Date', 'Sold'],
  ['Oslo', 'tea', '2026-01-05', '$1'],
  ['Bern', 'tea', '2026-02-09', '$2'],
  ['Oslo', 'jam', '2026-04-20', '$4'],
  ['Bern', 'tea', '2026-05-11', '$8'],
]

const page = await person('Cleo')
const click = name => page.getByRole('button', { name, exact: true }).click()

async function addField (list, name) {
  await click(`Add to ${list}`)
  await page.getByRole('menuitem', { name }).click()
}

async function showSheet ({ name, cells }) {
  await page.getByRole('tab', { name }).click()
  for (const [address, text] of Object.entries(cells)) await shows(page, address, text)
}

await serve({
  showSheet,

  async enterSales ({ document }) {
    await page.goto(`/d/${document}`)
    await page.getByRole('grid').waitFor()
    await saved(page)
    await cell(page, 'A1').click()
    for (const row of SALES) {
      for (const [col, text] of row.entries()) {
        await page.keyboard.type(text)
        await page.keyboard.press(col + 1 < row.length ? 'Tab' : 'Enter')
      }
    }
    await saved(page)
  },

  /** Edits the pivot table on the active sheet. */
  async excludeJam () {
    await cell(page, 'B2').click()
    await click('Pivot table')
    await addField('Filters', 'Item')
    const jam = page.getByRole('checkbox', { name: 'jam' })
    await jam.waitFor()
    // A list that does not fit must scroll. If its items overlapped, a click could hit the wrong one.
    const items = page.locator('.panel-items')
    const contentHeight = () => items.evaluate(list => list.scrollHeight)
    const fullHeight = await contentHeight()
    await items.evaluate(list => { list.style.maxHeight = '30px' })
    assert.equal(await contentHeight(), fullHeight)
    await jam.uncheck()
    await shows(page, 'B4', '$11.00')
  },

  async removeFormula () {
    await page.getByLabel('Summarize by: Sold').waitFor({ state: 'detached' })
    await screenshots(page, 'web-calculated-field')
    const formula = page.getByLabel('Formula on column sums: Sold')
    await formula.fill('')
    await formula.press('Enter')
    await shows(page, 'B4', '$15.00')
  },

  async buildByQuarter () {
    await showSheet({ name: 'Sheet1', cells: { A2: 'Oslo' } })
    await cell(page, 'A2').click()
    await click('Pivot table')
    await addField('Rows', 'Date')
    await addField('Columns', 'Shop')
    await addField('Values', 'Sold')
    await shows(page, 'A3', '2026-01')
    await page.getByLabel('Group by: Date').selectOption('Quarter')
    await shows(page, 'D4', '$12.00')
    await page.getByLabel('Show as: Sold').selectOption('% of grand total')
    await shows(page, 'D4', '80.0%')
    await accessible(page)
    await screenshots(page, 'web-pivot-table')

    await page.getByLabel('Grand total row').uncheck()
    await shows(page, 'A5', '')
    await page.keyboard.press('Escape')
    await page.getByLabel('Data range').waitFor({ state: 'detached' })
    await goTo(page, 'B3')
    await click('Insert chart')
    await page.getByRole('group', { name: 'Chart, Column, 2 series' }).press('Enter')
    await page.getByLabel('Chart type').selectOption('Line')
    await page.getByRole('group', { name: 'Chart, Line, 2 series' }).waitFor()
    await accessible(page)
    await screenshots(page, 'web-chart-panel')
  },

  faults: async () => faults,
})
