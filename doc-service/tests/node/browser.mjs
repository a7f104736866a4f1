// Two users in Chromium, driven by a test. Reads one JSON request per line on stdin, and writes one JSON
// reply per line on stdout.
//
//   node browser.mjs HOST:PORT
//
// Elements are located by role and name, as in a screen reader.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { accessible, clipboard, faults, person, saved, serve, status, text, until, withClipboard } from './chromium.mjs'

const editor = page => page.locator('.cm-content')

const ana = await person('Ana')
const ben = await person('Ben')
let address

/** Opens the document with a URL suffix that is not a token. The user's own token is kept. */
async function keepsRight (words) {
  const page = await person('Dan')
  const kept = () => page.evaluate(() => localStorage.getItem('rustidocs.tokens'))
  const right = JSON.stringify({ '': `head.claims.${'s'.repeat(43)}` })
  await page.goto('/')
  await page.evaluate(right => localStorage.setItem('rustidocs.tokens', right), right)
  await page.goto(address + words)
  await editor(page).waitFor()
  assert.equal(await kept(), right)
  await page.context().close()
}

const requests = {
  /** Creates a document using only the keyboard, from the empty list to the first word. */
  async makeWithKeyboard () {
    await ana.goto('/')
    await ana.getByRole('heading', { name: 'No documents yet' }).waitFor()
    const focused = () => ana.evaluate(() => document.activeElement?.textContent?.trim())
    for (let key = 0; await focused() !== 'New document'; key++) {
      assert(key < 10, `Tab does not reach the button: ${await focused()}`)
      await ana.keyboard.press('Tab')
    }
    await ana.keyboard.press('Enter')
    await ana.waitForURL('**/d/*')
    const title = ana.getByRole('textbox', { name: 'Title', exact: true })
    await until('the title is selected', () => title.evaluate(field => document.activeElement === field))
    await ana.keyboard.type('Plan')
    await ana.keyboard.press('Enter')
    await ana.keyboard.type('# Plan\nBuy *paint*')
    await until('no key is lost', async () => await text(ana) === '# Plan\nBuy *paint*' || await text(ana))
    await saved(ana)
    address = new URL(ana.url()).pathname
    return decodeURIComponent(address.slice('/d/'.length))
  },

  /** Both users type concurrently and see each other's text, caret and name. */
  async typeTogether () {
    await ben.goto(address)
    await editor(ben).click()
    await ben.keyboard.press('Control+End')
    await Promise.all([ana.keyboard.type(' and brushes'), ben.keyboard.type('\nBen was here')])
    await until('both show the same', async () => {
      const [one, other] = [await text(ana), await text(ben)]
      return (one === other && one.includes('Ben was here') && one.includes('brushes')) || [one, other]
    })
    await ana.locator('.of-other.caret', { hasText: 'Ben' }).waitFor({ state: 'attached' })
    await ana.getByRole('button', { name: 'Ben is here' }).waitFor()
    await Promise.all([saved(ana), saved(ben)])
    return await text(ana)
  },

  /** Undo only reverts the user's own last word. */
  async undoOwn () {
    const before = await text(ana)
    await ana.keyboard.press('Control+End')
    await ana.keyboard.type(' one two!')
    await until('Ben sees it', async () => (await text(ben)).endsWith('!'))
    await ben.keyboard.press('Control+End')
    await ben.keyboard.type('?')
    await until('Ana sees it', async () => (await text(ana)).includes('?'))
    await ana.keyboard.press('Control+z')
    await until('only her own is gone', async () => {
      const now = await text(ana)
      return now === `${before} one ?` || now
    })
    await until('Ben sees that', async () => !(await text(ben)).includes('two!'))
    for (const _ of ' one ?') await ben.keyboard.press('Backspace')
    await until('both are as before', async () => (await text(ana)) === before && (await text(ben)) === before)
  },

  /** The service is down. Edits are kept, even if a tab is closed. */
  async writeOffline () {
    await ana.getByText('You’re offline').first().waitFor()
    await ana.keyboard.press('Control+End')
    await ana.keyboard.type(' [Ana offline]')
    await editor(ben).click()
    await ben.keyboard.press('Control+Home')
    await ben.keyboard.type('[Ben offline] ')
    await until('nothing is called saved', async () => /unsaved/.test(await status(ana).textContent()))
    await until('the browser keeps the edits', () => ben.evaluate(async () => {
      const open = indexedDB.open('rustidocs')
      const database = await new Promise(resolve => { open.onsuccess = () => resolve(open.result) })
      const all = database.transaction('edits').objectStore('edits').count()
      return await new Promise(resolve => { all.onsuccess = () => resolve(all.result > 0) })
    }))
    await ben.goto('about:blank')
  },

  /** The service is available again. */
  async merged () {
    await saved(ana)
    assert(!(await text(ana)).includes('Ben offline'))
    // The document list page uploads the unsaved edits from a closed tab.
    await ben.goto('/')
    await until('Ana reads it', async () => (await text(ana)).includes('[Ben offline]') || await text(ana))
    await ben.goto(address)
    await until('all edits are there', async () => {
      const [one, other] = [await text(ana), await text(ben)]
      return (one === other && one.includes('[Ana offline]') && one.includes('[Ben offline]')) || [one, other]
    })
    await saved(ben)
    return await text(ana)
  },

  /** Markdown is rendered, and embedded HTML is shown as text. */
  async preview () {
    await editor(ana).click()
    await ana.keyboard.press('Control+End')
    await ana.keyboard.type('\n\n<img src=x onerror=alert(1)> [bad](javascript:alert(1)) ![far](https://example.com/x.png)')
    await ana.keyboard.type('\n\n[start](#getting-started-guide)\n\n- [ ] tea')
    await editor(ana).getByRole('checkbox', { name: 'tea' }).click()
    await editor(ana).getByRole('checkbox', { name: 'tea', checked: true }).waitFor()
    assert.doesNotMatch(await editor(ana).innerText(), /\*paint\*/)
    await ana.getByRole('button', { name: 'Markdown source' }).click()
    assert.match(await editor(ana).innerText(), /\*paint\*.*- \[x\] tea/s)
    await ana.getByRole('button', { name: 'Markdown source' }).click()
    await ana.getByRole('button', { name: 'Preview' }).click()
    assert(await ana.getByRole('button', { name: 'Bold' }).isDisabled())
    const preview = ana.getByRole('article', { name: 'Preview' })
    await preview.locator('em', { hasText: 'paint' }).waitFor()
    await preview.getByRole('link', { name: 'Image' }).waitFor()
    assert.equal(await preview.locator('img, script, [onerror], a[href^="javascript"]').count(), 0)
    // A link to a heading does not open a new tab.
    const link = preview.getByRole('link', { name: 'start' })
    assert.equal(await link.getAttribute('target'), null)
    await link.click()
    assert.equal(new URL(ana.url()).hash, '')
    await accessible(ana)
    await ana.getByRole('button', { name: 'Edit', exact: true }).click()
    await ana.keyboard.press('Control+/')
    await ana.getByRole('dialog', { name: 'Keyboard shortcuts' }).getByText('Ctrl+Shift+8').waitFor()
    await ana.keyboard.press('Escape')
    await keepsRight('#getting-started-guide')
  },

  /** A printout contains only the rendered text. The document can also be exported to a file. */
  async takeAway () {
    await ana.emulateMedia({ media: 'print' })
    await ana.evaluate(() => dispatchEvent(new Event('beforeprint')))
    await ana.getByRole('article').locator('em', { hasText: 'paint' }).waitFor()
    for (const part of ['.cm-content', '.toolbar', 'header', 'footer']) assert(await ana.locator(part).isHidden(), part)
    await ana.emulateMedia({ media: null })
    await ana.getByRole('button', { name: 'Document options' }).click()
    const download = ana.waitForEvent('download')
    await ana.getByRole('menuitem', { name: 'Download as HTML' }).click()
    // Images from other servers are not loaded.
    await ana.getByRole('dialog').getByText('2 images').waitFor()
    await ana.getByRole('button', { name: 'Download', exact: true }).click()
    const file = await download
    assert.equal(file.suggestedFilename(), 'Plan.html')
    assert.match(await readFile(await file.path(), 'utf8'), /<title>Plan<.*<em>paint</s)
  },

  /** A note in Obsidian's syntax is shown without its markup, and nothing is cut off on paper. */
  async readAndPrintNote () {
    const page = await person('Nia', { viewport: { width: 900, height: 700 } })
    const names = Array.from({ length: 12 }, (_, column) => `Heading${column + 1}`)
    const note = [
      '---\ntitle: Plan\ntags: [a, b]\n---', 'Offer <!-- less -->%%private%%', '> A quote.', '> [!warning]- Careful\n> Hot.',
      `|${names.join('|')}|\n${'|-'.repeat(12)}|`, '```mermaid\ngraph LR\nA[Start] --> Finish\n```',
      `$$${'12+'.repeat(50)}777$$`, 'H<sub>2</sub>O'
    ].join('\n\n')
    await page.goto('/')
    const chooser = page.waitForEvent('filechooser')
    await page.getByRole('button', { name: 'Open file' }).click()
    await (await chooser).setFiles({ name: 'Note.md', mimeType: 'text/markdown', buffer: Buffer.from(note) })
    await saved(page)
    for (const key of ['Control+End', 'Control+Enter', 'Z']) await editor(page).press(key)
    await page.getByRole('button', { name: 'Preview' }).click()
    const preview = page.getByRole('article', { name: 'Preview' })
    await preview.getByRole('img', { name: 'graph LR' }).waitFor()
    const words = text => text.trim().split(/\s+/).join(' ')
    await preview.locator('math').waitFor()
    assert.match(words(await preview.innerText()), new RegExp(`^Properties Offer A quote. Careful ${names.join(' ')} [12+ ]+777 H2O Z$`))
    const [offer, quote] = await Promise.all([preview.getByText('Offer'), preview.getByText('A quote.')].map(it => it.boundingBox()))
    assert.equal(quote.x, offer.x + 24, 'the quote is in the text column')
    const printed = execFileSync('pdftotext', ['-layout', '-', '-'], { input: await page.pdf({ format: 'A4' }), encoding: 'utf8' })
    const [first, second] = printed.split('\f').map(words)
    assert.match(first, new RegExp(`^Offer A quote. Careful Hot. ${names.join(' ')} Start Finish .*777 .* 1$`))
    assert.equal(second, 'Z 2')
    await page.evaluate(() => fetch(location.pathname.replace('/d/', '/api/v1/documents/'), { method: 'DELETE' }))
    await page.context().close()
  },

  /** A file is imported as a document, a pasted page becomes Markdown, and copied text includes HTML. */
  async bringIn () {
    const page = await person('Eve')
    await page.goto('/')
    const chooser = page.waitForEvent('filechooser')
    await page.getByRole('button', { name: 'Open file' }).click()
    await (await chooser).setFiles({ name: 'Notes.md', mimeType: 'text/markdown', buffer: Buffer.from('![a](gone.png)') })
    await page.getByRole('dialog').getByText('1 image').waitFor()
    await page.getByRole('button', { name: 'Open', exact: true }).click()
    await editor(page).waitFor()
    const id = new URL(page.url()).pathname.slice('/d/'.length)
    const has = wanted => until(wanted, async () => {
      const source = await page.evaluate(async id => await (await fetch(`/api/v1/documents/${id}/content?as=text`)).text(), id)
      return source === wanted || source
    })
    const press = async (...keys) => { for (const key of keys) await editor(page).press(key) }
    await has('![a](gone.png)')
    await withClipboard(() => navigator.clipboard.write([new ClipboardItem({
      'text/html': new Blob(['<h2>Tea</h2><p><b>hot</b></p>'], { type: 'text/html' }),
      'text/plain': new Blob(['Tea hot'], { type: 'text/plain' })
    })]))
    await press('Control+a', 'Control+Shift+v', 'Control+v')
    await has('Tea hot\n\n## Tea\n\n**hot**')
    await press('Control+a', 'Control+x')
    const html = await withClipboard(async () => await (await (await navigator.clipboard.read())[0].getType('text/html')).text())
    assert.match(html, /<h2[^>]*>\s*Tea<.*<strong>hot</s)
    await press('Control+v', '!')
    await has('Tea hot\n\n## Tea\n\n**hot**!')
    await page.evaluate(id => fetch(`/api/v1/documents/${id}`, { method: 'DELETE' }), id)
    await page.context().close()
  },

  /** Copies the URL to the clipboard. */
  async copyAddress () {
    await ana.getByRole('button', { name: 'Share' }).click()
    await ana.getByRole('button', { name: 'Copy' }).click()
    await until('the clipboard has the address', async () => await clipboard() === ana.url() || await clipboard())
    await ana.keyboard.press('Escape')
  },

  /** A browser with storage disabled can still create and display a document. */
  async keepNothing () {
    const page = await person('Finn')
    await page.addInitScript(() => {
      for (const name of ['localStorage', 'sessionStorage', 'indexedDB']) {
        Object.defineProperty(window, name, { get () { throw new DOMException('denied', 'SecurityError') } })
      }
    })
    await page.goto('/')
    await page.getByRole('button', { name: 'New document' }).click()
    await editor(page).click()
    await page.keyboard.type('kept by the service')
    await saved(page)
    await page.context().close()
  },

  /** Finds and replaces. */
  async replace ({ words, by }) {
    await editor(ana).click()
    await ana.keyboard.press('Control+f')
    await ana.getByRole('textbox', { name: 'Find' }).fill(words)
    await ana.getByRole('textbox', { name: 'Replace' }).fill(by)
    await ana.getByRole('button', { name: 'Replace all' }).click()
    await ana.keyboard.press('Escape')
    return await text(ana)
  },

  /** Renames a document in the list, then deletes it. The dialog shows its name. */
  async renameAndDelete () {
    const page = await ana.context().newPage()
    await page.goto('/')
    await page.getByText('Plan').waitFor()
    await accessible(page)
    const more = title => page.getByRole('button', { name: `Options for ${title}` })
    await more('Plan').click()
    await page.getByRole('menuitem', { name: 'Rename' }).click()
    await page.getByRole('textbox', { name: 'Title', exact: true }).fill('House')
    await page.getByRole('button', { name: 'Rename' }).click()
    await more('House').click()
    await page.getByRole('menuitem', { name: 'Delete' }).click()
    const dialog = page.getByRole('dialog', { name: 'Delete “House”?' })
    await dialog.getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('heading', { name: 'No documents yet' }).waitFor()
    await ben.getByText(/This document was deleted|“House” is in the trash/).first().waitFor()
    await page.close()
  },

  /** Returns the bytes transferred on the first visit to a document or a spreadsheet. */
  async firstLoad ({ document }) {
    const page = await person('Cleo')
    const network = await page.context().newCDPSession(page)
    let bytes = 0
    network.on('Network.loadingFinished', ({ encodedDataLength }) => { bytes += encodedDataLength })
    await network.send('Network.enable')
    await page.goto(`/d/${document}`)
    await editor(page).or(page.getByRole('grid')).waitFor()
    await saved(page)
    await page.context().close()
    return bytes
  },

  /** Enter opens a search result buried under a thousand newer documents. A hung request is retried. */
  async findOld () {
    const page = await person('Gus')
    await page.goto('/')
    await page.getByText('Show older documents').waitFor()
    await page.locator('[type=search]').fill('nothing')
    await page.getByText('No results for “nothing”.').waitFor()
    await page.locator('[type=search]').fill('RESUME')
    await page.route('**/documents/*/access', () => {}, { times: 1 })
    await page.keyboard.press('Enter')
    await page.getByText('Can’t connect to the server.').waitFor()
    await saved(page)
    await page.context().close()
  },

  /** A user whose browser is set to Spanish. */
  async spanish () {
    const page = await person('Eva', { locale: 'es-MX' })
    await page.goto('/')
    await page.getByRole('button', { name: 'Nuevo documento' }).waitFor()
    await page.context().close()
  },

  faults: () => faults
}

await serve(requests)
