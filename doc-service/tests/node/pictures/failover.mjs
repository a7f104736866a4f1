// Records two users typing, in real time, while the primary that stores their document is killed.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { moveToLine, openWeb } from './apps.mjs'
import { client, run, startCluster, temporaryDirectory, TIMEOUT_MS } from './servers.mjs'

const LINES = [
  ['Done:', ' the website is live, and the beta invites are out.'],
  ['Next:', ' record the video, then send the press release.']
]
const FRAME_MS = 140
const KEYSTROKE_MS = 180
const KILL_AT_MS = 2_500
const LAST_FRAME_MS = 3_000

/** Returns the animation as a GIF. */
export async function recordFailover () {
  const { nodes, url } = await startCluster()
  const api = client(url)
  await api('POST /documents', { kind: 'text', id: 'standup', title: 'Standup' })
  const pages = await Promise.all(['Ana', 'Ben'].map(name => openWeb({ name, url }, 'standup', [540, 360], { deviceScaleFactor: 1 })))
  await pages[0].locator('.cm-content').click()
  await pages[0].keyboard.insertText(`## Monday\n\n${LINES.map(([label]) => label).join('\n\n')}`)
  for (const [index, page] of pages.entries()) await moveToLine(page, LINES[index][0])
  const primary = nodes.find(node => !node.call('EXISTS', 'doc:{standup}').includes('MOVED'))
  const replica = nodes.find(node => node.call('INFO').includes(`master_port:${primary.address.split(':')[1]}`))

  const frames = []
  const started = Date.now()
  const elapsed = () => Date.now() - started
  let typed = 0
  const recordUntil = async (caption, color, isDone) => {
    do {
      const time = elapsed()
      assert(time < TIMEOUT_MS, `timed out at “${caption}”`)
      const due = Math.floor(time / KEYSTROKE_MS)
      const images = await Promise.all(pages.map(async (page, index) => {
        await page.keyboard.insertText(LINES[index][1].slice(typed, due))
        return await page.screenshot({ caret: 'initial' })
      }))
      typed = due
      frames.push({ time, caption, color, images })
      await sleep(Math.max(0, time + FRAME_MS - elapsed()))
    } while (!await isDone())
  }
  const isComplete = text => LINES.every(line => text.includes(line.join('')))
  const isSynced = async page =>
    isComplete(await page.locator('.cm-content').textContent()) && await page.getByText('All changes saved').count() > 0

  await recordUntil('Ana and Ben edit a document on a six-node cluster', '#12304a', () => elapsed() > KILL_AT_MS)
  process.kill(primary.pid, 'SIGKILL')
  await recordUntil(`kill -9 ${primary.pid}: the node that stores it is gone. They keep typing`, '#a51d2d', () => replica.call('ROLE').startsWith('master'))
  await recordUntil('A replica takes over', '#12304a', async () => await isSynced(pages[0]) && await isSynced(pages[1]))
  assert(isComplete(await api('GET /documents/standup/content?as=text')))
  await recordUntil('Every keystroke is saved', '#1b6b3f', () => true)
  return encode(frames)
}

function encode (frames) {
  const directory = temporaryDirectory()
  const font = run('fc-match', ['--format', '%{file}', 'Inter:semibold'])
  const inputs = frames.flatMap(({ time, caption, color, images }, index) => {
    images.forEach((image, side) => writeFileSync(join(directory, `${side}.png`), image))
    run('convert', [
      '0.png', '1.png', '-bordercolor', color, '-border', 4, '+append', '-border', 4, '-background', color, '-splice', '0x48',
      '+repage', '-font', font, '-pointsize', 22, '-fill', 'white', '-gravity', 'north', '-annotate', '+0+14', caption,
      '+dither', `${index}.gif`
    ], { cwd: directory })
    const duration = index + 1 < frames.length ? frames[index + 1].time - time : LAST_FRAME_MS
    return ['--delay', Math.round(duration / 10), `${index}.gif`]
  })
  return run('gifsicle', ['--optimize=3', '--colors=128', '--loopcount', ...inputs], { cwd: directory })
}
