// Edits rich text through the HTTP API while two users have it open in a real editor in Chromium. The users
// are connected to different services.

import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { build } from 'esbuild'
import { chromium } from 'playwright-core'

const [editor, token, ...urls] = process.argv.slice(2)
const WAIT_MS_MAX = 15_000
const LINK = '[shop](https://example.com/)'
const MENU = '# Menu\n\nTea costs **3 euros** today.'
const MENU_SHOWN = ['h1: Menu', 'p: Tea costs <b>3 euros</b> today.']

const scenarios = {
  async 'replaces the document with Markdown, HTML and JSON' () {
    await start(MENU)
    const table = '| x | y |\n|---|---|\n| 1 | 2 |'
    const blocks = ['## All', `*Our* ${LINK}`, '- tea', '1. pay', '> said', '```\na < b\n```', table]
    await put('text/markdown', blocks.join('\n\n'))
    const all = ['h2: All', `p: <i>Our</i> ${LINK}`, 'bullet: tea', 'number: pay', 'quote: said']
    all.push('code: a < b', 'cell: x', 'cell: y', 'cell: 1', 'cell: 2')
    await expect(...all)
    const exported = await request('GET', `/${id}/content?as=json`)
    await put('text/html', '<h1>Café 🍵</h1><ul><li>Tea &amp; <b>cake</b></ul>')
    await expect('h1: Café 🍵', 'bullet: Tea & <b>cake</b>')
    const content = [{ type: 'text', text: 'Jam', marks: [{ type: 'italic' }] }]
    await put('application/json', JSON.stringify({ type: 'doc', content: [{ type: 'paragraph', content }] }))
    await expect('p: <i>Jam</i>')
    await put('application/json', exported)
    await expect(...all)
  },
  async 'edits what a user has typed' () {
    await create({})
    await open()
    await ana.locator('[contenteditable=true] p').first().click()
    await ana.keyboard.type('Tea 🍵 is ')
    await ana.keyboard.press('Control+b')
    await ana.keyboard.type('very hot')
    await expect('p: Tea 🍵 is <b>very hot</b>')
    await edit({ do: 'replace', find: 'very', with: 'not' }, { do: 'insert', before: 'Tea', text: 'My ' })
    await edit({ do: 'append', text: 'Enjoy' })
    await expect('p: My Tea 🍵 is <b>not hot</b>', 'p: Enjoy')
  },
  async 'keeps formatting while a user types in the same paragraph' () {
    await start(MENU)
    await type(ana, 'today', ',')
    for (const [at, word] of [' and', ' all', ' next', ' week'].entries()) {
      const command = { do: 'replace', find: `costs ${3 + at}`, with: `costs ${4 + at}` }
      await Promise.all([edit(command), ana.keyboard.type(word, { delay: 20 })])
    }
    await expect('h1: Menu', 'p: Tea costs <b>7 euros</b> today, and all next week.')
  },
  async 'merges with offline typing in the same paragraph' () {
    await start(MENU)
    await peer(ben, 'setOnline', false)
    await type(ben, 'today', ' only')
    await edit({ do: 'replace', find: 'costs 3', with: 'is 4' })
    await peer(ben, 'setOnline', true)
    await expect('h1: Menu', 'p: Tea is <b>4 euros</b> today only.')
  },
  async 'replaces and deletes blocks' () {
    await start(`${MENU}\n\nOld\n\n- one\n- two`)
    await edit({ do: 'replace_block', find: 'Menu', markdown: 'Our *prices*' })
    await edit({ do: 'replace_block', find: 'euros', html: '<h2>Tea</h2><p>Free</p>' })
    await edit({ do: 'replace_block', find: 'Old', markdown: '' })
    await edit({ do: 'replace_block', find: 'one', markdown: 'first' })
    await expect('h1: Our <i>prices</i>', 'h2: Tea', 'p: Free', 'bullet: first', 'bullet: two')
  },
  async 'adds blocks after a block and inside a list' () {
    await start('# Menu\n\n- one\n- three')
    await edit({ do: 'append_rich', after: 'Menu', html: '<i>Fresh</i>' })
    await edit({ do: 'append_rich', after: 'one', markdown: '- two' }, { do: 'append_rich', markdown: 'End' })
    await expect('h1: Menu', 'p: <i>Fresh</i>', 'bullet: one', 'bullet: two', 'bullet: three', 'p: End')
  },
  async 'applies a suggestion after a user has typed before it' () {
    const comment = async command => (await post(`/${id}/comments`, command)).thread
    await start(MENU)
    await comment({ do: 'add', find: 'today', text: 'Why?' })
    const thread = await comment({ do: 'add', find: 'euros', text: 'In London', suggestion: 'pounds' })
    await type(ben, 'Tea', ' still')
    await expect('h1: Menu', 'p: Tea still costs <b>3 euros</b> today.')
    await comment({ do: 'accept', thread: thread.id })
    await expect('h1: Menu', 'p: Tea still costs <b>3 pounds</b> today.')
    const { at, length } = JSON.parse(await request('GET', `/${id}/comments`)).data[0].place
    assert.equal((await request('GET', `/${id}/content?as=text`)).slice(at, at + length), 'today')
  }
}

// Lexical merges adjacent plain text in every open editor, which can duplicate it.
for (const word of ['**shop**', LINK]) {
  scenarios[`deletes ${word} between plain text`] = async () => {
    await start(`Visit (${word}) right now.`)
    await edit({ do: 'delete', find: 'shop' })
    await expect('p: Visit () right now.')
    await Promise.all([type(ana, 'Visit', ' us'), type(ben, 'now', ' please')])
    await expect('p: Visit us () right now please.')
  }
  scenarios[`deletes ${word} while a user is offline and types after it`] = async () => {
    await start(`Visit (${word}) right now.`)
    await peer(ben, 'setOnline', false)
    await type(ben, 'now', ' please')
    await edit({ do: 'delete', find: 'shop' })
    await peer(ben, 'setOnline', true)
    await expect('p: Visit () right now please.')
  }
}

for (const root of [undefined, 'body']) {
  const [empty, opened] = [() => create({}), () => open(root)]
  const write = () => put('text/markdown', MENU, `?editor=${editor}${root ? `&root=${root}` : ''}`)
  const append = () => edit({ do: 'append_rich', markdown: MENU, editor, root })
  for (const [name, steps] of Object.entries({
    'on creation': [() => create({ content: MENU, editor, root }), opened],
    'with PUT before it is opened': [empty, write, opened],
    'with PUT after it is opened': [empty, opened, write],
    'with append_rich before it is opened': [empty, append, opened],
    'with append_rich after it is opened': [empty, opened, append]
  })) {
    scenarios[`seeds the ${root ?? 'default'} root ${name}`] = async () => {
      for (const step of steps) await step()
      await expect(...MENU_SHOWN)
      await type(ben, 'Menu', 's')
      await expect('h1: Menus', MENU_SHOWN[1])
    }
  }
}

/** The current scenario's document id and root, the blocks it should have, and the errors on both pages. */
let id, openRoot, expected
const errors = []

async function request (method, path, body, type = 'application/json') {
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': type }
  const response = await fetch(`${urls[0]}/api/v1/documents${path}`, { method, headers, body })
  const text = await response.text()
  assert(response.ok, `${method} ${path} ${body}: ${text}`)
  return text
}

const post = async (path, body) => JSON.parse(await request('POST', path, JSON.stringify(body)))
const put = (type, body, query = '') => request('PUT', `/${id}/content${query}`, body, type)
const edit = (...commands) => post(`/${id}/commands`, { commands })
const create = async fields => { id = (await post('', { kind: 'text', ...fields })).id }
const start = content => create({ content, editor }).then(() => open())
const peer = (page, ...call) => page.evaluate(([method, value]) => window.peer[method](value), call)

async function open (root) {
  openRoot = root
  await peer(ana, 'open', { editor, id, token, root, isFirst: true })
  await peer(ben, 'open', { editor, id, token, root, isFirst: false })
}

async function type (page, after, text) {
  await page.locator('[contenteditable=true]', { hasText: after }).focus()
  await peer(page, 'placeCaretAfter', after)
  await page.keyboard.type(text)
}

/** Waits until both editors and the service have exactly these blocks. */
async function expect (...blocks) {
  expected = blocks
  const [wanted, deadline] = [{ ana: blocks, ben: blocks, service: blocks }, Date.now() + WAIT_MS_MAX]
  while (true) {
    const service = await peer(ana, 'parse', await request('GET', `/${id}/content?as=html`))
    const actual = { ana: await peer(ana, 'shown'), ben: await peer(ben, 'shown'), service }
    if (isDeepStrictEqual(actual, wanted) || Date.now() > deadline) return assert.deepEqual(actual, wanted)
    await setTimeout(50)
  }
}

async function newUser (url) {
  const page = await browser.newPage({ bypassCSP: true })
  page.on('pageerror', error => errors.push(error.stack))
  page.on('console', message => message.type() === 'error' && errors.push(message.text()))
  // Any page will do that has the service's origin.
  await page.goto(`${url}/help`)
  await page.addScriptTag({ content: bundle.outputFiles[0].text, type: 'module' })
  await page.waitForFunction(() => window.peer)
  return page
}

const executablePath = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
  .flatMap(name => process.env.PATH.split(delimiter).map(directory => join(directory, name)))
  .find(existsSync)
assert(executablePath, 'Chromium is not installed: run cargo xtask setup')
// Lexical's development build checks more invariants.
const options = { bundle: true, write: false, format: 'esm', jsx: 'automatic', conditions: ['development'] }
const bundle = await build({ entryPoints: ['page.jsx'], ...options })
const browser = await chromium.launch({ executablePath, args: ['--disable-gpu', '--no-proxy-server'] })
const [ana, ben] = await Promise.all(urls.map(newUser))

for (const [name, scenario] of Object.entries(scenarios)) {
  try {
    await scenario()
    // Loading a document takes a different path through an editor than applying changes.
    await open(openRoot)
    await expect(...expected)
    // Editors add an empty paragraph of their own, but only at the end.
    assert.doesNotMatch(await request('GET', `/${id}/content?as=html`), /<p><\/p>./)
  } catch (error) {
    errors.push(error.message)
  }
  if (errors.length > 0) {
    console.error(`${name}:\n${errors.splice(0).join('\n')}\n`)
    process.exitCode = 1
  }
}
await browser.close()
