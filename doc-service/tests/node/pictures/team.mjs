// A small team and its documents, including the sample documents from `cargo xtask run`.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { binary, client, ROOT, run, startService, temporaryDirectory } from './servers.mjs'

/** How long the apps show an API client after its last edit. */
export const API_PRESENCE_MS = 10_000

const sample = name => readFileSync(join(ROOT, 'xtask/src/run', name), 'utf8')

/** Starts a service, and returns its three signed-in members. */
export async function startTeam () {
  const data = temporaryDirectory()
  const secret = ['--secret-file', join(data, 'secret')]
  const url = await startService('--data', data, ...secret)
  const admin = client(url, String(run(binary('rustidocs-server'), ['token', '--everything', '--role', 'admin', ...secret])).trim())
  const invite = async name => {
    const { address } = await admin('POST /members', { name, role: 'write' })
    const { token, member } = await client(url)('POST /session', { invitation: address.split('#join=')[1] })
    return { name, url, token, id: member.id, api: client(url, token) }
  }
  const team = { ana: await invite('Ana Ruiz'), ben: await invite('Ben Carter'), mei: await invite('Mei Chen') }
  await createDocuments(admin, team)
  await sleep(API_PRESENCE_MS)
  return team
}

async function createDocuments (admin, { ana, ben, mei }) {
  const folders = {}
  for (const name of ['People', 'Marketing']) {
    folders[name] = (await ana.api('POST /folders', { name, parent_id: 'team' })).id
    await ana.api(`PATCH /folders/${folders[name]}/sharing`, { workspace: 'write' })
  }
  const create = async (owner, id, title, content, folder) => {
    const isText = typeof content === 'string'
    await admin('POST /documents', { kind: isText ? 'text' : 'sheet', id, title })
    const people = Object.fromEntries([ana, ben, mei].filter(user => user !== owner).map(user => [user.id, 'write']))
    await admin(`PUT /documents/${id}/sharing`, { owner: owner.id, workspace: null, people })
    await owner.api(`POST /documents/${id}/commands`, { commands: isText ? [{ do: 'append', text: content }] : content })
    if (folder !== undefined) await owner.api(`PATCH /documents/${id}`, { folder_id: folders[folder] })
  }
  await create(mei, 'handbook', 'Team handbook', '# Team handbook\n\nEveryone has a yearly **training budget**.', 'People')
  await create(ben, 'beta', 'Beta customers', [{ do: 'append_rows', values: [['Customer', 'Seats']] }], 'Marketing')
  await create(mei, 'press', 'Press release', '# Press release\n\nOur spring release is here.', 'Marketing')

  await create(ben, 'budget', 'Sample budget', JSON.parse(sample('budget.json')))
  const { data: [{ address }] } = await ben.api('GET /documents/budget/charts')
  const withChart = text => text.replace('CHART_ID', address.split('/').at(-1))
  await ben.api('POST /documents/budget/commands', { commands: JSON.parse(withChart(sample('chart.json'))) })
  await create(ana, 'notes', 'Welcome', withChart(sample('welcome.md')))

  const plan = withChart(readFileSync(new URL('plan.md', import.meta.url), 'utf8'))
  const [date, task] = ['April 14', '- [ ] Invite the press\n']
  await create(ana, 'plan', 'Spring launch plan', plan.replace(date, 'March 30').replace(task, ''))
  await ana.api('POST /documents/plan/revisions', { name: 'First draft' })
  await ben.api('POST /documents/plan/commands', { commands: [{ do: 'replace', find: 'March 30', with: date }] })
  await mei.api('POST /documents/plan/commands', { commands: [{ do: 'insert', after: 'product video\n', text: task }] })
  const { thread } = await mei.api('POST /documents/plan/comments', { do: 'add', find: '$900 over budget', text: 'Can we cover this from Ads?' })
  await ana.api('POST /documents/plan/comments', { do: 'reply', thread: thread.id, text: 'Yes, there’s $6,500 left.' })
  await ana.api('PUT /documents/plan/star')
}
