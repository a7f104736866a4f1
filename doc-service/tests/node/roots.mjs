// Chromium scenario in which the owner opens a document after a guest has added extra Yjs roots to it. See
// `chromium.mjs` for the requests.
//
//   node roots.mjs HOST:PORT

import assert from 'node:assert/strict'
import { accessible, faults, person, saved, serve } from './chromium.mjs'

const ana = await person('Ana')
const editor = ana.locator('.cm-content')
const notice = ana.getByText('This document also contains data from another app: “junk” (20 kB).')

await serve({
  async open () {
    await ana.goto('/d/notes')
    await editor.waitFor()
  },

  async removeAndType () {
    await notice.waitFor()
    await editor.waitFor({ state: 'detached' })
    await accessible(ana)
    await ana.getByRole('button', { name: 'Remove…' }).click()
    await ana.getByRole('dialog').getByRole('button', { name: 'Remove' }).click()
    await notice.waitFor({ state: 'hidden' })
    await editor.click()
    await ana.keyboard.press('Control+End')
    await ana.keyboard.type(' again')
    await saved(ana)
    assert.deepEqual(faults, [])
  }
})
