// Two users share a spreadsheet in Chromium. Driven by a test: see `chromium.mjs`.
//
//   node sheets.mjs HOST:PORT

import assert from 'node:assert/strict'
import { cell, goTo, shows } from './cells.mjs'
import { accessible, clipboard, faults, person, saved, screenshots, serve, status, until, withClipboard } from './chromium.mjs'

const ADDRESS = '/d/budget'

const ana = await person('Ana')
const ben = await person('Ben')

const bothShow = (name, text) => Promise.all([ana, ben].map(page => shows(page, name, text)))

const bar = page => page.getByRole('textbox', { name: 'Formula bar' })

const requests = {
  /** Both users type concurrently, using only the keyboard, and formulas are recalculated. */
  async typeTogether () {
    for (const page of [ana, ben]) {
      await page.goto(ADDRESS)
      await page.getByRole('grid', { name: 'Budget' }).waitFor()
      // No click is needed before typing.
      await cell(page, 'A1').and(page.locator(':focus')).waitFor()
    }
    await goTo(ben, 'B1')
    await Promise.all([ana.keyboard.type('2\n40\n=A1+A2\n'), ben.keyboard.type('=A3*2\nBen\n')])
    await bothShow('A3', '42')
    await bothShow('B1', '84')
    await bothShow('B2', 'Ben')
    await ben.locator('.grid-other', { hasText: 'Ana' }).waitFor({ state: 'attached' })
    await until('hovering shows the name', async () => {
      await cell(ben, 'A4').hover()
      return await ben.locator('.grid-other.is-hovered').count() === 1
    })
    await Promise.all([saved(ana), saved(ben)])
  },

  /** The active cell has focus and announces its position. The formula bar shows its content. */
  async sayCell () {
    await goTo(ana, 'A3')
    await until('the content is there', async () => (await bar(ana).inputValue()) === '=A1+A2')
    const focused = await ana.evaluate(() => {
      const { role, ariaSelected, ariaColIndex, textContent } = document.activeElement
      return [role, ariaSelected, ariaColIndex, textContent]
    })
    assert.deepEqual(focused, ['gridcell', 'true', '2', '42'])
    await ana.keyboard.press('Shift+ArrowUp')
    assert.equal(await ana.getByRole('gridcell', { selected: true }).count(), 2)
  },

  /** Undo only reverts the user's own action. */
  async undoOwn () {
    await goTo(ana, 'A2')
    await ana.keyboard.type('50\n')
    await bothShow('A3', '52')
    await goTo(ben, 'B2')
    await ben.keyboard.type('Ben again\n')
    await bothShow('B2', 'Ben again')
    await ana.keyboard.press('Control+z')
    await bothShow('A3', '42')
    await shows(ana, 'B2', 'Ben again')
    for (const [page, text] of [[ana, 'Ana'], [ben, 'Ben again']]) {
      await goTo(page, 'B2')
      await page.keyboard.type(`${text}\n`)
      await bothShow('B2', text)
    }
    await ana.keyboard.press('Control+z')
    await ana.getByText('Some changes were skipped').first().waitFor()
  },

  /** Cells pasted from LibreOffice keep their exact values, and are copied as text and as a table. */
  async pasteAndCopy () {
    await withClipboard(async () => {
      const html = '<table><tr><td sdval="1234.5" sdnum="1033;0;#,##0.00">1,234.50</td><td>paint</td></tr></table>'
      const blob = (text, type) => new Blob([text], { type })
      await navigator.clipboard.write([new ClipboardItem({
        'text/plain': blob('1,234.50\tpaint', 'text/plain'), 'text/html': blob(html, 'text/html')
      })])
    })
    await goTo(ana, 'D1')
    await ana.keyboard.press('Control+v')
    await bothShow('D1', '1,234.50')
    await bothShow('E1', 'paint')
    // All pages share one clipboard, which already has this text.
    await withClipboard(() => navigator.clipboard.writeText('nothing copied'))
    await goTo(ben, 'D1')
    await ben.keyboard.press('Shift+ArrowRight')
    await ben.keyboard.press('Control+c')
    await until('the clipboard has the cells', async () => {
      const text = await clipboard()
      return text === '1,234.50\tpaint' || text
    })
    // Copying and pasting also work from the menu, even though the page cannot read the clipboard.
    await cell(ana, 'B1').click({ button: 'right' })
    await ana.getByRole('menuitem', { name: 'Copy' }).click()
    await until('the clipboard has the cell', async () => await clipboard() === '84')
    await withClipboard(() => navigator.clipboard.writeText('by menu'))
    await cell(ana, 'E2').click({ button: 'right' })
    await ana.getByRole('menuitem', { name: 'Paste', exact: true }).click()
    await ana.getByRole('textbox', { name: 'Paste here' }).press('Control+v')
    await bothShow('E2', 'by menu')
  },

  /** The status bar summarizes the selection. Search selects the match. */
  async sumUpAndFind () {
    const summary = text => ana.locator('.summary', { hasText: text }).waitFor()
    await goTo(ana, 'A1')
    await ana.keyboard.press('Shift+ArrowDown')
    await summary('Sum 42 · Average 21 · Count 2')
    await ana.keyboard.press('Control+f')
    await ana.keyboard.type('ben')
    await ana.getByText('1 of 1').waitFor()
    await accessible(ana)
    await ana.keyboard.press('Escape')
    await until('the found cell has the focus', () => cell(ana, 'B2').evaluate(cell => document.activeElement === cell))
  },

  /**
   * Formatting applied from the toolbar is visible to all users. An arrow key moves past a merged cell in one
   * step.
   */
  async format () {
    await goTo(ana, 'H1')
    await ana.keyboard.type('5\n')
    await goTo(ana, 'H1')
    await ana.getByRole('button', { name: 'Number format' }).click()
    await ana.getByRole('menuitemradio', { name: 'Currency' }).click()
    await bothShow('H1', '£5.00')
    await ana.keyboard.press('Shift+ArrowRight')
    await ana.getByRole('button', { name: 'Merge cells' }).click()
    await until('the cells are one', async () => (await cell(ben, 'H1').getAttribute('aria-colspan')) === '2')
    await ana.getByRole('button', { name: 'Merge cells', pressed: true }).waitFor()
    await ana.keyboard.press('ArrowRight')
    await ana.locator('[role=gridcell][tabindex="0"]').and(cell(ana, 'J1')).waitFor()
    await accessible(ana)
  },

  /** Typing a formula shows function suggestions and help. Errors are explained too. */
  async typeFormula () {
    await goTo(ana, 'F1')
    await ana.keyboard.type('=1+sum')
    await ana.getByRole('option', { name: 'SUMIF', exact: false }).first().waitFor()
    await ana.keyboard.press('Tab')
    await ana.locator('.formula-help b', { hasText: 'numbers' }).waitFor()
    await ana.keyboard.type('A1:A2)\n')
    await bothShow('F1', '43')
    await ana.keyboard.type('=F1/0\n')
    await ana.keyboard.press('ArrowUp')
    await ana.locator('.summary', { hasText: '#DIV/0! Division by zero.' }).waitFor()
    await goTo(ana, 'F1')
    await ana.keyboard.press('Shift+ArrowDown')
    await ana.keyboard.press('Control+d')
    await bothShow('F2', '83')
    // A long number is rounded to fit its cell. Typed input is stored even if it matches the text that the
    // cell already displayed.
    await goTo(ana, 'G10')
    await ana.keyboard.type('=10/3\n=ISNUMBER(G12)\n\'7\n')
    await until('digits are shown', async () => /^3\.3+$/.test(await cell(ana, 'G10').textContent()))
    await bothShow('G11', 'FALSE')
    await ana.keyboard.press('ArrowUp')
    await ana.keyboard.type('7\n')
    await bothShow('G11', 'TRUE')
  },

  /**
   * Editing a formula highlights the referenced cells, and arrow keys select references. Also covers named
   * ranges, notes and dropdown lists.
   */
  async useCellTools () {
    await goTo(ana, 'H1')
    await ana.keyboard.type('=A3*')
    await ana.keyboard.press('ArrowLeft')
    await ana.keyboard.press('F4')
    assert.equal(await bar(ana).inputValue(), '=A3*$G$1')
    await until('two cells have frames', async () => await ana.locator('.grid-reference').count() === 2)
    await ana.keyboard.press('Escape')
    await goTo(ana, 'A1')
    await ana.keyboard.press('Shift+ArrowDown')
    await ana.keyboard.press('Control+g')
    await ana.keyboard.type('Parts\n')
    await goTo(ana, 'H1')
    await ana.keyboard.type('=SUM(par')
    await ana.keyboard.press('Tab')
    await ana.keyboard.type(')\n')
    await bothShow('H1', '£42.00')
    // The name is complete, so Return enters the formula.
    await goTo(ana, 'A3')
    await ana.keyboard.press('Control+g')
    await ana.keyboard.type('Total\n')
    await goTo(ana, 'G9')
    await ana.keyboard.type('=total\n')
    await bothShow('G9', '42')
    await goTo(ana, 'H2')

    await goTo(ben, 'H2')
    await ben.keyboard.press('Control+Alt+c')
    await ben.keyboard.type('Why?')
    await ben.keyboard.press('Escape')
    await ana.locator('.note-card', { hasText: 'Ben: Why?' }).waitFor()

    await ana.getByRole('button', { name: 'More actions' }).click()
    await ana.getByRole('menuitem', { name: 'Dropdown list' }).click()
    await ana.keyboard.type('oak, beech\n')
    await ana.getByRole('button', { name: 'Choose a value' }).waitFor()
    await ana.keyboard.type('pine\n')
    // If the reply takes over a second, the banner shows this message too.
    await ana.getByRole('status').getByText('Choose a value from the list').waitFor()
    await ana.keyboard.press('Escape')
    await ana.keyboard.press('Alt+ArrowDown')
    await ana.getByRole('menuitem', { name: 'oak' }).waitFor()
    await ana.keyboard.press('Enter')
    await bothShow('H2', 'oak')

    await ana.keyboard.press('Control+h')
    await ana.keyboard.type('OAK')
    await ana.getByRole('textbox', { name: 'Replace with' }).fill('beech')
    await ana.getByRole('button', { name: 'Replace all' }).click()
    await ana.getByText('1 replaced').waitFor()
    await bothShow('H2', 'beech')
    await ana.keyboard.press('Escape')
  },

  /** Rows are inserted from the menu, and typed text stays with its row. */
  async insertRows () {
    await goTo(ben, 'B2')
    await ben.keyboard.press('F2')
    await ben.keyboard.type('!')
    await cell(ana, 'A1').click({ button: 'right' })
    await ana.getByRole('menuitem', { name: 'Insert rows above' }).click()
    await shows(ana, 'A4', '42')
    await shows(ben, 'A4', '42')
    await ben.keyboard.press('Enter')
    await bothShow('B3', 'Ben again!')
    await ana.keyboard.press('Control+z')
    await bothShow('A3', '42')
  },

  /** References in a formula that is being edited are adjusted when their cells move. */
  async followFormula () {
    await goTo(ben, 'J9')
    await ben.keyboard.type('10\n20\n30\n=SUM(J9:J1')
    await bothShow('J11', '30')
    await cell(ana, 'A8').click({ button: 'right' })
    await ana.getByRole('menuitem', { name: 'Insert rows above' }).click()
    await bothShow('J12', '30')
    // A reference is not adjusted until the user has finished typing it.
    await ben.keyboard.type('1)')
    await until('the formula has followed', async () => (await bar(ben).inputValue()) === '=SUM(J10:J12)')
    await ben.keyboard.press('Enter')
    await bothShow('J13', '60')
    // All navigation keys work while pointing.
    await ben.keyboard.type('=SUM(')
    for (const key of ['ArrowUp', 'Control+Shift+ArrowUp', ',', 'Control+Home', ')']) await ben.keyboard.press(key)
    await until('the keys have selected both ranges', async () => (await bar(ben).inputValue()) === '=SUM(J10:J13,A1)')
    await ben.keyboard.press('Escape')
    await ben.keyboard.press('ArrowUp')
    for (let row = 0; row < 3; row++) await ben.keyboard.press('Shift+ArrowUp')
    await ben.keyboard.press('Delete')
    await bothShow('J10', '')
    await ana.keyboard.press('Control+z')
  },

  /**
   * A chart reflects edits from all users. It can be moved and deleted with the keyboard, and restored with
   * undo.
   */
  async drawChart () {
    await goTo(ana, 'K1')
    await ana.keyboard.type('Tea\nMilk\n')
    await goTo(ana, 'L1')
    await ana.keyboard.type('3\n4\n')
    await bothShow('L2', '4')
    await cell(ana, 'L2').click({ button: 'right' })
    await ana.getByRole('menuitem', { name: 'Insert chart' }).click()
    const chart = page => page.getByRole('group', { name: 'Chart, Column, 1 series' })
    const picture = page => chart(page).locator('img').evaluate(image => image.naturalWidth > 0 && image.src)
    await until('both see the picture', async () => Boolean(await picture(ana) && await picture(ben)))
    await accessible(ana)
    const before = await picture(ana)
    await goTo(ben, 'L1')
    await ben.keyboard.type('5\n')
    await until('the picture has the new value', async () => ![false, before].includes(await picture(ana)))
    const top = async () => (await chart(ben).boundingBox()).y
    const old = await top()
    await chart(ana).press('Enter')
    const plain = await picture(ben)
    await ana.getByLabel('Value axis title').fill('Euros')
    await ana.getByLabel('Data labels').check()
    await ana.keyboard.press('Escape')
    await chart(ben).locator(`img:not([src="${plain}"])`).waitFor()
    await chart(ben).press('Enter')
    assert.equal(await ben.getByLabel('Value axis title').inputValue(), 'Euros')
    await ben.keyboard.press('Escape')
    await chart(ana).focus()
    await ana.keyboard.press('ArrowDown')
    await until('Ben sees it move', async () => await top() === old + 26 || await top())
    await ana.keyboard.press('Delete')
    await chart(ben).waitFor({ state: 'detached' })
    await ana.keyboard.press('Control+z')
    await chart(ben).waitFor()
    await chart(ben).press('Delete')
    await chart(ana).waitFor({ state: 'detached' })
  },

  /** A second sheet, and a formula that references it. */
  async addSheet () {
    await ana.getByRole('button', { name: 'Add sheet' }).click()
    await ana.keyboard.type('=Sheet1!A3+1\n')
    await shows(ana, 'A1', '43')
    await ben.getByRole('tab', { name: 'Sheet2' }).click()
    await shows(ben, 'A1', '43')
  },

  /** Long text in a frozen column overflows into the adjacent empty one. */
  async freezeLabel () {
    const label = 'A label that is longer than its column'
    await goTo(ana, 'A12')
    await ana.keyboard.type(`${label}\n`)
    await goTo(ana, 'C1')
    const freeze = ana.getByRole('button', { name: 'Freeze or unfreeze panes' })
    const position = () => cell(ana, 'B12').evaluate(element => getComputedStyle(element).position)
    await freeze.click()
    await until('B is frozen', async () => (await position()) === 'sticky')
    const [text, beside] = await Promise.all([cell(ana, 'A12').locator('span'), cell(ana, 'B12')].map(it => it.boundingBox()))
    assert(text.x + text.width >= beside.x + beside.width / 2, 'the text runs over B12')
    await freeze.click()
    await until('B is free', async () => (await position()) !== 'sticky')
  },

  /** A list is cleaned up, filtered and duplicated. */
  async monthlyChores () {
    const button = name => ana.getByRole('button', { name, exact: true })
    const choose = async (target, ...items) => {
      await target.click({ button: 'right' })
      for (const name of items) await ana.getByRole('menuitem', { name }).click()
    }
    const tabs = ana.getByRole('tab')
    await ana.goto(ADDRESS)
    await tabs.first().waitFor()
    const count = await tabs.count()
    await button('Add sheet').click()
    await tabs.nth(count).and(ana.getByRole('tab', { selected: true })).waitFor()
    for (const [what, price] of [['What', 'Price'], ['milk', 2], ['Milk', 2], ['tea', 4], ['Total', '=SUM(B2:B4)']]) {
      await ana.keyboard.type(what)
      await ana.keyboard.press('Tab')
      await ana.keyboard.type(`${price}\n`)
    }
    await choose(cell(ana, 'A2'), 'Sort and filter', 'Remove duplicates…')
    await button('Remove').click()
    await ana.getByText('One duplicate row was removed.').first().waitFor()
    await goTo(ana, 'B4')
    for (const key of ['Control+c', 'ArrowRight', 'ArrowRight', 'Control+Shift+V']) await ana.keyboard.press(key)
    await shows(ana, 'D4', '6')
    await ana.keyboard.press('Control+Shift+Digit5')
    await ana.keyboard.press('Control+c')
    await choose(cell(ana, 'F4'), 'Paste special', 'Values only')
    await ana.getByRole('dialog').waitFor()
    await ana.keyboard.press('Control+v')
    await shows(ana, 'F4', '6')
    await goTo(ana, 'D4')
    await button('Paint format').click()
    await cell(ana, 'B3').click()
    await until('the format is painted', async () => (await cell(ana, 'B3').textContent()).endsWith('%'))

    await goTo(ana, 'H9')
    for (const key of ['=', 'Control+PageUp', 'ArrowDown']) await ana.keyboard.press(key)
    await until('the formula points at the previous sheet', async () => /^=.+!A2$/.test(await bar(ana).inputValue()))
    await ana.keyboard.press('Escape')
    await shows(ana, 'F4', '6')

    await goTo(ana, 'A1')
    for (const key of ['Control+Shift+L', 'Alt+ArrowDown']) await ana.keyboard.press(key)
    await ana.getByRole('dialog').getByRole('button', { name: 'Sort Z to A' }).click()
    await shows(ana, 'A2', 'tea')
    await ana.keyboard.press('Alt+ArrowDown')
    await ana.getByRole('searchbox', { name: 'Search values' }).fill('MI')
    await ana.keyboard.press('Enter')
    await ana.getByText('1 of 2 rows').waitFor()
    await saved(ana)
    await ana.reload()
    await tabs.nth(count).click()
    await ana.getByText('1 of 2 rows').waitFor()
    await shows(ana, 'A4', 'Total')

    await choose(tabs.nth(count), 'Duplicate')
    await shows(ana, 'A2', 'tea')
    await tabs.last().dragTo(tabs.nth(count))
    await tabs.nth(count).filter({ hasText: '(2)' }).waitFor()
    await choose(tabs.nth(count), 'Move right')
    await tabs.last().filter({ hasText: '(2)' }).waitFor()
  },

  /** Rows are sorted from the menu. A filter only affects the user who sets it. */
  async sortAndFilter () {
    for (const [row, name, age] of [[10, 'Name', 'Age'], [11, 'Cleo', 30], [12, 'Ana', 20], [13, 'Ben', 25]]) {
      await goTo(ana, `E${row}`)
      await ana.keyboard.type(name)
      await ana.keyboard.press('Tab')
      await ana.keyboard.type(`${age}\n`)
    }
    await goTo(ana, 'E12')
    await ana.keyboard.press('Shift+F10')
    await ana.getByRole('menuitem', { name: 'Sort and filter' }).click()
    await ana.getByRole('menuitem', { name: 'Sort A to Z' }).click()
    await bothShow('E11', 'Ana')
    await bothShow('F13', '30')
    await ana.keyboard.press('Control+Shift+L')
    await goTo(ana, 'E10')
    await until('the header has a button', async () => (await cell(ana, 'E10').getAttribute('aria-haspopup')) === 'dialog')
    await ana.keyboard.press('Alt+ArrowDown')
    await ana.getByRole('checkbox', { name: 'Ben' }).uncheck()
    await accessible(ana)
    await ana.getByRole('button', { name: 'Apply', exact: true }).click()
    await ana.getByText('2 of 3 rows').waitFor()
    await cell(ana, 'E12').waitFor({ state: 'detached' })
    await shows(ben, 'E12', 'Ben')
    // Wait until the sort is saved, because the next step kills the service and sort commands are not resent.
    await saved(ana)
  },

  /**
   * The service is down. Typed values are queued in the browser. Cells cannot be cleared, as others may be
   * editing them.
   */
  async typeOffline () {
    await ana.getByText('You’re offline').first().waitFor()
    for (const page of [ana, ben]) await page.getByRole('tab', { name: 'Sheet2' }).waitFor()
    await goTo(ana, 'A1')
    await ana.keyboard.press('Control+b')
    await ana.getByText('This action isn’t available offline.').waitFor()
    await goTo(ana, 'C1')
    await ana.keyboard.type('offline\n')
    await shows(ana, 'C1', 'offline')
    await until('nothing is called saved', async () => /unsaved/.test(await status(ana).textContent()))
    await ana.getByText('Changes are saved on this device').first().waitFor()
  },

  /** The service recovers and receives the queued values. */
  async merged () {
    await saved(ana)
    await bothShow('C1', 'offline')
    await bothShow('A1', '43')
    // Ana's personal filter is still active.
    await ana.getByText('2 of 3 rows').waitFor()
    await cell(ana, 'E12').waitFor({ state: 'detached' })
    await ana.getByRole('button', { name: 'Show all rows' }).click()
    await shows(ana, 'E12', 'Ben')
    await ana.getByRole('tab', { name: 'Sheet1' }).click()
    await shows(ana, 'A3', '42')
  },

  /** A loading spreadsheet does not look like an empty one. */
  async openSlowly () {
    const late = await person('Dora')
    let answer
    const allowed = new Promise(resolve => { answer = resolve })
    await late.routeWebSocket(/\/view\?/, async socket => { await allowed; socket.connectToServer() })
    await late.goto(ADDRESS)
    await late.getByRole('grid').waitFor()
    await late.getByText('Opening…').waitFor()
    answer()
    await shows(late, 'A3', '42')
    assert.equal(await late.getByText('Opening…').count(), 0)
    await late.context().close()
  },

  /** Touch selection and editing on a phone. */
  async phone () {
    const phone = await person('Cleo', { viewport: { width: 390, height: 780 }, hasTouch: true, isMobile: true })
    await phone.goto(ADDRESS)
    await shows(phone, 'A3', '42')
    const { x, y } = await cell(phone, 'A5').boundingBox()
    // Use explicit timestamps. On a busy machine, the taps would be too far apart for a double tap.
    const screen = await phone.context().newCDPSession(phone)
    const now = Date.now() / 1000
    for (const timestamp of [now - 0.1, now]) {
      const touch = (type, touchPoints) =>
        screen.send('Input.dispatchTouchEvent', { type, touchPoints, timestamp })
      await Promise.all([touch('touchStart', [{ x: x + 20, y: y + 10 }]), touch('touchEnd', [])])
    }
    await phone.getByRole('textbox', { name: 'Cell', exact: true }).waitFor()
    await phone.keyboard.type('by finger\n')
    await shows(phone, 'A5', 'by finger')
    await saved(phone)
    await phone.context().close()
  },

  /** Excel's keys fill a selection, add totals, and insert and delete rows. */
  async useExcelKeys () {
    const press = async (...keys) => {
      for (const key of keys) await ana.keyboard.press(key)
    }
    const tabs = ana.getByRole('tab')
    const count = await tabs.count()
    await ana.getByRole('button', { name: 'Add sheet', exact: true }).click()
    await tabs.nth(count).and(ana.getByRole('tab', { selected: true })).waitFor()
    await ana.keyboard.type('1\n2\n')
    await goTo(ana, 'B1')
    await press('Shift+ArrowDown')
    await ana.keyboard.type('+A1*10')
    await press('Control+Enter')
    await shows(ana, 'B2', '20')
    await press('Alt+=')
    await shows(ana, 'B3', '30')
    await goTo(ana, 'A3')
    await ana.getByRole('button', { name: 'AutoSum' }).click()
    await shows(ana, 'A3', '3')
    await press('Shift+Space', 'Control+Shift+=')
    await shows(ana, 'A4', '3')
    await goTo(ana, 'A1')
    await press('Shift+Space', 'Control+-')
    await shows(ana, 'B3', '20')
    await saved(ana)
  },

  /** Two users type a record into the same free row at the same time. One click keeps both. */
  async keepBothRows () {
    await ben.goto(ADDRESS)
    await ben.getByRole('tab').last().click()
    await shows(ben, 'B3', '20')
    await Promise.all([goTo(ana, 'A2'), goTo(ben, 'A2')])
    await ben.keyboard.type('7')
    await ana.keyboard.type('5\n')
    await shows(ana, 'A3', '7')
    await ben.keyboard.press('Enter')
    await ana.getByRole('button', { name: 'Keep both rows' }).waitFor()
    await screenshots(ana, 'keep-both')
    await ana.getByRole('button', { name: 'Keep both rows' }).click()
    await bothShow('A4', '14')
  },

  faults: () => faults
}

await serve(requests)
