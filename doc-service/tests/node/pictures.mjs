// Documentation screenshots. `cargo xtask pictures` runs this against an empty service.
//
//   node pictures.mjs HOST:PORT TOKEN FOLDER

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { faults, person, saved, until } from './chromium.mjs'

const [, , address, token, folder] = process.argv

const TEXT = `# Kitchen renovation

The new kitchen opens **before Easter**. Everybody adds what they know.

## Decisions

1. The oak table stays.
2. Walls in *warm white*, the door in green.
3. Tiles like those in the hall, 14 m².

## To do

- [x] Measure the window
- [x] Ask for two offers
- [ ] Order the tiles
- [ ] Find a place for the piano

> The plumber comes on Thursday at 8.
`

/** The sheet's columns, starting at A. */
const COLUMNS = [
  ['Item', 'Cabinets', 'Worktop, oak', 'Tiles, 14 m²', 'Plumber', 'Electrician', 'Paint', 'Lamps', '', 'Total'],
  ['Planned', '4200', '980', '=14*42', '1150', '870', '160', '240', '', '=SUM(B2:B8)'],
  ['Paid', '2100', '980', '0', '400', '0', '148', '0', '', '=SUM(C2:C8)'],
  ['Still to pay', ...[2, 3, 4, 5, 6, 7, 8].map(row => `=B${row}-C${row}`), '', '=SUM(D2:D8)'],
  ['Who asks', 'Ana', 'Ana', 'Ben', 'Ben', 'Cleo', 'Ana', 'Cleo']
]

const DOCUMENTS = [
  ['text', 'Recipes for Sunday'],
  ['sheet', 'Holiday plan'],
  ['text', 'Letter to the neighbours'],
  ['text', 'Meeting notes, 14 December'],
  ['sheet', 'Books we lent'],
  ['text', 'Garden in spring'],
  ['sheet', 'Kitchen budget'],
  ['text', 'Kitchen renovation']
]

/** Creates a document and returns its path. */
async function make (kind, title) {
  const response = await fetch(`http://${address}/documents`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
    body: JSON.stringify({ kind, title })
  })
  assert(response.ok, `${title}: ${response.status}`)
  return `/d/${(await response.json()).id}`
}

/** Opens a page for a user with full access. */
async function enter (name, options) {
  const page = await person(name, { viewport: { width: 1200, height: 760 }, ...options })
  await page.goto(`/#${token}`)
  await page.getByText('Kitchen renovation').waitFor()
  return page
}

const take = (page, name) => page.screenshot({ path: join(folder, `${name}.png`), caret: 'initial' })

const here = (page, name) => page.getByRole('button', { name: `${name} is here` }).waitFor()

async function goTo (page, cell) {
  await page.keyboard.press('Control+g')
  await page.keyboard.type(cell)
  await page.keyboard.press('Enter')
  await page.locator('[role=gridcell][tabindex="0"]').waitFor()
}

async function fillSheet (page) {
  for (const [index, cells] of COLUMNS.entries()) {
    await goTo(page, `${'ABCDE'[index]}1`)
    for (const cell of cells) {
      await page.keyboard.type(cell)
      await page.keyboard.press(cell === '' ? 'ArrowDown' : 'Enter')
    }
  }
  for (const row of [1, 10]) {
    await goTo(page, `A${row}`)
    for (let column = 1; column < COLUMNS.length; column++) await page.keyboard.press('Shift+ArrowRight')
    await page.keyboard.press('Control+b')
  }
  await saved(page)
}

const paths = {}
for (const [kind, title] of DOCUMENTS) paths[title] = await make(kind, title)
const [ana, ben] = await Promise.all([enter('Ana'), enter('Ben')])
await take(ana, 'list')

await Promise.all([ana, ben].map(page => page.goto(paths['Kitchen renovation'])))
await ana.locator('.cm-content').click()
await ana.keyboard.insertText(TEXT)
await ana.getByRole('button', { name: 'Split' }).click()
await ben.getByText('Find a place for the piano').click()
await ben.keyboard.press('End')
await ana.locator('.cm-line', { hasText: 'The oak table stays.' }).click()
await ana.keyboard.press('End')
await ana.locator('.cm-scroller').evaluate(scroller => scroller.scrollTo(0, 0))
await here(ana, 'Ben')
await ana.locator('.of-other.caret', { hasText: 'Ben' }).waitFor({ state: 'attached' })
await saved(ana)
await take(ana, 'text')

await ana.getByRole('button', { name: 'Share' }).click()
await ana.getByRole('combobox', { name: 'Anyone with the link' }).selectOption('write')
await ana.getByRole('textbox', { name: 'Recipient (optional)' }).fill('Cleo')
await ana.getByRole('button', { name: 'Create link' }).click()
await ana.getByRole('button', { name: 'Revoke' }).waitFor()
await take(ana, 'share')

const phone = await enter('Cleo', { viewport: { width: 390, height: 780 }, hasTouch: true, isMobile: true })
await phone.goto(paths['Kitchen renovation'])
await phone.getByText('Find a place for the piano').waitFor()
await phone.locator('.of-other.caret', { hasText: 'Ben' }).waitFor({ state: 'attached' })
await saved(phone)
await take(phone, 'phone')
await phone.context().close()

await Promise.all([ana, ben].map(async page => {
  await page.goto(paths['Kitchen budget'])
  await page.getByRole('grid', { name: 'Kitchen budget' }).waitFor()
  await page.locator('[role=gridcell]').first().click()
}))
await fillSheet(ana)
// Ben's name tag covers the end of the cell above, which text leaves blank.
await goTo(ben, 'E6')
await goTo(ana, 'D10')
await here(ana, 'Ben')
await until('the total is there', async () => (await ana.getByRole('grid').textContent()).includes('4560'))
await ana.locator('.grid-other', { hasText: 'Ben' }).waitFor({ state: 'attached' })
await take(ana, 'sheet')

assert.deepEqual(faults, [])
await ana.context().browser().close()
