// Admin dialogs for team members and the audit log.

import { request } from '../api'
import type { AccessRole, AuditList, MemberList, TeamMember } from '../generated/http'
import { nameOf } from '../history/author'
import { messages } from '../messages'
import { openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { entry, RequestRunner } from '../ui/panel'
import { formatMinute } from '../ui/time'
import { invitationFor, openSessions, showCredential } from './account'

const words = messages.team

const ROLES = Object.entries(words.roles) as [AccessRole, string][]

/** Fetches all members, including removed ones. */
export const readMembers = async (): Promise<TeamMember[]> => (await request<MemberList>('GET', '/members')).members

/** Opens the member list. `self` is the current user's id. */
export function openMembers(self?: string): void {
  const attempts = new RequestRunner()
  const [list, made] = [h('ul', { class: 'entries', 'aria-label': words.members }), h('div', { role: 'status' })]
  const read = async (): Promise<void> => fill(list, ...(await readMembers()).filter(({ state }) => state !== 'removed').map(row))
  const row = ({ id, name, email, role, state, suspended }: TeamMember): HTMLElement => {
    const path = `/members/${id}`
    const facts = [email, suspended ? words.suspended : words.states[state]].filter(Boolean).join(' · ')
    if (id === self) return entry(name, facts, h('span', { class: 'quiet' }, words.roles[role]))
    const run = async (): Promise<void> => {
      await request('DELETE', path)
      await attempts.run(read)
    }
    const confirmAction = (): void => {
      const hints = [words.removeHint, self !== undefined && words.newOwnerHint].map(hint => hint && h('p', {}, hint))
      openDialog(words.removeQuestion(name), hints, { label: words.remove, isDangerous: true, run })
    }
    const invite = async (): Promise<void> => {
      fill(made, h('b', {}, name), ...(await invitationFor(id)))
      made.scrollIntoView({ block: 'nearest' })
    }
    const toggle = suspended ? words.reinstate : words.suspend
    const suspend = (): Promise<void> => request('PATCH', path, { body: { suspended: !suspended } }).then(read)
    return entry(
      name,
      facts,
      state !== 'program' && attempts.button(words.inviteAgain, invite, `${words.inviteAgain}: ${name}`),
      state === 'active' && attempts.button(words.sessions, () => openSessions(id, name), words.sessionsOf(name)),
      attempts.choice(`${words.role}: ${name}`, ROLES, role, role => request('PATCH', path, { body: { role } })),
      attempts.button(toggle, suspend, `${toggle}: ${name}`),
      attempts.button(words.remove, confirmAction, `${words.remove}: ${name}`),
    )
  }
  const field = (): HTMLInputElement => h('input', { type: 'text', maxlength: 64, autocomplete: 'off' })
  const [name, email] = [field(), field()]
  const role = h('select', {}, ...ROLES.map(([value, label]) => h('option', { value }, label)))
  const add = (program: boolean) => async (): Promise<void> => {
    const body = { name: name.value.trim(), email: email.value.trim() || null, role: role.value, program }
    fill(made, h('b', {}, body.name), ...showCredential(await request('POST', '/members', { body })))
    name.value = email.value = ''
    await read()
  }
  const invite = attempts.button(words.invite, add(false))
  invite.className = 'primary'
  const withLabel = (label: string, control: HTMLElement): HTMLElement => h('label', { class: 'field' }, label, control)
  openDialog(words.members, [
    h('div', { class: 'inviting' }, withLabel(words.name, name), withLabel(words.email, email), withLabel(words.role, role)),
    h('div', { class: 'choices' }, invite, attempts.button(words.addProgram, add(true))),
    made,
    attempts.error,
    list,
  ]).className = 'members'
  name.focus()
  void attempts.run(read)
}

/** Opens the audit log. */
export function openAudit(): void {
  const attempts = new RequestRunner()
  const list = h('ul', { class: 'entries', 'aria-label': words.audit })
  let query = ''
  const read = async (): Promise<void> => {
    const { entries, more } = await request<AuditList>('GET', `/audit${query}`)
    for (const { id, time, action, by, from, document, detail } of entries) {
      list.append(
        entry(`${nameOf(by)} ${words.actions[action]}`, [formatMinute(time), from, detail, document].filter(Boolean).join(' · ')),
      )
      query = `?before=${id}`
    }
    older.hidden = !more
  }
  const older = attempts.button(messages.history.older, read)
  older.hidden = true
  openDialog(words.audit, [list, attempts.error, older]).className = 'medium'
  void attempts.run(read)
}
