// A signed-in member opens links that belong to other members, and manages their sessions.

import { accessible, faults, person, serve } from './chromium.mjs'

const page = await person('Ana')
const press = name => page.getByRole('button', { name, exact: true }).click()
const isSignedInAs = name => page.getByRole('banner').getByText(name).waitFor()

async function open (fragment) {
  await page.goto('about:blank')
  await page.goto(`/#${fragment}`)
}

await serve({
  async switch ({ ana, eve, token }) {
    await open(`join=${ana}`)
    await press('Sign in')
    await isSignedInAs('Ana')
    await open(token)
    await isSignedInAs('Ana')

    await open(`join=${eve}`)
    await page.getByText('You’re signed in as Ana, but this invitation is for Eve.').waitFor()
    await accessible(page)
    await page.keyboard.press('Enter')
    await isSignedInAs('Ana')
    await open(`join=${eve}`)
    await press('Switch account')
    await isSignedInAs('Eve')
    return faults
  },

  async manageMember () {
    await press('Main menu')
    await page.getByRole('menuitem', { name: 'Members' }).click()
    await press('Suspend: Mal')
    await page.getByText('Suspended').waitFor()
    await press('Reinstate: Mal')
    await page.getByText('Suspended').waitFor({ state: 'detached' })
    await press('Sessions of Mal')
    await page.getByText('Another device').waitFor()
    await accessible(page)
    await press('Sign out: 127.0.0.1')
    await page.getByText('Not signed in on any device.').waitFor()
    return faults
  }
})
