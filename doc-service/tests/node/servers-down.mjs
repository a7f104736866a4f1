// A user types while the cluster cannot save. Driven by a test: see `chromium.mjs`.
//
//   node servers-down.mjs HOST:PORT

import { faults, person, saved, screenshots, serve } from './chromium.mjs'

/** Timeout for noticing that an outage has begun or ended. It includes several of the service's timeouts. */
const OUTAGE_MS_MAX = 45_000

const ana = await person('Ana')
const banner = ana.locator('.banner', { hasText: 'can’t be saved yet because too many servers are down' })

await serve({
  async open () {
    await ana.goto('/d/notes')
    await ana.locator('.cm-content').click()
    await saved(ana)
  },

  async typeAndReadBanner () {
    await ana.keyboard.type('pending')
    await banner.waitFor({ timeout: OUTAGE_MS_MAX })
    await screenshots(ana, 'servers-down')
  },

  async waitUntilSaved () {
    await banner.waitFor({ state: 'hidden', timeout: OUTAGE_MS_MAX })
    await saved(ana)
  },

  faults: () => faults
})
