// Ana (desktop) and Cleo (phone) use a service deployed as in docs/hosting/setup.md. Driven by a test: see
// `chromium.mjs`.
//
//   node hosting.mjs HOST:PORT

import assert from 'node:assert/strict'
import { cell, goTo, shows } from './cells.mjs'
import { accessible, clipboard, faults, line, person, saved, serve, text, until, withClipboard } from './chromium.mjs'

/** Timeouts for detecting a stalled connection, and for recovering from it. */
const NOTICED_MS_MAX = 10_000

const ana = { text: await person('Ana') }
const cleo = { text: await person('Cleo', { viewport: { width: 390, height: 780 }, hasTouch: true, isMobile: true }) }
const ben = await person('Ben')
for (const somebody of [ana, cleo]) somebody.sheet = await somebody.text.context().newPage()
const gus = await person('Gus')
const pages = [ana.text, ana.sheet, cleo.text, cleo.sheet]

/** The document list URL. */
let list
/** Number of WebSockets before the network was throttled. */
let sockets

const editor = page => page.locator('.cm-content')
const button = (page, name) => page.getByRole('button', { name, exact: true })

/** The proxy has its own port. */
const onLine = link => Object.assign(new URL(link), { port: line.port }).href

/** Creates a document from the list, and returns an edit link. */
async function makeAndShare (page, kind) {
  await button(page, kind).click()
  await saved(page)
  await button(page, 'Share').click()
  await button(page, 'Copy link').click()
  await until('the plain address is on the clipboard', async () => await clipboard() === page.url())
  const role = page.getByRole('combobox', { name: 'Role' })
  await until('new links are view-only', async () => await role.inputValue() === 'read')
  await role.selectOption('write')
  await button(page, 'Create link').click()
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

/** Returns the items in a button's menu. */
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

/**
 * Checks a page's accessibility. If `RUSTIDOCS_PICTURES` names a directory, also takes light and dark
 * screenshots.
 */
async function look (page, name) {
  await accessible(page)
  for (const colorScheme of process.env.RUSTIDOCS_PICTURES === undefined ? [] : ['dark', 'light']) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: `${process.env.RUSTIDOCS_PICTURES}/${name}-${colorScheme}.png` })
  }
}

/** Shares with a member. The share dialog stays open. */
async function shareWith (page, name, right) {
  await button(page, 'Share').click()
  await page.getByRole('combobox', { name: 'Add people…' }).selectOption({ label: name })
  await page.getByRole('combobox', { name: 'Access level' }).selectOption(right)
  await page.getByRole('button', { name: 'Add', exact: true }).click()
  const choice = page.getByRole('combobox', { name, exact: true })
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
  /**
   * Ana creates a document and a spreadsheet, and shares them with Cleo. Returns the URLs for Ben's desktop
   * app.
   */
  async begin (links) {
    await ana.text.goto(onLine(links.ana))
    if (links.ana.includes('#join=')) {
      await button(ana.text, 'Sign in').click()
      await ana.text.getByPlaceholder('Your name').fill('Ana')
      await button(ana.text, 'Save name').click()
      await ana.text.getByRole('banner').getByText('Ana').waitFor()
    }
    await ana.text.getByRole('heading', { name: 'No documents yet' }).waitFor()
    list = ana.text.url()
    const toText = await makeAndShare(ana.text, 'New document')
    await ana.sheet.goto(list)
    const toSheet = await makeAndShare(ana.sheet, 'New spreadsheet')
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

  /** All traffic is dropped, including the packets that close connections. Users keep editing. */
  async goSilent () {
    line.silence()
    const write = async () => {
      await ana.text.keyboard.press('Control+Home')
      await ana.text.keyboard.type('Still ')
      await fill(cleo.sheet, 'B1', '7')
      await fill(ana.sheet, 'A1', '8')
    }
    const banners = () => Promise.all(pages.map(page => page.locator('.banner', { hasText: 'You’re offline' }).waitFor()))
    await Promise.all([write(), inTime('silence is shown', banners)])
    await ben.getByText('Can’t connect to the server.').waitFor()
  },

  async comeBack (wanted) {
    line.restore()
    await inTime('everything is back', async () => {
      await requests.show(wanted)
      await Promise.all([...pages, ben].map(page => page.locator('.banner').first().waitFor({ state: 'hidden' })))
    })
    await Promise.all(pages.map(saved))
  },

  /**
   * Navigation never leaves the service, and the UI offers the actions that each user is allowed to perform.
   */
  async walkAround () {
    const changes = entries => entries.filter(entry => ['Rename', 'Delete'].includes(entry))
    assert.deepEqual(changes(await menu(ben, 'Options for Untitled document')), ['Rename'])
    assert.deepEqual(changes(await menu(cleo.text, 'Document options')), ['Rename'])
    await button(cleo.sheet, 'Document options').click()
    await Promise.all([cleo.sheet.waitForEvent('download'), cleo.sheet.getByRole('menuitem', { name: 'Download as CSV' }).click()])

    // Proxies tend to normalize paths like the ones below.
    const page = await ana.text.context().newPage()
    for (const [path, id] of [['plans/2027/été', 'plans/2027/été'], ['a%2F%2Fb%2F..%2Fc', 'a//b/../c']]) {
      await page.goto(`${list}d/${path}`)
      await button(page, 'New document').click()
      await saved(page)
      assert.equal(await page.getByRole('textbox', { name: 'Title', exact: true }).inputValue(), id)
    }
    assert.equal(await page.getByRole('link', { name: 'All documents' }).evaluate(link => link.href), list)
    await choose(page, 'Document options', 'Delete')
    await button(page, 'Delete').click()
    await page.waitForURL(list)
    await page.close()
  },

  /** Ana invites Gus. He clears the document and the spreadsheet, and deletes a third document. */
  async guestDestroys () {
    const page = ana.list = await ana.text.context().newPage()
    await page.goto(list)
    await choose(page, 'Main menu', 'Members')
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
    await choose(gus, 'Document options', 'Delete')
    await button(gus, 'Delete').click()
    await gus.waitForURL(list)
    await page.getByText('“plans/2027/été” is in the trash').waitFor()
    for (const [open, target] of [[ana.sheet, cell(gus, 'A1')], [ana.text, editor(gus)]]) {
      await gus.goto(open.url())
      await saved(gus)
      await target.click()
      await gus.keyboard.press('Control+a')
      await gus.keyboard.press('Delete')
      await (open === ana.text ? requests.show({ text: '', cells: {} }) : shows(open, 'C1', ''))
    }
  },

  /** Ana reverts Gus's text edits, restores the spreadsheet and the deleted document, and removes Gus. */
  async ownerMends (wanted) {
    await choose(ana.text, 'Document options', 'Version history')
    await ana.text.locator('.changes del[title=Gus]').first().waitFor()
    await look(ana.text, 'text-history')
    await button(ana.text, 'Gus · Revert…').click()
    await button(ana.text, 'Revert').click()
    await choose(ana.sheet, 'Document options', 'Version history')
    await ana.sheet.locator('.changes del[title=Gus]', { hasText: 'offline' }).waitFor()
    await look(ana.sheet, 'sheet-history')
    await ana.sheet.getByRole('button', { name: 'Before major change' }).first().click()
    await button(ana.sheet, 'Restore this version').click()
    for (const page of [ana.text, ana.sheet]) {
      await page.getByText('Document updated for everyone.').waitFor()
      await button(page, 'Close').click()
    }
    await requests.show(wanted)

    const page = ana.list
    await page.goto(list)
    await choose(page, 'Main menu', 'Trash')
    await button(page, 'Restore: plans/2027/été').waitFor()
    await look(page, 'trash')
    await button(page, 'Restore: plans/2027/été').click()
    await page.keyboard.press('Escape')
    await button(page, 'Star plans/2027/été').click()
    await page.getByRole('searchbox').fill('cleo still')
    await page.getByRole('link', { name: wanted.text }).waitFor()
    await page.getByRole('searchbox').fill('')
    await look(page, 'list')
    await choose(page, 'Main menu', 'Members')
    await button(page, 'Remove: Gus').click()
    await button(page, 'Remove').click()
    await gus.locator('.banner', { hasText: 'You were signed out' }).waitFor()
    await page.reload()
    await choose(page, 'Main menu', 'Audit log')
    await page.getByRole('listitem').filter({ hasText: 'Gus deleted' }).filter({ hasText: 'plans/2027/été' }).waitFor()
    await look(page, 'audit')
    await editor(ana.text).click()
  },

  /**
   * A single message takes seven seconds to reach the service, and another seven to reach the other users.
   */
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
