// A guest reviews a document, and a writer accepts or rejects the suggestions.

import assert from 'node:assert/strict'
import { accessible, faults, person, serve, text, until } from './chromium.mjs'

const [gil, ana] = await Promise.all([person('Gil'), person('Ana')])
const press = (page, name) => page.getByRole('button', { name, exact: true }).click()
let token, address

await serve({
  async open ({ id, guest, writer }) {
    token = writer
    await Promise.all([gil.goto(`/d/${id}#${guest}`), ana.goto(`/d/${id}#${writer}`)])
    await gil.getByRole('main').getByText('You can comment on this document, but you can’t edit it.').waitFor()
    await Promise.all([press(gil, 'Comments'), press(ana, 'Comments')])
  },

  async suggestOffline () {
    await gil.locator('.cm-content').focus()
    for (const key of ['Control+End', 'ArrowLeft', 'Control+Shift+ArrowLeft', 'Delete']) await gil.keyboard.press(key)
    await press(gil, 'Suggest')
    await gil.keyboard.type('Sunday')
    await gil.keyboard.press('Control+Enter')
    await gil.getByText('Not sent yet').waitFor()
    assert.equal(await gil.getByRole('button', { name: 'Accept' }).count(), 0)
    // The next page load will restore the suggestion from browser storage.
    address = gil.url()
    await gil.goto('about:blank')
  },

  async accept () {
    await gil.goto(address)
    await ana.getByRole('complementary', { name: 'Comments' }).getByText('Gil (guest)').waitFor()
    assert.equal(await ana.locator('.commented').textContent(), 'Monday')
    await accessible(ana)
    await press(ana, 'Accept')
    await until('the guest sees it', async () => await text(gil) === 'We meet on Sunday.')
    await press(ana, 'Resolved')
    await ana.getByText('Accepted by Root').waitFor()
  },

  async discuss () {
    await ana.locator('.cm-content').focus()
    for (const key of ['Control+Home', 'Control+Shift+ArrowRight']) await ana.keyboard.press(key)
    await press(ana, 'Comment on selection')
    await ana.keyboard.type('Who')
    await press(ana, 'Send')
    await press(gil, 'Comments')
    await gil.getByText('Who', { exact: true }).click()
    await gil.getByRole('textbox', { name: 'Your reply' }).fill('Ask ')
    await press(ana, 'Comment options')
    await ana.getByRole('menuitem', { name: 'Edit' }).click()
    await ana.keyboard.type(' else, @ros')
    await ana.getByRole('option', { name: 'Rosa' }).waitFor()
    await ana.keyboard.press('Enter')
    await press(ana, 'Save')
    await press(ana, 'Resolve')
    for (const words of ['Who else, @Rosa', 'Resolved by Root']) await gil.getByText(words).waitFor()
    // The reply field keeps its text and focus.
    await gil.keyboard.type('@ros')
    assert.equal(await gil.getByRole('option').count(), 0, 'guests cannot list members')
    await press(gil, 'Reply')
    await ana.getByText('Ask @ros').waitFor()

    // A comment quotes the preview's selection, never that of the hidden editor.
    await ana.locator('.cm-content').focus()
    await ana.keyboard.press('Control+End')
    await ana.keyboard.type('\n\nBring **tea** too')
    await ana.keyboard.press('Control+a')
    await press(ana, 'Preview')
    await ana.keyboard.press('Control+Alt+m')
    await ana.getByText('Select some text first.').first().waitFor()
    await press(ana, 'Preview')
    await ana.getByRole('article', { name: 'Preview' }).getByText('Bring').click({ clickCount: 3 })
    await ana.keyboard.press('Control+Alt+m')
    await ana.getByRole('button', { name: /^Go to Bring \W*tea\W* too$/ }).waitFor()
    // Undo in a comment never reaches the document.
    await ana.keyboard.type('abc')
    for (let count = 0; count < 5; count++) await ana.keyboard.press('Control+z')
    assert.equal(await ana.getByRole('textbox', { name: 'Your comment' }).inputValue(), '')
    assert.equal(await text(ana), 'We meet on Sunday.\n\nBring **tea** too')

    await ana.setViewportSize({ width: 1000, height: 720 })
    assert((await ana.getByRole('toolbar').boundingBox()).height < 50, 'the toolbar fits on one row beside the comments')
    await press(ana, 'Document options')
    await ana.getByRole('menuitem', { name: 'Version history' }).click()
    await ana.setViewportSize({ width: 360, height: 720 })
    const [width, needed] = await ana.getByRole('dialog').getByRole('combobox').evaluate(select => {
      const { offsetWidth } = select
      select.style.flex = 'none'
      return [offsetWidth, select.offsetWidth]
    })
    assert(width >= needed, 'the history view selector is not clipped on a phone')
    await ana.setViewportSize({ width: 1280, height: 720 })
  },

  async commentOnCell () {
    await ana.goto(`/d/shop#${token}`)
    await ana.getByRole('gridcell').first().waitFor()
    for (const key of ['ArrowDown', 'ArrowRight']) await ana.keyboard.press(key)
    await until('the cell is selected', async () => await ana.locator('.sheet-bar input').first().inputValue() === 'B2')
    await press(ana, 'Comments')
    await press(ana, 'Add comment')
    await ana.getByRole('textbox', { name: 'Your comment' }).fill('Is this right?')
    await press(ana, 'Send')
    await ana.getByRole('button', { name: 'Go to Sheet1!B2' }).waitFor()
    assert.equal(await ana.locator('.comment-mark').count(), 1)
  },

  faults: () => faults
})
