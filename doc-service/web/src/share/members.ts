// The members and groups who have access to a document or a folder.

import { request, WAIT_MS } from '../api'
import type { AccessRole, EffectiveAccess, InheritedGrant, SharingChange } from '../generated/http'
import { messages } from '../messages'
import { readTeam, summary } from '../team/groups'
import { fill, h } from '../ui/dom'
import { dropdown, entry, type Options, type RequestRunner, replaceRows } from '../ui/panel'
import { confirmWiderAccess, memberList, roleName } from './preview'

const labels = messages.team

type Permission = AccessRole | 'none' | 'owner'

const ROLES = Object.entries(messages.roles) as Options<AccessRole>

/** The choices for a group, or for all members. */
const SHARED_RIGHTS: Options<Permission> = [['none', labels.noAccess], ...ROLES]

const RIGHTS: Options<Permission> = [...SHARED_RIGHTS, ['owner', labels.owns]]

/** The key of the grant for applications' workspace tokens. */
const APPLICATIONS = 'applications'

/** A document or a folder. */
interface Subject {
  /** The path of its sharing settings. */
  path: string
  document?: string
  /** Called whenever the settings have been read. */
  onRead?: (access: EffectiveAccess) => Promise<void> | void
}

/** Shows who has access and why, and changes the grants. */
export class UserList {
  private readonly grants = h('ul', { class: 'entries permissions', 'aria-label': labels.members })
  private readonly result = h('details', { class: 'effective' })
  readonly element = h('div', {}, this.grants, this.result)

  constructor(
    private readonly subject: Subject,
    private readonly attempts: RequestRunner,
  ) {
    void attempts.run(() => this.read())
  }

  /** Applies a change. If it benefits members whom it does not name, the user must confirm that first. */
  async change(change: SharingChange, namesMember = false): Promise<void> {
    const { path, document } = this.subject
    if (namesMember || (await confirmWiderAccess(path, { sharing: change }, document)))
      await request('PATCH', path, { body: change, document, wait: WAIT_MS.work })
    await this.read()
  }

  private async read(): Promise<void> {
    const { path, document, onRead } = this.subject
    const [access, { members, groups }] = await Promise.all([request<EffectiveAccess>('GET', path, { document }), readTeam()])
    const { owner, workspace, people = {} } = access.sharing
    const others = members.filter(({ id, state }) => id !== owner && state !== 'removed')
    const candidates = [
      ...others.map(({ id, name }) => ({ id, name, facts: null, rights: RIGHTS })),
      ...groups.map(group => ({
        id: group.id,
        name: labels.groups.label(group.name),
        facts: summary(group, members),
        rights: SHARED_RIGHTS,
      })),
    ]
    const applications = { id: APPLICATIONS, name: messages.access.applications, facts: null, rights: SHARED_RIGHTS }
    const named = [...candidates, applications].filter(({ id }) => id in people)
    const rest = candidates.filter(({ id }) => !(id in people))

    const grant = (id: string | null, right: Permission): Promise<void> =>
      this.change(changeOf(id, right), right === 'none' || others.some(member => member.id === id))
    const row = (name: string, facts: string | null, rights: typeof RIGHTS, right: Permission, id: string | null): HTMLElement =>
      entry(
        name,
        facts,
        this.attempts.setting(name, rights, right, chosen => grant(id, chosen)),
      )
    const ownerName = owner === '' ? messages.access.team : (members.find(({ id }) => id === owner)?.name ?? messages.someone)
    replaceRows(
      this.grants,
      entry(ownerName, null, h('span', { class: 'quiet' }, labels.owns)),
      ...access.inherited.map(inheritedRow),
      ...named.map(({ id, name, facts, rights }) => row(name, facts, rights, people[id]!, id)),
      row(labels.everybody, inheritedByEveryone(access), SHARED_RIGHTS, workspace ?? 'none', null),
      rest.length > 0 && addPeopleRow(rest, this.attempts, grant),
    )
    fill(this.result, h('summary', {}, messages.access.members(access.members.length)), memberList(access.members))
    await onRead?.(access)
  }
}

function inheritedRow({ grantee, name, role, folder }: InheritedGrant): HTMLElement {
  const { administrators, applications, from, fromTeam } = messages.access
  const titles = { member: name, group: labels.groups.label(name), everyone: labels.everybody, administrators, applications }
  return entry(titles[grantee], folder == null ? fromTeam : from(folder), h('span', { class: 'quiet' }, roleName(role)))
}

/** Keeps "No access" for all members from being misread when a folder gives them access. */
const inheritedByEveryone = ({ inherited }: EffectiveAccess): string | null =>
  inherited.some(({ grantee }) => grantee === 'everyone') ? messages.access.besidesFolder : null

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
