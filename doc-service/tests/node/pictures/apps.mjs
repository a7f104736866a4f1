// Opens the web app in Chromium, and the desktop app on a virtual display.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { chromium } from 'playwright-core'
import { binary, printed, run, start, temporaryDirectory, TIMEOUT_MS, until } from './servers.mjs'

process.env.FONTCONFIG_FILE = fileURLToPath(new URL('fonts.conf', import.meta.url))

export const browser = await chromium.launch({
  executablePath: '/usr/bin/chromium-headless-shell',
  args: ['--disable-gpu', '--no-proxy-server', '--font-render-hinting=none']
})

export async function newPage ([width, height], options) {
  const page = await browser.newPage({ viewport: { width, height }, deviceScaleFactor: 2, locale: 'en-US', ...options })
  page.setDefaultTimeout(TIMEOUT_MS)
  return page
}

const saved = page => page.getByText('All changes saved').first().waitFor({ state: 'attached' })

/** Opens a document in the web app, or the document list if `id` is null. */
export async function openWeb ({ name, url, token }, id, size, options) {
  const page = await newPage(size, options)
  await page.addInitScript(name => {
    localStorage.setItem('rustidocs.name', name)
    // Name tags would fade, and the cursor would blink.
    const still = new CSSStyleSheet()
    still.replaceSync('.of-other .name, .grid-other > span, .cm-cursorLayer { animation: none !important; opacity: 1 !important }')
    document.adoptedStyleSheets.push(still)
  }, name)
  if (token) {
    await page.goto(`${url}/#${token}`)
    await page.getByText('Spring launch plan').first().waitFor()
  }
  if (id) {
    await page.goto(`${url}/d/${id}`)
    await saved(page)
  }
  return page
}

/** Takes screenshots of the web or desktop app until two consecutive ones are identical. */
export function capture (app) {
  let previous
  return until('the screen stops changing', async () => {
    await sleep(300)
    const image = await app.screenshot()
    if (previous?.equals(image)) return image
    previous = image
  })
}

const GTK_SETTINGS = `[Settings]
gtk-font-name=Inter 10.5
gtk-decoration-layout=:close
gtk-cursor-blink=false
gtk-enable-animations=false
`

/** Without a compositor, GTK draws thick frames in place of shadows. */
const GTK_STYLE = 'window.solid-csd { padding: 0; box-shadow: none; } popover > contents { box-shadow: none; }'

/** Opens a document in the desktop app. */
export async function openDesktop ({ name, url, token }, id, size, { scale = 2, environment } = {}) {
  const pixels = size.map(side => side * scale)
  const display = start('Xvfb', ['-displayfd', 1, '-noreset', '-dpi', 96, '-screen', 0, `${pixels.join('x')}x24`])
  const home = temporaryDirectory()
  const config = join(home, '.config/gtk-4.0')
  mkdirSync(config, { recursive: true })
  writeFileSync(join(config, 'settings.ini'), GTK_SETTINGS)
  writeFileSync(join(config, 'gtk.css'), GTK_STYLE)
  const env = {
    PATH: process.env.PATH,
    FONTCONFIG_FILE: process.env.FONTCONFIG_FILE,
    HOME: home,
    DISPLAY: `:${await printed(display, /\d+/)}`,
    DBUS_SESSION_BUS_ADDRESS: 'disabled:',
    LANG: 'C.UTF-8',
    GDK_SCALE: scale,
    GSK_RENDERER: 'cairo',
    GTK_A11Y: 'none',
    ...environment
  }
  const app = start(binary('rustidocs'), ['--server', url.replace('http', 'ws'), '--token', token, '--name', name, id], { env })
  const xdotool = (...args) => String(run('xdotool', args, { env })).trim()
  const window = await until('the document is open', () => xdotool('search', '--onlyvisible', '--name', '. RustiDocs'))
  xdotool('windowmove', window, 0, 0, 'windowsize', window, ...pixels, 'windowfocus', window, 'mousemove', ...pixels)
  return {
    xdotool,
    screenshot: () => run('import', ['-silent', '-window', 'root', '-strip', '-quality', 10, 'png:-'], { env }),
    close () {
      app.kill()
      display.kill()
    }
  }
}

/** Moves the cursor to the end of the line that contains this text. */
export async function moveToLine (page, hasText) {
  await page.locator('.cm-line', { hasText }).click()
  await page.keyboard.press('End')
  await page.mouse.move(0, 0)
}

export async function moveToCell (page, cell) {
  await page.getByRole('gridcell').first().click()
  await page.keyboard.press('Control+g')
  await page.keyboard.type(`${cell}\n`)
}

export const press = (page, name) => page.getByRole('button', { name, exact: true }).click()

export async function showComments (page) {
  await page.locator('.commented').first().waitFor()
  const comment = page.getByText('Can we cover this')
  if (!await comment.isVisible()) await press(page, 'Comments')
  await comment.waitFor()
}

export async function showHistory (page) {
  await press(page, 'Document options')
  await page.getByRole('menuitem', { name: 'Version history' }).click()
  await page.getByRole('insertion').first().waitFor()
}
