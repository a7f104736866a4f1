// Ana (desktop) and Cleo (phone) write meeting minutes, and Gus reviews them as a guest. Driven by a test:
// see `chromium.mjs`.
//
//   node minutes.mjs HOST:PORT

import assert from 'node:assert/strict'
import { cell, goTo } from './cells.mjs'
import { accessible, clipboard, faults, line, person, saved, serve, text, until, withClipboard } from './chromium.mjs'

const [ana, gus] = await Promise.all([person('Ana'), person('Gus')])
const cleo = await person('Cleo', { viewport: { width: 390, height: 780 }, hasTouch: true, isMobile: true })
const sheet = await ana.context().newPage()

const editor = page => page.locator('.cm-content')
const button = (page, name) => page.getByRole('button', { name, exact: true })
const has = (page, words) => until(`the text has ${words}`, async () => (await text(page)).includes(words) || await text(page))

/** The proxy has its own port. */
const onLine = link => Object.assign(new URL(link), { port: line.port }).href

async function press (page, ...keys) {
  await editor(page).focus()
  for (const key of keys) await page.keyboard.press(key)
}

async function fill (name, content) {
  await cell(sheet, name).click()
  await goTo(sheet, name)
  await sheet.keyboard.type(`${content}\n`)
  await saved(sheet)
}

/** Returns a new link to Ana's document. */
async function share (role) {
  const before = await clipboard()
  await button(ana, 'Share').click()
  await ana.getByRole('combobox', { name: 'Role' }).selectOption(role)
  await button(ana, 'Create link').click()
  await button(ana, 'Copy').click()
  await until('the link is on the clipboard', async () => await clipboard() !== before)
  await ana.keyboard.press('Escape')
  return await clipboard()
}

/** Takes light and dark screenshots if `RUSTIDOCS_PICTURES` names a directory. */
async function look (page, name) {
  for (const colorScheme of process.env.RUSTIDOCS_PICTURES === undefined ? [] : ['dark', 'light']) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: `${process.env.RUSTIDOCS_PICTURES}/${name}-${colorScheme}.png` })
  }
}

await serve({
  /** Ana writes a table and adds an image. Returns the URLs for Ben's desktop app. */
  async begin (links) {
    await ana.goto(onLine(links.ana))
    await button(ana, 'Sign in').click()
    await button(ana, 'New document').waitFor()
    await sheet.goto(ana.url())
    await button(sheet, 'New spreadsheet').click()
    await fill('A1', 'paint')
    await fill('B1', '41')
    await button(ana, 'New document').click()
    await editor(ana).click()
    await ana.keyboard.type('# Minutes\n\n- Costs\nDates')
    await button(ana, 'Table').click()
    await ana.keyboard.type('wh')
    await press(ana, 'Tab', 'Shift+Tab', 'End', 'o')
    assert.match(await text(ana), /\| who \|/)
    await press(ana, 'Control+End', 'Enter', 'Enter')

    await withClipboard(async () => {
      const canvas = new OffscreenCanvas(240, 60)
      Object.assign(canvas.getContext('2d'), { fillStyle: 'teal' }).fillRect(0, 0, 240, 60)
      await navigator.clipboard.write([new ClipboardItem({ 'image/png': await canvas.convertToBlob() })])
    })
    await press(ana, 'Control+v')
    await editor(ana).getByRole('img', { name: 'Image' }).waitFor()

    await press(ana, 'Control+a')
    const [before, chooser] = [await text(ana), ana.waitForEvent('filechooser')]
    await button(ana, 'Image').click()
    await (await chooser).setFiles({ name: 'large.png', mimeType: 'image/png', buffer: Buffer.alloc(11 << 20) })
    await ana.getByText('This image is too large').waitFor()
    assert.equal(await editor(ana).evaluate(({ cmTile }) => cmTile.root.view.state.selection.main.to), before.length)
    assert.equal(await text(ana), before)
    await press(ana, 'Control+End')
    await cleo.goto(await share('write'))
    await gus.goto(await share('comment'))
    return { list: onLine(links.ben), id: ana.url().split('/').at(-1) }
  },

  /**
   * Ben has embedded a range. It updates with the spreadsheet, but only for users who have read access to the
   * spreadsheet.
   */
  async seeCells () {
    await editor(ana).getByRole('cell', { name: '41' }).waitFor()
    await fill('B1', '=6*7')
    await ana.bringToFront()
    await editor(ana).getByRole('cell', { name: '42' }).waitFor()
    await editor(cleo).getByRole('img', { name: 'Image' }).waitFor()
    await editor(cleo).getByText('You don’t have access to the linked spreadsheet.').waitFor()
    await press(cleo, 'Control+End')
    await cleo.keyboard.type('We meet on Monday')
    await has(gus, 'Monday')
    assert.doesNotMatch(await text(gus), /Untitled spreadsheet/, 'a guest does not learn the title of the sheet')
    await accessible(ana)
    await Promise.all([look(ana, 'minutes'), look(cleo, 'minutes-phone')])
  },

  /** Gus comments and suggests while all traffic is dropped. */
  async reviewOffline () {
    await button(gus, 'Comments').click()
    await button(gus, 'Suggest').waitFor()
    line.silence()
    for (const [keys, action, words] of [
      [['Control+Home', 'Shift+End'], 'Add comment', 'Of which day?'],
      [['Control+End', 'Control+Shift+ArrowLeft'], 'Suggest', 'Sunday']
    ]) {
      await press(gus, ...keys)
      await button(gus, action).click()
      await gus.keyboard.type(words)
      await gus.keyboard.press('Control+Enter')
    }
    await gus.getByText('Not sent yet').nth(1).waitFor()
    await look(gus, 'minutes-offline')
  },

  async comeBack () {
    line.restore()
    // The browser may try an old connection, which stays dead.
    await gus.getByText('Not sent yet').first().waitFor({ state: 'detached', timeout: 45_000 })
  },

  /** Once everything is merged, Ana exports the document to Word. */
  async download ({ file }) {
    for (const page of [ana, cleo, gus]) for (const words of ['Minutes of May', 'Sunday']) await has(page, words)
    await button(ana, 'Comments').click()
    await ana.getByText('Of which day?').waitFor()
    await look(ana, 'minutes-comments')
    // The embedded data is already loaded when printing starts, even though the reading view was never shown.
    await fill('A1', 'brushes')
    await ana.evaluate(() => { window.print = () => { window.paper = document.querySelector('.preview').textContent } })
    await press(ana, 'Control+p')
    assert.match(await (await ana.waitForFunction(() => window.paper)).jsonValue(), /brushes42/)
    await button(ana, 'Document options').click()
    const download = ana.waitForEvent('download')
    await ana.getByRole('menuitem', { name: 'Download as Word' }).click()
    await (await download).saveAs(file)
    return faults
  }
})
