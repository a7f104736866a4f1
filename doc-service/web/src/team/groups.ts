// An administrator's dialogs for groups.

import { request, requestAll } from '../api'
import type { Group, GroupPage, SignInMethods, TeamMember, TeamMemberPage } from '../generated/http'
import { messages } from '../messages'
import { openDialog, promptText } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { dropdown, entry, type Options, RequestRunner, replaceRows, withLabel } from '../ui/panel'

const labels = messages.team

/** The number of members that the summary of a group names. */
const NAMES_MAX = 8

/** Fetches all groups, and all members, including removed ones. */
export async function readTeam(): Promise<{ groups: Group[]; members: TeamMember[] }> {
  const [groups, members] = await Promise.all([requestAll<GroupPage>('/groups'), requestAll<TeamMemberPage>('/members')])
  return { groups: groups.data, members: members.data }
}

const belongs = (member: TeamMember, group: Group): boolean => member.groups?.includes(group.id) ?? false

/** Names a group's members. */
export function summary(group: Group, members: TeamMember[]): string {
  const names = members.filter(member => belongs(member, group)).map(({ name }) => name)
  const rest = names.length > NAMES_MAX ? [`+${names.length - NAMES_MAX}`] : []
  return [...names.slice(0, NAMES_MAX), ...rest].join(', ') || labels.groups.noMembers
}

/** Opens the list of groups. */
export async function openGroups(): Promise<void> {
  const { oidc: hasProvider } = await request<SignInMethods>('GET', '/session')
  const attempts = new RequestRunner()
  const list = h('ul', { class: 'entries', 'aria-label': labels.groups.title })
  const read = async (): Promise<void> => {
    const { groups, members } = await readTeam()
    const rows = groups.map(group => groupRow(group, members, attempts, read))
    fill(list, ...rows, groups.length === 0 && entry(labels.groups.empty, ''))
  }

  const name = h('input', { type: 'text', maxlength: 64, autocomplete: 'off' })
  const source = h('input', { type: 'text', autocomplete: 'off' })
  const create = attempts.button(labels.groups.create, async () => {
    await request('POST', '/groups', { body: { name: name.value.trim(), provider_group: source.value.trim() || null } })
    name.value = source.value = ''
    await read()
  })
  create.className = 'primary'
  create.type = 'submit'
  const fields = h(
    'div',
    { class: 'inviting' },
    withLabel(labels.name, name),
    hasProvider && withLabel(labels.groups.source, source),
  )
  openDialog(labels.groups.title, [fields, h('div', { class: 'choices' }, create), attempts.error, list]).className = 'medium'
  name.focus()
  void attempts.run(read)
}

function groupRow(group: Group, members: TeamMember[], attempts: RequestRunner, done: () => Promise<void>): HTMLElement {
  const { groups: text } = labels
  const path = `/groups/${group.id}`
  const save = (name: string): Promise<void> => request('PATCH', path, { body: { name } }).then(done)
  const rename = (): void => promptText(text.renameOf(group.name), labels.name, group.name, messages.history.save, save)
  const confirmDeletion = (): void => {
    const run = (): Promise<void> => request('DELETE', path).then(done)
    openDialog(text.deleteQuestion(group.name), [h('p', {}, text.deleteHint)], { label: text.delete, isDangerous: true, run })
  }
  const facts = [summary(group, members), group.provider_group != null && text.follows(group.provider_group)]
  return entry(
    group.name,
    facts.filter(Boolean).join(' · '),
    attempts.button(labels.members, () => openGroup(group, done), text.membersOf(group.name)),
    attempts.button(text.rename, rename, text.renameOf(group.name)),
    attempts.button(text.delete, confirmDeletion, `${text.delete}: ${group.name}`),
  )
}

/** Opens the list of a group's members. */
function openGroup(group: Group, onChange: () => Promise<void>): void {
  const attempts = new RequestRunner()
  const title = labels.groups.membersOf(group.name)
  const list = h('ul', { class: 'entries', 'aria-label': title })
  const canChange = group.provider_group == null
  const change = async (method: 'PUT' | 'DELETE', member: string): Promise<void> => {
    await request(method, `/groups/${group.id}/members/${member}`)
    await Promise.all([read(), onChange()])
  }
  const memberRow = ({ id, name }: TeamMember): HTMLElement =>
    entry(name, null, canChange && attempts.button(labels.remove, () => change('DELETE', id), `${labels.remove}: ${name}`))
  const addRow = (others: TeamMember[]): HTMLElement => {
    const names: Options<string> = others.map(({ id, name }) => [id, name])
    const person = dropdown(labels.addPerson, [['', labels.addPerson], ...names], '')
    const add = attempts.confirmButton([person], labels.add, () => change('PUT', person.value))
    return h('li', { class: 'add-people' }, person, add)
  }
  const read = async (): Promise<void> => {
    const members = (await readTeam()).members.filter(({ state }) => state !== 'removed')
    const inside = members.filter(member => belongs(member, group))
    const outside = members.filter(member => !belongs(member, group))
    const empty = inside.length === 0 && entry(labels.groups.noMembers, '')
    replaceRows(list, ...inside.map(memberRow), empty, canChange && outside.length > 0 && addRow(outside))
  }
  openDialog(title, [list, attempts.error])
  void attempts.run(read)
}
