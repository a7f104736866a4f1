// Ben and Cleo collaborate in Chromium with a desktop user. Driven by a test: see `chromium.mjs`.
//
//   node window.mjs HOST:PORT

import { faults, person, saved, serve, text, until } from './chromium.mjs'

const pages = [await person('Ben'), await person('Cleo')]
const each = work => Promise.all(pages.map(work))

const editor = page => page.locator('.cm-content')

const requests = {
  async openText ({ document }) {
    await each(async page => {
      await page.goto(`/d/${document}`)
      await editor(page).click()
    })
  },

  /** Both users type different words concurrently. */
  async typeText ({ typed }) {
    await each((page, at) => page.keyboard.type(typed[at], { delay: 12 }))
    await each(saved)
  },

  async showText ({ text: wanted }) {
    await each(page => until('the page shows the text of the window', async () => {
      const shown = await text(page)
      return shown === wanted || shown
    }))
  },

  faults: () => faults
}

await serve(requests)
