// A signed-in member opens links that belong to other members, and manages members, folders and requests.

import { readFile } from 'node:fs/promises'
import { accessible, faults, person, serve } from './chromium.mjs'

const page = await person('Ana')
const press = name => page.getByRole('button', { name, exact: true }).click()
const isSignedInAs = name => page.getByRole('banner').getByText(name).waitFor()

/** Saves a screenshot if `RUSTIDOCS_SCREENSHOTS` names a directory. */
const shot = (name, of = page) =>
  process.env.RUSTIDOCS_SCREENSHOTS && of.screenshot({ path: `${process.env.RUSTIDOCS_SCREENSHOTS}/${name}.png` })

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
    await page.keyboard.press('Escape')
    await shot('members')
    await press('Budget of Mal')
    await page.getByLabel('Storage (MiB)').fill('64')
    await shot('budget')
    await press('Save')
    await page.getByLabel('Storage (MiB)').waitFor({ state: 'detached' })
    return faults
  },

  async openAsAdministrator ({ id }) {
    await page.goto(`/d/${id}`)
    await press('Open as administrator')
    await accessible(page)
    await shot('open-as-administrator')
    await press('Continue')
    await page.locator('.cm-content', { hasText: 'Dear diary' }).waitFor()
    return faults
  },

  async eraseMember () {
    await page.goto('/')
    await press('Main menu')
    await page.getByRole('menuitem', { name: 'Members' }).click()
    await press('Erase: Ben')
    await shot('erase')
    await press('Erase')
    await page.getByRole('dialog', { name: 'Erase Ben?' }).waitFor({ state: 'detached' })
    await page.getByRole('button', { name: 'Erase: Ben' }).waitFor({ state: 'detached' })
    return faults
  },

  async changeEmail ({ invitation, email }) {
    await open(`join=${invitation}`)
    await press('Sign in')
    await press('Main menu')
    await page.getByRole('menuitem', { name: 'Your email address' }).click()
    await page.getByLabel('Email', { exact: true }).fill(email)
    await press('Save')
  },

  async confirmAndRepairEmail ({ code }) {
    const field = page.getByLabel('Enter the code that was sent to ana@team.example.')
    await field.fill('wrong')
    await page.keyboard.press('Enter')
    await page.getByText('The code is wrong or has expired').waitFor()
    await shot('confirm-email')
    await field.fill(code)
    await page.keyboard.press('Enter')
    await field.waitFor({ state: 'detached' })

    await press('Main menu')
    await page.getByRole('menuitem', { name: 'Members' }).click()
    await page.getByText('ana@team.example').waitFor()
    await press('Email address of Ben')
    await page.getByRole('dialog', { name: 'Email address of Ben' }).getByLabel('Email').fill('ben@team.example')
    await page.keyboard.press('Enter')
    await page.getByText('ben@team.example').waitFor()

    await page.getByLabel('Name', { exact: true }).fill('Cleo')
    await page.getByLabel('Email', { exact: true }).fill('cleo@team.example')
    await press('Invite')
    await page.getByText('on its way to cleo@team.example').waitFor()
    await accessible(page)
    await shot('addresses')
  },

  async shareFolder () {
    const newDocument = async () => {
      await press('New document')
      await page.locator('.cm-content').waitFor()
    }
    const newFolder = async (name, location) => {
      await press('New folder')
      await page.getByLabel('Name', { exact: true }).fill(name)
      await page.getByRole('combobox', { name: 'Location' }).selectOption({ label: location })
      await page.getByLabel('Name', { exact: true }).press('Enter')
      await page.locator('.folder-head [aria-current]', { hasText: name }).waitFor()
    }
    const moveTo = async (action, label) => {
      await page.getByRole('menuitem', { name: action }).click()
      await page.getByRole('combobox', { name: 'Folder' }).selectOption({ label })
      await press(action)
    }
    await page.goto('/')
    await newDocument()
    await page.goto('/')
    await newFolder('Archive', 'Team folders')
    await newFolder('Work', 'My documents')
    await press('Share folder')
    await page.getByLabel('Add people…').selectOption({ label: 'Ben' })
    await page.getByLabel('Access level').selectOption({ label: 'Editor' })
    await press('Add')
    await page.getByText('2 members have access').click()
    await accessible(page)
    await shot('share-folder')
    await press('Close')

    await press('All')
    await page.locator('.row', { hasText: 'Untitled document' }).locator('.more').click()
    await moveTo('Move to folder', 'Work')
    await page.getByRole('dialog', { name: 'Give 1 member more access?' }).getByText('Ben').waitFor()
    await accessible(page)
    await shot('move-preview')
    await press('Continue')
    await press('Work')
    await press('Folder options')
    await page.getByRole('menuitem', { name: 'Rename folder' }).click()
    await page.getByLabel('Name', { exact: true }).fill('Plans')
    await page.keyboard.press('Enter')
    await page.getByRole('button', { name: 'Plans', exact: true }).waitFor()
    await press('Folder options')
    await moveTo('Move folder', 'Archive (team)')
    await press('Continue')
    await page.locator('.folder-head').getByRole('button', { name: 'Archive (team)' }).waitFor()
    await newFolder('Empty', 'Archive/Plans (team)')
    await press('Share folder')
    await press('Restrict')
    await page.getByRole('button', { name: 'Remove restriction' }).waitFor()
    await shot('restricted')
    await press('Close')
    await press('Folder options')
    await page.getByRole('menuitem', { name: 'Delete folder' }).click()
    await press('Delete folder')
    await page.locator('.folder-head').waitFor({ state: 'detached' })
    await press('Archive (team)')
    await press('Plans')
    await accessible(page)
    await shot('folder')
    await newDocument()
    await press('Share')
    await page.getByText('From the folder “Archive/Plans”').waitFor()
    await shot('share')
    return faults
  },

  async requestAccess ({ cleo, id }) {
    const other = await person('Cleo')
    await other.goto(`/#join=${cleo}`)
    await other.getByRole('button', { name: 'Sign in' }).click()
    await other.getByRole('button', { name: 'Inbox' }).waitFor()
    await other.goto(`/d/${id}`)
    await other.getByRole('button', { name: 'Request access' }).waitFor()
    await shot('request', other)
    await other.getByRole('button', { name: 'Request access' }).click()
    await other.getByText('its owner has been asked').waitFor()
    await page.goto('/')
    await press('Inbox (1)')
    await page.getByText('Cleo requested access to “Pay”').waitFor()
    await accessible(page)
    await shot('inbox')
    await page.getByRole('button', { name: 'Give access' }).click()
    await page.getByText('You’re all caught up.').waitFor()
    await other.goto('/')
    await other.getByRole('button', { name: 'Inbox (1)' }).click()
    await other.getByRole('button', { name: /^Open: Eve shared/ }).click()
    await other.locator('.cm-content').waitFor()

    await press('Close')
    await press('Main menu')
    await page.getByRole('menuitem', { name: 'Audit log' }).click()
    await page.getByText('Cleo requested access').waitFor()
    await page.getByLabel('User').selectOption({ label: 'Cleo' })
    await page.getByText('Eve shared').first().waitFor({ state: 'detached' })
    await accessible(page)
    await shot('audit')
    const [download] = await Promise.all([page.waitForEvent('download'), press('Export')])
    const csv = await readFile(await download.path(), 'utf8')
    return [...faults, ...(csv.includes('requested_access') && !csv.includes('"Eve"') ? [] : [csv])]
  }
})
