// A fast typist in Chromium who never waits for the service. Driven by a test: see `chromium.mjs`.
//
//   node typing.mjs HOST:PORT
//
// Messages from the service are held back while the user types, so that no step depends on machine speed.

import assert from 'node:assert/strict'
import { cell, goTo, shows } from './cells.mjs'
import { accessible, faults, person, saved, serve, text, until } from './chromium.mjs'

const ana = await person('Ana')
const devtools = await ana.context().newCDPSession(ana)

/** Messages that are being held back, or `null` if messages are delivered immediately. */
let held = null
let connection
await ana.routeWebSocket(/./, socket => {
  connection = socket
  socket.connectToServer().onMessage(message => held === null ? socket.send(message) : held.push(() => socket.send(message)))
})

/** Runs a function while service messages are held back. */
async function unanswered (work) {
  held = []
  await work()
  held.forEach(deliver => deliver())
  held = null
}

/**
 * Runs a function with the page's one-second timers paused. `started()` returns a function that fires the
 * timers started so far.
 */
async function withoutSeconds (work) {
  const clock = await ana.evaluateHandle(() => {
    const [real, timers] = [{ setTimeout, clearTimeout }, new Map()]
    let made = 0
    globalThis.setTimeout = (run, ms) => ms === 1_000 ? (timers.set(--made, run), made) : real.setTimeout.call(null, run, ms)
    globalThis.clearTimeout = id => timers.delete(id) || real.clearTimeout.call(null, id)
    return { real, timers }
  })
  const started = async () => {
    const ids = await clock.evaluate(({ timers }) => [...timers.keys()])
    return () => clock.evaluate(({ timers }, ids) => {
      for (const id of ids) {
        timers.get(id)?.()
        timers.delete(id)
      }
    }, ids)
  }
  await work(started)
  await clock.evaluate(({ real, timers }) => {
    Object.assign(globalThis, real)
    timers.forEach(run => run())
  })
}

/** Types text. Key names enclosed in `<>` are sent as key presses. */
async function keys (script) {
  for (const [at, part] of script.split(/[<>]/).entries()) {
    if (at % 2 === 0) await ana.keyboard.type(part)
    else await ana.keyboard.press(part)
  }
}

/** Simulates an input method that shows several candidates and then commits the last one. */
async function compose (...texts) {
  for (const text of texts) await devtools.send('Input.imeSetComposition', { text, selectionStart: text.length, selectionEnd: text.length })
  await devtools.send('Input.insertText', { text: texts.at(-1) })
}

const ahead = script => unanswered(() => keys(script))
const button = name => ana.getByRole('button', { name, exact: true })
const bar = ana.getByRole('textbox', { name: 'Formula bar' })
const editor = ana.getByRole('textbox', { name: 'Cell', exact: true })
const opening = ana.getByRole('textbox', { name: 'Opening…' })
const holds = (field, text) => until(`the field holds ${text}`, async () => await field.inputValue() === text || await field.inputValue())

const reads = wanted => until(`the text is ${JSON.stringify(wanted)}`, async () => {
  const shown = await text(ana)
  return shown === wanted || shown
})

/** Waits until the cells show these values, and the service has confirmed them. */
async function show (cells) {
  for (const [name, text] of Object.entries(cells)) await shows(ana, name, text)
  await saved(ana)
}

const requests = {
  /** A new document's title and first words are typed before it loads. */
  async beginText () {
    await ana.goto('/')
    await unanswered(async () => {
      await button('New document').first().click()
      await ana.waitForURL('**/d/*')
      await keys('Plan<Enter>one twx<Backspace>o<Enter>')
      await compose('に', '日本')
      await keys('!')
    })
    await reads('one two\n日本!')
    await holds(ana.getByRole('textbox', { name: 'Title', exact: true }), 'Plan')
    await saved(ana)
    await unanswered(async () => {
      await ana.reload()
      await opening.waitFor({ state: 'attached' })
      await keys('<Control+End> more')
    })
    await reads('one two\n日本! more')
    await button('Edit').click()
    await keys('?')
    await reads('one two\n日本! more?')
  },

  /** After a toolbar action, the next word typed has the selected formatting. */
  async formatText () {
    const tool = name => ana.getByRole('toolbar').getByRole('button', { name, exact: true }).click()
    for (const [wanted, ...steps] of [
      ['# word', ['Heading'], 'word'],
      ['## word', ['Heading'], ['Heading'], 'word'],
      ['- word', ['Bulleted list'], 'word'],
      ['1. word', ['Numbered list'], 'word'],
      ['- [ ] word', ['Checklist'], 'word'],
      ['> word', ['Quote'], 'word'],
      ['> word', ['Bulleted list'], ['Quote'], 'word'],
      ['- word', ['Checklist'], ['Bulleted list'], 'word'],
      ['word', ['Bulleted list'], ['Bulleted list'], 'word'],
      ['- a word', 'word<Home>', ['Bulleted list'], 'a '],
      ['**word** on', ['Bold'], 'word', ['Bold'], ' on'],
      ['**Note**:rest', ['Bold'], 'Note:', ['Bold'], 'rest'],
      ['**Note:** rest', ['Bold'], 'Note:', ['Bold'], ' rest'],
      ['a **word** ', 'a', ['Bold'], ' word <Home>'],
      ['a', 'a', ['Bold'], '<Home>'],
      ['***word***', ['Bold'], ['Italic'], 'word'],
      ['**word** ', 'word <Shift+Home>', ['Bold']],
      ['`word`', ['Code'], 'word'],
      ['[word](https://)', ['Link'], 'word'],
      ['- a\nb', 'a<Enter>b<Control+Home><Shift+ArrowDown>', ['Bulleted list']],
      ['```\nword\n```', 'a<Enter>b<Control+a>', ['Code'], 'word']
    ]) {
      await keys('<Control+a><Delete>')
      for (const step of steps) await (Array.isArray(step) ? tool(step[0]) : keys(step))
      await reads(wanted)
    }
    // The end of a line is after its hidden markup.
    for (const ending of ['[link](https://example.com)', '***both***', '`code`']) {
      for (const moveToEnd of [() => ana.locator('.cm-line').first().click(), () => keys('<Control+Home><End>')]) {
        await keys('<Control+a>')
        await ana.keyboard.insertText(`A ${ending}\n`)
        await moveToEnd()
        await keys('<Enter>b')
        await reads(`A ${ending}\nb\n`)
      }
    }
    // Switching panes keeps the place, and Ctrl+Z does nothing in the preview.
    const list = `- first\n${'- item\n'.repeat(80)}- last`
    const isOnScreen = words => until(`${words} is on screen`, () => ana.getByText(words).filter({ visible: true }).evaluate(line => {
      const { top, bottom } = line.getBoundingClientRect()
      return top > 0 && bottom < innerHeight
    }))
    await keys('<Control+a>')
    await ana.keyboard.insertText(list)
    await keys('<Control+End> one')
    for (const pane of ['Preview', 'Edit', 'Preview']) {
      await tool(pane)
      await isOnScreen('last one')
    }
    await keys('<Control+z>')
    assert.equal(await text(ana), `${list} one`)
    await ana.getByRole('article').getByText('first').scrollIntoViewIfNeeded()
    await tool('Edit')
    await isOnScreen('first')
    await saved(ana)
  },

  /** Cells are filled before the spreadsheet loads, and after pressing Enter in its title. */
  async beginSheet () {
    await unanswered(async () => {
      await ana.goto('/d/quick')
      await opening.waitFor({ state: 'attached' })
      await keys('10<Enter>=A1*3<Enter>')
    })
    await show({ A1: '10', A2: '30' })
    await ana.getByRole('textbox', { name: 'Title', exact: true }).click()
    await keys('<Enter>end<Enter>')
    await show({ A3: 'end' })
    await accessible(ana)
  },

  /** The editor and formula bar show a cell's input, never its displayed value. */
  async editContent () {
    await unanswered(async () => {
      await cell(ana, 'A2').dblclick()
      assert.deepEqual([await editor.inputValue(), await bar.inputValue()], ['=A1*3', '=A1*3'])
      await keys('+1<Enter><ArrowUp><F2>+1<Enter><ArrowUp>')
      await bar.click()
      await keys('<End>+1<Enter>')
    })
    await show({ A2: '33' })
    // After these keystrokes, the cell's content must be fetched from the service.
    await ahead('<ArrowUp><Shift+ArrowRight><Control+r><ArrowRight><F2>0<ArrowLeft>0<Enter>')
    await show({ B2: '102' })
    await unanswered(async () => {
      await keys('<ArrowUp><Delete>')
      await bar.click()
      assert.equal(await bar.inputValue(), '')
      await keys('5<Enter>')
    })
    await show({ B2: '5' })
    const long = 'long '.repeat(200)
    await ana.keyboard.insertText(long)
    await keys('<Enter>')
    await saved(ana)
    await ahead('<ArrowUp><F2>!')
    await holds(editor, `${long}!`)
    await keys('<Escape><Delete>')
  },

  /** Keys pressed after a jump, row insertion or sheet switch reach the intended cells. */
  async typeAhead () {
    await ahead('<Control+Home><Control+ArrowDown><ArrowDown>below<Enter>')
    await show({ A1: '10', A3: 'end', A4: 'below' })
    await unanswered(async () => {
      await cell(ana, 'A3').click({ button: 'right' })
      await ana.getByRole('menuitem', { name: 'Insert rows above' }).click()
      await keys('new<Enter>')
    })
    await show({ A3: 'new', A4: 'end' })
    await ahead('<Shift+F11><Control+PageDown>7<Enter><Control+PageUp><Control+g>C1<Enter>=')
    await holds(editor, '=')
    await unanswered(async () => {
      await ana.getByRole('tab', { name: 'Sheet2' }).click()
      await cell(ana, 'A1').click()
      await keys('*2<Enter>next<Enter>')
    })
    await show({ A1: '10', C1: '14', C2: 'next' })
    await ahead('<Control+f>below<Escape>found<Enter>')
    await show({ A5: 'found' })
    await ahead('<Control+g>C2<Enter><Control+c><ArrowDown><Control+v><ArrowDown>last<Enter>')
    await show({ C3: 'next', C4: 'last' })
  },

  /** A notice offers Undo only while Undo would revert the change that it reports. */
  async extendTotal () {
    const undo = ana.locator('.sheet-note').getByRole('button', { name: 'Undo' })
    await keys('<Control+g>F11<Enter>1<Enter>2<Enter><ArrowDown>=SUM(F11:F12)<Enter><ArrowUp><ArrowUp>4<Enter>')
    await undo.click()
    await show({ F13: '4', F14: '3' })
    await keys('<ArrowUp><Delete>5<Enter>')
    await undo.waitFor()
    await keys('<Control+Home>10<Enter>')
    await undo.waitFor({ state: 'detached' })
  },

  /** The toolbar and notes act on the active cell, not the previous one. */
  async useTools () {
    await ahead('<Control+g>D1<Enter>1.5<Enter><ArrowUp><Control+Alt+c>one<Escape>')
    await ana.locator('.note-card', { hasText: 'Ana: one' }).waitFor()
    await keys('<ArrowDown>')
    await unanswered(async () => {
      await keys('<ArrowUp><Control+Alt+c> two<Escape>')
    })
    await ana.locator('.note-card', { hasText: 'Ana: one two' }).waitFor()
    await unanswered(async () => {
      for (const _ of [1, 2]) await ana.getByRole('button', { name: 'Increase decimal places' }).click()
      for (const _ of [1, 2]) await ana.getByRole('button', { name: 'Wrap text' }).click()
      await keys('<ArrowDown>done<Enter>')
    })
    await show({ D1: '1.500', D2: 'done' })
    assert.doesNotMatch(await cell(ana, 'D1').getAttribute('class'), /is-wrap/)
  },

  /** Input methods, dead keys and phone keyboards type into a selected cell. Shortcuts do not. */
  async composeInCells () {
    await keys('<Control+g>E1<Enter>')
    await compose('に', '日本')
    await keys('<Enter>')
    await compose('´', 'é')
    await keys('t<Enter>')
    await ana.keyboard.insertText('phone')
    await keys('<Enter><Control+Home>')
    await compose('한')
    await compose('글')
    await keys('<Enter>')
    await show({ E1: '日本', E2: 'ét', E3: 'phone', A1: '한글' })
    await keys('<Control+z><Control+g>E1<Enter><Shift+Space>')
    await ana.getByRole('gridcell', { selected: true }).and(cell(ana, 'C1')).waitFor()
    await keys('<ArrowDown><Control+Space>')
    await ana.getByRole('gridcell', { selected: true }).and(cell(ana, 'A9')).waitFor()
    await keys('<Alt+x><Control+Backspace><Control+Shift+Space><ArrowDown>')
    await show({ A1: '10', A2: '33', E1: '日本' })
  },

  /** A rejection message only stays in the banner if the rejected command had been pending for a second. */
  async refuse () {
    const banner = ana.locator('.missing li', { hasText: 'G2: =1)' })
    await goTo(ana, 'G1')
    await withoutSeconds(async started => {
      await unanswered(async () => {
        await keys('1<Enter>')
        await shows(ana, 'G1', '1')
        const endFirstSecond = await started()
        await keys('=1)<Enter>')
        await editor.waitFor({ state: 'hidden' })
        await endFirstSecond()
      })
      await holds(editor, '=1)')
      assert.equal(await banner.count(), 0, 'the banner tells of a command that has not waited')
      await unanswered(async () => {
        await keys('<Enter>')
        await editor.waitFor({ state: 'hidden' })
        await (await started())()
      })
      await banner.waitFor()
      await holds(editor, '=1)')
    })
    await keys('<Escape>')
  },

  /** Input that cannot be entered is displayed in a message. */
  async getBack () {
    await ahead('<Control+g>F1<Enter>=1)<Enter>5<Enter>')
    await ana.getByText('F1: Invalid formula. You typed: =1)').waitFor()
    await show({ F1: '', F2: '5' })
    await unanswered(async () => {
      await keys('<Control+Home><Control+ArrowDown>where')
      await ana.getByText('Waiting for the server').waitFor()
      await connection.close()
      await ana.getByText('You typed: where').waitFor()
      held.length = 0
    })
    await show({ A1: '10' })
  },

  faults: () => faults
}

await serve(requests)
