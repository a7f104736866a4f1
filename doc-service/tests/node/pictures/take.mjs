// Takes the screenshots in docs/pictures: all of them, or the named ones. `cargo xtask pictures` runs this.
//
//   node take.mjs [NAME]…

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, parse } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { browser, capture, moveToCell, moveToLine, newPage, openDesktop, openWeb, press, showComments, showHistory } from './apps.mjs'
import { recordFailover } from './failover.mjs'
import { printed, ROOT, run, start, startCluster, until } from './servers.mjs'
import { API_PRESENCE_MS, startTeam } from './team.mjs'

const WIDE = [1100, 800]

const { ana, ben, mei } = await startTeam()

const chartShown = page => page.getByRole('img', { name: 'Chart of budget' }).first().evaluate(image => image.decode())

const cursorShown = (page, user) => page.locator('.of-other.caret, .grid-other', { hasText: user.name }).first().waitFor({ state: 'attached' })

/** Lays out screenshots in a row, each under its label. */
async function sideBySide (images) {
  const page = await newPage(WIDE)
  const figures = Object.entries(images).map(([label, image]) =>
    `<div>${label}<img srcset="data:image/png;base64,${image.toString('base64')} 2x"></div>`)
  await page.setContent(`<style>
    main { display: flex; gap: 24px; width: max-content; padding: 16px 28px 28px; background: #27405c }
    div { color: white; font: 600 18px/24px Inter; text-align: center }
    img { display: block; margin-top: 14px; border-radius: 12px }
  </style><main>${figures.join('')}</main>`)
  return await page.getByRole('main').screenshot()
}

const PICTURES = {
  async 'list.png' () {
    return await capture(await openWeb(ana, null, [1100, 600]))
  },

  async 'history.png' () {
    const page = await openWeb(ana, 'plan', WIDE)
    await showHistory(page)
    return await capture(page)
  },

  async 'share.png' () {
    const page = await openWeb(ana, 'plan', WIDE)
    await moveToLine(page, 'Invite the press')
    await page.setViewportSize({ width: 1100, height: 900 })
    await press(page, 'Share')
    await page.getByRole('dialog').getByText(ben.name).filter({ visible: true }).first().waitFor()
    return await capture(page)
  },

  async 'text.png' () {
    const [page, other] = await Promise.all([ana, ben].map(user => openWeb(user, 'notes', [1100, 930])))
    await moveToLine(other, 'Start RustiDocs')
    await moveToLine(page, 'Select some text')
    await page.getByText('$45,000').first().waitFor()
    await cursorShown(page, ben)
    return await capture(page)
  },

  async 'sheet.png' () {
    const [page, other] = await Promise.all([ben, ana].map(user => openWeb(user, 'budget', [1000, 740])))
    await moveToCell(other, 'E5')
    await moveToCell(page, 'C7')
    await cursorShown(page, ana)
    return await capture(page)
  },

  async 'pivot.png' () {
    const regions = ['North', 'South', 'East', 'West']
    const orders = Array.from({ length: 120 }, (_, order) =>
      `2026-${String(order % 12 + 1).padStart(2, '0')}-15,${regions[Math.floor(order / 12) % 4]},${200 + order * 7919 % 900}`)
    const content = ['Date,Region,Revenue', ...orders].join('\n')
    const { id } = await ana.api('POST /documents', { kind: 'sheet', title: 'Sales', content })
    const run = command => ana.api(`POST /documents/${id}/commands`, { commands: [command] })
    await run({ do: 'format', range: 'C2:C121', style: { number_format: '$#,##0' } })
    await run({
      do: 'insert_pivot_table',
      range: 'A1',
      rows: [{ column: 'Date', by: 'quarter' }],
      columns: [{ column: 'Region' }],
      values: [{ column: 'Revenue' }]
    })
    const { results: [{ chart }] } = await run({ do: 'insert_chart', range: 'Sheet2!A1', title: 'Revenue by quarter' })
    await run({ do: 'change_chart', sheet: 'Sheet2', chart, cell: 'A9' })
    await run({ do: 'rename_sheet', sheet: 'Sheet2', name: 'Summary' })
    await run({ do: 'move_sheet', sheet: 'Summary', position: 0 })
    await run({ do: 'rename_sheet', sheet: 'Sheet1', name: 'Orders' })
    await sleep(API_PRESENCE_MS)

    const page = await openWeb(ana, id, [1230, 840])
    await moveToCell(page, 'B3')
    await page.getByRole('button', { name: /pivot table/i }).filter({ visible: true }).first().click()
    await page.getByText('Filters').filter({ visible: true }).first().waitFor()
    return await capture(page)
  },

  async 'phone.png' () {
    const page = await openWeb(mei, 'plan', [390, 780], { hasTouch: true, isMobile: true })
    await moveToLine(page, 'Invite the press')
    await chartShown(page)
    return await capture(page)
  },

  async 'together.png' () {
    const desktop = await openDesktop(ana, 'plan', [720, 780])
    desktop.xdotool('key', 'F9')
    const [page, other] = await Promise.all([ben, mei].map(user => openWeb(user, 'plan', [960, 780])))
    await chartShown(page)
    await showComments(page)
    await capture(desktop)
    // Each cursor is at the end of a line with nothing above it, so that its name tag covers no text.
    desktop.xdotool('key', 'ctrl+Home', 'Down', 'Down', 'Down', 'Down', 'End')
    await cursorShown(page, ana)
    await Promise.all([moveToLine(page, 'Record the'), moveToLine(other, 'Video is')])
    const images = { 'Desktop app': await capture(desktop), 'Web app': await capture(page) }
    desktop.close()
    return await sideBySide(images)
  },

  async 'comments.png' () {
    const suggestion = { do: 'add', find: 'beta customers', suggestion: 'early adopters', text: 'To match the website.' }
    const { thread } = await ben.api('POST /documents/plan/comments', suggestion)
    const page = await openWeb(ana, 'plan', WIDE)
    await chartShown(page)
    await showComments(page)
    await moveToLine(page, 'Invite the press')
    const image = await capture(page)
    await ana.api('POST /documents/plan/comments', { do: 'reject', thread: thread.id })
    return image
  },

  async 'offline.png' () {
    const page = await openWeb(ana, 'plan', [1100, 850])
    await chartShown(page)
    await page.context().setOffline(true)
    await moveToLine(page, 'Invite the press')
    await page.keyboard.type('\nWrite the keynote on the train')
    await page.getByText(/offline/i).filter({ visible: true }).first().waitFor()
    return await capture(page)
  },

  'failover.gif': recordFailover,

  async 'flight-board.png' () {
    const { nodes, url } = await startCluster()
    const python = (...args) =>
      start('/usr/bin/python3', ['-B', ...args, ...nodes.map(node => node.address)], { cwd: join(ROOT, 'examples/flight-board') })
    // Stop the simulated clock around noon, when many flights are in the air.
    const simulator = python('simulator.py', '--speed', 40)
    await printed(simulator, /RD117 Boarding/)
    simulator.kill()
    const map = await newPage([720, 780])
    await map.goto(await printed(python('board.py', url), /(?<=Map: ).*/))
    await until('the spreadsheet exists', async () => (await fetch(`${url}/api/v1/documents/flights`)).ok)
    const sheet = await openWeb({ name: 'Ana', url }, 'flights', [830, 780])
    await sheet.getByText('Boarding').first().waitFor()
    await sheet.locator('.grid-other').waitFor({ state: 'detached' })
    return await sideBySide({ Spreadsheet: await capture(sheet), Map: await capture(map) })
  }
}

const fileNamed = name => Object.keys(PICTURES).find(file => parse(file).name === name) ?? assert.fail(`unknown picture: ${name}`)
const names = process.argv.slice(2)
for (const file of names.length > 0 ? names.map(fileNamed) : Object.keys(PICTURES)) {
  try {
    const input = await PICTURES[file]()
    const image = file.endsWith('.png') ? run('pngquant', ['--nofs', '--strip', '-'], { input }) : input
    writeFileSync(join(ROOT, 'docs/pictures', file), image)
    console.log(`${file}: ${Math.round(image.length / 1024)} KiB`)
  } catch (error) {
    const path = join(tmpdir(), `rustidocs-failed-${parse(file).name}.png`)
    await browser.contexts()[0]?.pages()[0].screenshot({ path })
    console.error(`${file} failed; see ${path}\n`, error)
    process.exitCode = 1
  }
  for (const context of browser.contexts()) await context.close()
}
await browser.close()
process.exit()
