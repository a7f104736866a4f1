// An administrator changes permissions with the keyboard. In a closed dropdown, every letter and arrow key
// selects an option, so each step checks that nothing is sent before the user confirms.
//
//   node permissions.mjs HOST:PORT

import assert from 'node:assert/strict'
import { accessible, faults, person, screenshots, serve, until } from './chromium.mjs'

const page = await person('Ana')
const button = name => page.getByRole('button', { name, exact: true })
const dropdown = name => page.getByRole('combobox', { name, exact: true })
const selected = name => dropdown(name).evaluate(select => select.selectedOptions[0].label)

/** The number of requests that have changed sharing settings or members. */
let changes = 0
page.on('request', request => {
  const isChange = request.method() !== 'GET' && !request.url().endsWith('/previews')
  if (isChange && /\/(sharing|folders|members)\b/.test(request.url())) changes++
})

async function press (...keys) {
  for (const key of keys) await page.keyboard.press(key)
}

/** Presses a button, and checks that this is the only change that was sent since the last one. */
async function confirm (name, gainers) {
  assert.equal(changes, 0, 'a change was sent without confirmation')
  await press('Tab')
  const pressed = await button(name).elementHandle()
  assert(await pressed.evaluate(element => element === document.activeElement), `${name} has focus`)
  await press('Enter')
  if (gainers !== undefined) {
    const question = page.getByRole('dialog', { name: /more access/ })
    await question.waitFor()
    assert.deepEqual([await question.locator('.who').allTextContents(), changes], [gainers, 0])
    await button('Continue').click()
  }
  await until('the list is reloaded', () => pressed.evaluate(element => !element.isConnected))
  assert.equal(changes, 1)
  changes = 0
}

/** Moves through all of a dropdown's options, and stops at the one with this label. */
async function browse (name, label) {
  await dropdown(name).focus()
  const options = await dropdown(name).locator('option').allTextContents()
  await press('Home', ...options.map(() => 'ArrowDown'))
  await press(...options.slice(options.indexOf(label) + 1).map(() => 'ArrowUp'))
  assert.equal(await selected(name), label)
}

/** Typing "Mike" passes over Mara and Mia, and the arrow keys pass over every role. */
async function addMike () {
  await dropdown('Add people…').focus()
  await page.keyboard.type('Mike')
  assert.equal(await selected('Add people…'), 'Mike')
  assert(await button('Add').isDisabled(), 'a role must be chosen first')
  await browse('Access level', 'Commenter')
  await screenshots(page, 'add-people')
  await confirm('Add')
  assert.equal(await selected('Mike'), 'Commenter')
  assert.equal(await dropdown('Add people…').and(page.locator(':focus')).count(), 1, 'focus stays in the form')
}

await serve({
  async addPerson ({ invitation }) {
    await page.goto(`/#join=${invitation}`)
    await button('Sign in').click()
    await page.getByRole('button', { name: /^Inbox/ }).waitFor()
    await page.goto('/d/plan')
    await button('Share').click()
    await addMike()
  },

  /** Closing the dialog discards selections that were not saved. */
  async browseAndClose () {
    await browse('Mike', 'Owner')
    await browse('All members', 'Editor')
    await accessible(page)
    await screenshots(page, 'unsaved-access')
    await press('Escape')
    await button('Share').click()
    assert.deepEqual([await selected('Mike'), await selected('All members'), changes], ['Commenter', 'No access', 0])
  },

  async changeAccess () {
    await browse('All members', 'Viewer')
    await confirm('Save: All members', ['Mara', 'Mia'])
    await browse('Mike', 'Owner')
    await confirm('Save: Mike')
  },

  async shareFolder () {
    await page.goto('/')
    await button('Work').click()
    await button('Share folder').click()
    await addMike()
    await press('Escape')
  },

  async changeRole () {
    await button('Main menu').click()
    await page.getByRole('menuitem', { name: 'Members' }).click()
    await browse('Role: Mia', 'Viewer')
    await accessible(page)
    await screenshots(page, 'member-role')
    await confirm('Save: Role: Mia')
    return faults
  }
})
