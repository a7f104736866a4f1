// The members and groups who have access to a document or a folder.

import { request, WAIT_MS } from '../api'
import type { AccessRole, Sharing, SharingChange } from '../generated/http'
import { messages } from '../messages'
import { readTeam, summary } from '../team/groups'
import { h } from '../ui/dom'
import { dropdown, entry, type Options, type RequestRunner, replaceRows } from '../ui/panel'

const labels = messages.team

type Permission = AccessRole | 'none' | 'owner'

const ROLES = Object.entries(messages.roles) as Options<AccessRole>

/** The choices for a group, or for all members. */
const SHARED_RIGHTS: Options<Permission> = [['none', labels.noAccess], ...ROLES]

const RIGHTS: Options<Permission> = [...SHARED_RIGHTS, ['owner', labels.owns]]

/** A document or a folder. */
interface Subject {
  /** Fetches the current settings. */
  read: () => Promise<Sharing>
  /** The path for changing them. */
  path: string
  document?: string
}

/** Returns the member list. If there is no owner yet, `self` becomes the owner. */
export function userList(
  { path, document, ...subject }: Subject,
  self: string | undefined,
  attempts: RequestRunner,
): HTMLElement {
  const list = h('ul', { class: 'entries permissions', 'aria-label': labels.members })
  const current = async (): Promise<Required<Sharing> | undefined> => {
    const sharing = await subject.read()
    const owner = sharing.owner || self
    return owner === undefined ? undefined : { workspace: null, people: {}, ...sharing, owner }
  }
  const grant =
    (member: string | null) =>
    async (right: Permission): Promise<void> => {
      await request('PATCH', path, { body: changeOf(member, right), document, wait: WAIT_MS.work })
      await read()
    }
  const read = async (): Promise<void> => {
    const [sharing, { members, groups }] = await Promise.all([current(), readTeam()])
    if (sharing === undefined) return
    const others = members.filter(({ id, state }) => id !== sharing.owner && state !== 'removed')
    const candidates = [
      ...others.map(({ id, name }) => ({ id, name, facts: null, rights: RIGHTS })),
      ...groups.map(group => ({
        id: group.id,
        name: labels.groups.label(group.name),
        facts: summary(group, members),
        rights: SHARED_RIGHTS,
      })),
    ]
    const named = candidates.filter(({ id }) => id in sharing.people)
    const rest = candidates.filter(({ id }) => !(id in sharing.people))
    const row = (name: string, facts: string | null, rights: typeof RIGHTS, right: Permission, id: string | null): HTMLElement =>
      entry(name, facts, attempts.setting(name, rights, right, grant(id)))
    replaceRows(
      list,
      entry(
        members.find(({ id }) => id === sharing.owner)?.name ?? messages.someone,
        null,
        h('span', { class: 'quiet' }, labels.owns),
      ),
      ...named.map(({ id, name, facts, rights }) => row(name, facts, rights, sharing.people[id]!, id)),
      row(labels.everybody, null, SHARED_RIGHTS, sharing.workspace ?? 'none', null),
      rest.length > 0 && addPeopleRow(rest, attempts, (id, role) => grant(id)(role)),
    )
  }
  void attempts.run(read)
  return list
}

/** Describes a new permission for a member, a group or everyone. Other grants stay as they are. */
function changeOf(member: string | null, right: Permission): SharingChange {
  if (right === 'owner') return { owner: member }
  const role = right === 'none' ? null : right
  return member === null ? { workspace: role } : { people: { [member]: role } }
}

/** Creates the form for giving one of these members or groups access. */
function addPeopleRow(
  members: { id: string; name: string }[],
  attempts: RequestRunner,
  grant: (member: string, role: AccessRole) => Promise<void>,
): HTMLElement {
  const names: Options<string> = members.map(({ id, name }) => [id, name])
  const person = dropdown(labels.addPerson, [['', labels.addPerson], ...names], '')
  const role = dropdown(labels.accessLevel, [['', labels.accessLevel], ...ROLES], '')
  const add = attempts.confirmButton([person, role], labels.add, () => grant(person.value, role.value as AccessRole))
  return h('li', { class: 'add-people' }, person, role, add)
}
