// Ana imports a vault, follows its links, and reuses its content. Driven by a test: see `chromium.mjs`.
//
//   node links.mjs HOST:PORT TOKEN

import assert from 'node:assert/strict'
import { zipSync } from '../../web/node_modules/fflate/esm/index.mjs'
import { accessible, faults, person, saved, serve, text, until } from './chromium.mjs'

const [address, token] = process.argv.slice(2)
const ana = await person('Ana')
const click = (role, name) => ana.getByRole(role, { name, exact: true }).click()
const has = words => until(`the text has ${words}`, async () => (await text(ana).catch(() => '')).includes(words))

/** Returns an image of the given width. */
const gif = width => Buffer.from('R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=', 'base64').fill(width, 6, 7)

await serve({
  async tour () {
    const body = zipSync({
      'A.md': Buffer.from('[[B#End|the other]] [[Gone]] ![[p.gif]]\n'),
      'p.gif': gif(1),
      'Templates/B.md': Buffer.from('<img src="p.gif">\n\n# End\n\n'),
      'Templates/p.gif': gif(2)
    })
    const made = await fetch(`http://${address}/api/v1/imports?name=Vault.zip`, { method: 'POST', body, headers: { authorization: `Bearer ${token}` } })
    await ana.goto(`/#${token}`)
    assert.equal(made.status, 201)
    await ana.locator(`a[href$="${(await made.json()).id}"]`).click()
    await ana.locator('.cm-content').press('Control+a')
    await ana.keyboard.press('Control+c')
    await click('button', 'Preview')
    await click('link', 'Gone')
    await ana.getByText('“Gone” doesn’t exist').waitFor()
    await click('link', 'the other')
    await has('# End')
    await click('button', 'Backlinks')
    await ana.getByRole('menuitem', { name: 'A · Vault' }).press('Escape')

    // The pasted image has the same name as the one that is already there.
    await click('button', 'Edit')
    await ana.locator('.cm-content').press('Control+End')
    await ana.keyboard.press('Control+v')
    await has('![[files/')
    await ana.keyboard.type('[[a')
    await ana.getByRole('option', { name: 'A · Vault' }).waitFor()
    await accessible(ana)
    await ana.keyboard.press('Enter')
    await has('\n[[A]]')
    const [chooser] = await Promise.all([ana.waitForEvent('filechooser'), click('button', 'Attach file')])
    await chooser.setFiles({ name: 'a b.pdf', mimeType: 'application/pdf', buffer: Buffer.from('%PDF') })
    await has('[a b.pdf](files/')
    await saved(ana)

    await ana.goto('/')
    await click('button', 'New from template')
    await click('button', 'Create')
    const widths = () => ana.locator('.cm-content .figure img').evaluateAll(all => all.map(it => it.naturalWidth).join())
    await has('# End')
    await until('both images are shown', async () => await widths() === '2,1' || await widths())
    const [download] = await Promise.all([ana.waitForEvent('download'), ana.getByText('a b.pdf').click({ modifiers: ['Control'] })])
    assert.equal(download.suggestedFilename(), 'a b.pdf')

    // A Notion download ends with one report, and its pages link to its databases.
    const [home, tasks] = ['1', '2'].map(digit => digit.repeat(32))
    const part = zipSync({
      [`Home ${home}.md`]: Buffer.from(`# Home\n\n[All tasks](Tasks%20${tasks}.csv) ![](gone.png)\n`),
      [`Tasks ${tasks}.csv`]: Buffer.from('Name\nDig\n')
    })
    await ana.goto('/')
    const [picker] = await Promise.all([ana.waitForEvent('filechooser'), click('button', 'Open file')])
    await picker.setFiles({ name: 'Export.zip', mimeType: 'application/zip', buffer: Buffer.from(zipSync({ 'Part-1.zip': part })) })
    await click('button', 'Open')
    const report = ana.getByRole('dialog', { name: 'Imported “Export.zip”' })
    await report.getByText('Imported 2 documents.').waitFor()
    await report.getByText('1 image, near “Home”').waitFor()
    await accessible(ana)
    await Promise.all([ana.waitForEvent('load'), click('button', 'View documents')])
    await ana.getByRole('link', { name: 'Home' }).first().click()
    await has('# Home')
    await click('button', 'Preview')
    await click('link', 'All tasks')
    await until('the spreadsheet is open', async () => (await ana.title()).includes('Tasks'))
    return faults
  }
})
