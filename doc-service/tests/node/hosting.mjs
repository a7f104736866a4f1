// Ana at a desktop and Cleo on a phone, who use a service that is hosted as docs/HOSTING.md says. A test controls
// them: see `chromium.mjs`.
//
//   node hosting.mjs HOST:PORT

import assert from 'node:assert/strict'
import { cell, goTo, shows } from './cells.mjs'
import { accessible, clipboard, faults, line, person, saved, serve, text, until, withClipboard } from './chromium.mjs'

/** Longest time until a silent line is noticed, and until everything is back after it. */
const NOTICED_MS_MAX = 10_000

const ana = { text: await person('Ana') }
const cleo = { text: await person('Cleo', { viewport: { width: 390, height: 780 }, hasTouch: true, isMobile: true }) }
const ben = await person('Ben')
for (const somebody of [ana, cleo]) somebody.sheet = await somebody.text.context().newPage()
const gus = await person('Gus')
const pages = [ana.text, ana.sheet, cleo.text, cleo.sheet]

/** The address of the list of documents. */
let list
/** Number of WebSockets before the line became slow. */
let sockets

const editor = page => page.locator('.cm-content')
const button = (page, name) => page.getByRole('button', { name, exact: true })

/** The line has a port of its own. */
const onLine = link => Object.assign(new URL(link), { port: line.port }).href

/** Makes a document from the list, and returns a link that lets others write. */
async function makeAndShare (page, kind) {
  await button(page, kind).click()
  await saved(page)
  await button(page, 'Share').click()
  await button(page, 'Make a link').click()
  await button(page, 'Copy').click()
  await until('the link is on the clipboard', async () => (await clipboard()).startsWith(`${page.url()}#`) || await clipboard())
  await page.keyboard.press('Escape')
  return await clipboard()
}

async function fill (page, name, content) {
  await cell(page, name).click()
  await goTo(page, name)
  await page.keyboard.type(`${content}\n`)
}

/** Returns the entries of the menu behind a button. */
async function menu (page, name) {
  await button(page, name).click()
  const entries = await page.getByRole('menuitem').allTextContents()
  await page.keyboard.press('Escape')
  return entries
}

async function choose (page, name, entry) {
  await button(page, name).click()
  await page.getByRole('menuitem', { name: entry, exact: true }).click()
}

/** Checks a page for barriers. With a folder in `RUSTIDOCS_PICTURES`, it takes a light and a dark picture too. */
async function look (page, name) {
  await accessible(page)
  for (const colorScheme of process.env.RUSTIDOCS_PICTURES === undefined ? [] : ['dark', 'light']) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: `${process.env.RUSTIDOCS_PICTURES}/${name}-${colorScheme}.png` })
  }
}

/** Lets a member in. The share dialog stays open. */
async function shareWith (page, name, right) {
  await button(page, 'Share').click()
  await page.getByRole('combobox', { name: 'Add a member…' }).selectOption({ label: name })
  const choice = page.getByRole('combobox', { name, exact: true })
  await choice.selectOption(right)
  await until(`${name} has the right`, async () => await choice.inputValue() === right)
}

async function inTime (what, work) {
  const start = performance.now()
  await work()
  const took = Math.round(performance.now() - start)
  console.error(`${what} after ${took} ms`)
  assert(took <= NOTICED_MS_MAX, `${what} only after ${took} ms`)
}

const requests = {
  /** Ana makes a text and a sheet, and lets Cleo in. Returns the addresses for Ben's windows. */
  async begin (links) {
    await ana.text.goto(onLine(links.ana))
    if (links.ana.includes('#join=')) await button(ana.text, 'Sign in').click()
    await ana.text.getByRole('heading', { name: 'No documents yet' }).waitFor()
    list = ana.text.url()
    const toText = await makeAndShare(ana.text, 'New text')
    await ana.sheet.goto(list)
    const toSheet = await makeAndShare(ana.sheet, 'New sheet')
    await editor(ana.text).click()
    await ana.text.keyboard.type('Ana')
    await fill(ana.sheet, 'A1', '6')

    await Promise.all([cleo.text.goto(toText), cleo.sheet.goto(toSheet), ben.goto(onLine(links.ben))])
    await requests.show({ text: 'Ana', cells: { A1: '6' } })
    await editor(cleo.text).tap()
    await cleo.text.keyboard.press('Control+End')
    await cleo.text.keyboard.type(' Cleo')
    await fill(cleo.sheet, 'B1', '7')
    await Promise.all(pages.map(saved))
    return { text: toText, list: onLine(links.ben), sheetId: ana.sheet.url().split('/').at(-1) }
  },

  async show ({ text: wanted, cells }) {
    for (const somebody of [ana, cleo]) {
      await until(`the text is ${wanted}`, async () => await text(somebody.text) === wanted || await text(somebody.text))
      for (const [name, value] of Object.entries(cells)) await shows(somebody.sheet, name, value)
    }
  },

  /** Nothing arrives any more, not even the end of a connection. People go on writing. */
  async goSilent () {
    line.silence()
    const write = async () => {
      await ana.text.keyboard.press('Control+Home')
      await ana.text.keyboard.type('Still ')
      await fill(cleo.sheet, 'B1', '7')
      await fill(ana.sheet, 'A1', '8')
    }
    const banners = () => Promise.all(pages.map(page => page.locator('.banner', { hasText: 'You are offline' }).waitFor()))
    await Promise.all([write(), inTime('silence is shown', banners)])
    await ben.getByText('The server cannot be reached.').waitFor()
  },

  async comeBack (wanted) {
    line.restore()
    await inTime('everything is back', async () => {
      await requests.show(wanted)
      await Promise.all([...pages, ben].map(page => page.locator('.banner').first().waitFor({ state: 'hidden' })))
    })
    await Promise.all(pages.map(saved))
  },

  /** Every way leads to an address of the service, and everybody is offered what they may do. */
  async walkAround () {
    const changes = entries => entries.filter(entry => ['Rename', 'Delete'].includes(entry))
    assert.deepEqual(changes(await menu(ben, 'More about Untitled text')), ['Rename'])
    assert.deepEqual(changes(await menu(cleo.text, 'More about this document')), ['Rename'])
    await button(cleo.sheet, 'More about this document').click()
    await Promise.all([cleo.sheet.waitForEvent('download'), cleo.sheet.getByRole('menuitem', { name: 'Download as CSV' }).click()])

    // Proxies like to tidy up such names.
    const page = await ana.text.context().newPage()
    for (const [path, id] of [['plans/2027/été', 'plans/2027/été'], ['a%2F%2Fb%2F..%2Fc', 'a//b/../c']]) {
      await page.goto(`${list}d/${path}`)
      await button(page, 'New text').click()
      await saved(page)
      assert.equal(await page.getByRole('textbox', { name: 'Title', exact: true }).inputValue(), id)
    }
    assert.equal(await page.getByRole('link', { name: 'All documents' }).evaluate(link => link.href), list)
    await choose(page, 'More about this document', 'Delete')
    await button(page, 'Delete').click()
    await page.waitForURL(list)
    await page.close()
  },

  /** Ana invites Gus. He empties the text and the sheet, and deletes a third document. */
  async guestDestroys () {
    const page = ana.list = await ana.text.context().newPage()
    await page.goto(list)
    await choose(page, 'Trash, members and account', 'Members')
    await page.getByRole('textbox', { name: 'Name', exact: true }).fill('Gus')
    await button(page, 'Invite').click()
    await gus.goto(await page.getByRole('textbox', { name: 'Invitation' }).inputValue())
    await look(page, 'members')
    await button(gus, 'Sign in').click()
    await gus.getByRole('heading', { name: 'No documents yet' }).waitFor()
    await page.goto(`${list}d/plans/2027/été`)
    await Promise.all([ana.text, ana.sheet, page].map(page => shareWith(page, 'Gus', 'admin')))
    await look(ana.text, 'share')
    await Promise.all([ana.text, ana.sheet].map(page => page.keyboard.press('Escape')))

    await gus.goto(page.url())
    await choose(gus, 'More about this document', 'Delete')
    await button(gus, 'Delete').click()
    await gus.waitForURL(list)
    for (const [open, target] of [[ana.sheet, cell(gus, 'A1')], [ana.text, editor(gus)]]) {
      await gus.goto(open.url())
      await saved(gus)
      await target.click()
      await gus.keyboard.press('Control+a')
      await gus.keyboard.press('Delete')
      await (open === ana.text ? requests.show({ text: '', cells: {} }) : shows(open, 'C1', ''))
    }
  },

  /** Ana takes back what Gus did to the text, restores the rest, and removes him. */
  async ownerMends (wanted) {
    await choose(ana.text, 'More about this document', 'Version history')
    await ana.text.locator('.changes del[title=Gus]').waitFor()
    await look(ana.text, 'text-history')
    await button(ana.text, 'Gus · Take back…').click()
    await button(ana.text, 'Take back').click()
    await choose(ana.sheet, 'More about this document', 'Version history')
    await ana.sheet.locator('.changes del[title=Gus]', { hasText: 'offline' }).waitFor()
    await look(ana.sheet, 'sheet-history')
    await ana.sheet.getByRole('button', { name: 'Before a large change' }).first().click()
    await button(ana.sheet, 'Restore this version').click()
    for (const page of [ana.text, ana.sheet]) {
      await page.getByText('The document was changed for everybody.').waitFor()
      await button(page, 'Close').click()
    }
    await requests.show(wanted)

    const page = ana.list
    await page.goto(list)
    await choose(page, 'Trash, members and account', 'Trash')
    await button(page, 'Restore: plans/2027/été').waitFor()
    await look(page, 'trash')
    await button(page, 'Restore: plans/2027/été').click()
    await page.keyboard.press('Escape')
    await button(page, 'Star plans/2027/été').click()
    await page.getByRole('searchbox').fill('cleo still')
    await page.getByRole('link', { name: wanted.text }).waitFor()
    await page.getByRole('searchbox').fill('')
    await look(page, 'list')
    await choose(page, 'Trash, members and account', 'Members')
    await button(page, 'Remove: Gus').click()
    await button(page, 'Remove').click()
    await gus.locator('.banner', { hasText: 'has ended' }).waitFor()
    await page.reload()
    await choose(page, 'Trash, members and account', 'Audit log')
    await page.getByRole('listitem').filter({ hasText: 'Gus deleted' }).filter({ hasText: 'plans/2027/été' }).waitFor()
    await look(page, 'audit')
    await editor(ana.text).click()
  },

  /** One message takes seven seconds to the service, and as long to the others. */
  async pasteSlowly () {
    sockets = line.sockets
    line.bytesPerSecond = 14_000
    await ana.text.keyboard.press('Control+End')
    const long = `${'\nA line with fifty letters, and many like it follow'.repeat(2_000)} the end`
    await withClipboard(text => navigator.clipboard.writeText(text), long)
    await ana.text.keyboard.press('Control+v')
    await cleo.text.locator('.summary', { hasText: '20,00' }).waitFor({ state: 'attached', timeout: 60_000 })
  },

  async stayedConnected () {
    await saved(ana.text)
    assert.equal(line.sockets, sockets, 'a slow line was taken for a silent one')
  },

  faults: () => faults
}

await serve(requests)
