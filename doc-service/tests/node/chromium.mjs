// Chromium test harness that opens a page for each user and handles requests from the test. The test writes
// one JSON request per line to stdin, and reads one JSON reply per line.
//
// Users connect as they would in a real deployment: by host name, over plain HTTP, and with network latency.

import assert from 'node:assert/strict'
import { existsSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import readline from 'node:readline'
import axe from 'axe-core'
import { chromium } from 'playwright-core'
import { Line, NAME } from './line.mjs'

/** The network proxy shared by all pages. */
export const line = await Line.to(process.argv[2])

/** The binary name varies by distribution. The headless shell draws no browser UI, so it is faster. */
const program = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
  .flatMap(name => (process.env.PATH ?? '').split(delimiter).map(folder => join(folder, name)))
  .find(path => existsSync(path))
assert(program, 'chromium is installed (apt-get install chromium, or cargo xtask setup)')

export const browser = await chromium.launch({
  executablePath: program,
  args: [
    '--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update', '--disable-sync',
    '--no-proxy-server', `--host-resolver-rules=MAP ${NAME} 127.0.0.1:${line.port}`
  ]
})

/** Problems detected on any page: third-party requests, policy violations, and errors. */
export const faults = []

/** Opens a page for a user with this name. */
export async function person (name, options = {}) {
  const context = await browser.newContext({ locale: 'en-GB', baseURL: `http://${NAME}:8080`, ...options })
  context.setDefaultTimeout(15_000)
  await context.addInitScript(name => {
    if (location.protocol === 'about:' || window !== top) return
    if (isSecureContext) throw new Error('the page is tested in a secure context')
    if (localStorage.getItem('rustidocs.name') === null) localStorage.setItem('rustidocs.name', name)
    document.addEventListener('securitypolicyviolation', ({ violatedDirective, blockedURI }) =>
      console.error(`policy: ${violatedDirective} ${blockedURI}`))
    // Disable the fading name tags and the blinking caret. These animations keep the compositor busy, and axe
    // would check an arbitrary frame.
    const still = new CSSStyleSheet()
    still.replaceSync('.of-other .name, .grid-other > span, .cm-cursorLayer { animation: none !important; opacity: 1 !important }')
    document.adoptedStyleSheets.push(still)
  }, name)
  context.on('request', request => {
    if (new URL(request.url()).hostname !== NAME && !/^(blob|data):/.test(request.url())) faults.push(`a request to ${request.url()}`)
  })
  context.on('console', message => {
    if (/polic/i.test(message.text())) faults.push(message.text())
  })
  context.on('weberror', error => faults.push(String(error.error())))
  return await context.newPage()
}

let otherProgram

/**
 * Simulates another desktop application by running a function in a page that has access to
 * `navigator.clipboard`.
 */
export async function withClipboard (work, argument) {
  if (otherProgram === undefined) {
    otherProgram = await browser.newPage({ permissions: ['clipboard-read', 'clipboard-write'] })
    await otherProgram.route('**', route => route.fulfill({ contentType: 'text/html', body: '' }))
    await otherProgram.goto('http://localhost/')
  }
  return await otherProgram.evaluate(work, argument)
}

/** Returns the text on the clipboard. */
export const clipboard = () => withClipboard(() => navigator.clipboard.readText())

/** Fails if the page has a serious accessibility violation. */
export async function accessible (page) {
  if (await page.evaluate(() => globalThis.axe === undefined)) await page.evaluate(axe.source)
  const barriers = await page.evaluate(async () => {
    // Without `resultTypes`, axe also builds a selector for every element that passes.
    const { violations } = await globalThis.axe.run({ resultTypes: ['violations'] })
    const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical')
    return serious.flatMap(({ id, nodes }) => nodes.map(({ html, any }) => `${id}: ${html} ${any[0]?.message ?? ''}`))
  })
  assert.deepEqual(barriers, [], page.url())
}

/**
 * Returns the open document's source text. The editor hides markup, so this accesses the editor state the
 * same way `EditorView.findFromDOM` does.
 */
export const text = page => page.locator('.cm-content').evaluateAll(all => all[0]?.cmTile.root.view.state.doc.toString() ?? '')

/** The save status label. */
export const status = page => page.locator('.saving-label')

/** Waits until a condition holds. */
export async function until (what, isSo) {
  const end = Date.now() + 15_000
  let last
  for (let pause = 20; Date.now() < end; pause = Math.min(2 * pause, 100)) {
    last = await isSo()
    if (last === true) return
    await new Promise(resolve => setTimeout(resolve, pause))
  }
  assert.fail(`${what}: ${JSON.stringify(last)}`)
}

/** Waits until everything is saved. */
export const saved = page => until('everything is saved', async () =>
  (await status(page).textContent()) === 'All changes saved' || await status(page).textContent())

/** Saves a page in light and dark mode if `RUSTIDOCS_SCREENSHOTS` names a directory. */
export async function screenshots (page, name) {
  const folder = process.env.RUSTIDOCS_SCREENSHOTS
  if (folder === undefined) return
  for (const colorScheme of ['dark', 'light']) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: join(folder, `${name}-${colorScheme}.png`) })
  }
}

/** Takes a screenshot of each open page, and returns their directory. */
async function pictures () {
  const folder = mkdtempSync(join(tmpdir(), 'rustidocs-pages-'))
  const pages = browser.contexts().flatMap(context => context.pages())
  await Promise.all(pages.map((page, at) => page.screenshot({ path: join(folder, `${at}.png`) }).catch(() => {})))
  return folder
}

/** Handles requests from the test until the test ends. */
export async function serve (requests) {
  for await (const text of readline.createInterface({ input: process.stdin })) {
    const request = JSON.parse(text)
    let answer
    try {
      answer = { ok: await requests[request.op](request) ?? null }
    } catch (error) {
      answer = { error: `${error.stack ?? error}; faults: ${faults.join('; ')}; pictures: ${await pictures()}` }
    }
    process.stdout.write(JSON.stringify(answer) + '\n')
  }
  await browser.close()
  process.exit(0)
}
