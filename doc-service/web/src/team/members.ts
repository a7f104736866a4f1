// Admin dialogs for team members and the audit log.

import { request, requestAll, requestFile, WAIT_MS } from '../api'
import { save } from '../files'
import { ERASED_NAME } from '../generated/constants'
import type { AccessRole, AuditEntryPage, Budget, BudgetUsage, DocumentList, TeamMember, TeamMemberPage } from '../generated/http'
import { nameOf } from '../history/author'
import { messages } from '../messages'
import { openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { entry, RequestRunner, replaceRows, withLabel } from '../ui/panel'
import { formatMinute } from '../ui/time'
import { invitationFor, openSessions, promptForEmail, showCredential } from './account'
import { openGroups } from './groups'
import { openGuestLinks } from './guest-links'
import { openTokens } from './tokens'

const labels = messages.team

const ROLES = Object.entries(labels.roles) as [AccessRole, string][]

/** Fetches all members, including removed ones. */
export const readMembers = async (): Promise<TeamMember[]> => (await requestAll<TeamMemberPage>('/members')).data

/** Opens the member list. `self` is the current user's id. */
export function openMembers(self?: string): void {
  const attempts = new RequestRunner()
  const [list, made] = [h('ul', { class: 'entries', 'aria-label': labels.members }), h('div', { role: 'status' })]
  const read = async (): Promise<void> => {
    const members = await readMembers()
    const removed = members.filter(({ state, name }) => state === 'removed' && name !== ERASED_NAME)
    replaceRows(list, ...members.filter(({ state }) => state !== 'removed').map(row), ...removed.map(removedRow))
  }
  const removedRow = ({ id, name, email }: TeamMember): HTMLElement => {
    const run = async (): Promise<void> => {
      await request('DELETE', `/members/${id}/personal-data`, { wait: WAIT_MS.work })
      await attempts.run(read)
    }
    const confirm = (): void => {
      openDialog(labels.eraseQuestion(name), [h('p', {}, labels.eraseHint)], { label: labels.erase, isDangerous: true, run })
    }
    const facts = [email, labels.states.removed].filter(Boolean).join(' · ')
    return entry(name, facts, attempts.button(labels.erase, confirm, `${labels.erase}: ${name}`))
  }
  const row = ({ id, name, email, role, state, suspended, budget }: TeamMember): HTMLElement => {
    const path = `/members/${id}`
    const facts = [email, suspended ? labels.suspended : labels.states[state]].filter(Boolean).join(' · ')
    const limits = attempts.button(labels.budget.title, () => openBudget(path, name, budget, read), labels.budget.titleOf(name))
    const changeEmail = async (): Promise<void> => promptForEmail(labels.emailOf(name), id, email, read)
    const address = state !== 'program' && attempts.button(labels.email, changeEmail, labels.emailOf(name))
    if (id === self) return entry(name, facts, h('span', { class: 'quiet' }, labels.roles[role]), address, limits)
    const run = async (): Promise<void> => {
      await request('DELETE', path)
      await attempts.run(read)
    }
    const confirmAction = (): void => {
      const hints = [labels.removeHint, self !== undefined && labels.newOwnerHint].map(hint => hint && h('p', {}, hint))
      openDialog(labels.removeQuestion(name), hints, { label: labels.remove, isDangerous: true, run })
    }
    const invite = async (): Promise<void> => {
      fill(made, h('b', {}, name), ...(await invitationFor(id)))
      made.scrollIntoView({ block: 'nearest' })
    }
    const toggle = suspended ? labels.reinstate : labels.suspend
    const suspend = (): Promise<void> => request('PATCH', path, { body: { suspended: !suspended } }).then(read)
    return entry(
      name,
      facts,
      state !== 'program' && attempts.button(labels.inviteAgain, invite, `${labels.inviteAgain}: ${name}`),
      state === 'active' && attempts.button(labels.sessions, () => openSessions(id, name), labels.sessionsOf(name)),
      state === 'active' && attempts.button(labels.tokens.title, () => openTokens(id, name, false), labels.tokens.titleOf(name)),
      attempts.setting(`${labels.role}: ${name}`, ROLES, role, role => request('PATCH', path, { body: { role } }).then(read)),
      address,
      limits,
      attempts.button(toggle, suspend, `${toggle}: ${name}`),
      attempts.button(labels.remove, confirmAction, `${labels.remove}: ${name}`),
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
  const invite = attempts.button(labels.invite, add(false))
  invite.className = 'primary'
  openDialog(labels.members, [
    h('div', { class: 'inviting' }, withLabel(labels.name, name), withLabel(labels.email, email), withLabel(labels.role, role)),
    h(
      'div',
      { class: 'choices' },
      invite,
      attempts.button(labels.addProgram, add(true)),
      attempts.button(labels.groups.title, openGroups),
      attempts.button(labels.guestLinks.title, openGuestLinks),
    ),
    made,
    attempts.error,
    list,
  ]).className = 'members'
  name.focus()
  void attempts.run(read)
}

/** Shows and changes the budget of the member at `path`. */
async function openBudget(path: string, name: string, budget: Budget, done: () => Promise<void>): Promise<void> {
  const usage = await request<BudgetUsage>('GET', `${path}/usage`, { wait: WAIT_MS.work })
  const mib = (bytes: number): number => Math.ceil(bytes / 2 ** 20)
  const parts = Object.keys(labels.budget.fields) as (keyof Budget)[]
  const inputs = parts.map(part => [part, h('input', { type: 'number', min: 1, required: true, value: budget[part] })] as const)
  const run = async (): Promise<void> => {
    const budget = Object.fromEntries(inputs.map(([part, input]) => [part, input.valueAsNumber]))
    await request('PATCH', path, { body: { budget } })
    await done()
  }
  const fields = h('div', { class: 'inviting' }, ...inputs.map(([part, input]) => withLabel(labels.budget.fields[part], input)))
  const hint = h('p', { class: 'hint' }, labels.budget.hint(mib(usage.memory_bytes), mib(usage.storage_bytes)))
  openDialog(labels.budget.titleOf(name), [fields, hint], { label: messages.history.save, run })
}

/** Opens the audit log. */
export function openAudit(): void {
  const attempts = new RequestRunner()
  const list = h('ul', { class: 'entries', 'aria-label': labels.audit })
  const filter = (all: string): HTMLSelectElement =>
    h('select', { onchange: () => void attempts.run(() => read(null)) }, h('option', { value: '' }, all))
  const [user, document] = [filter(labels.allUsers), filter(labels.allDocuments)]
  const query = (cursor: string | null): string => {
    const parts = Object.entries({ user: user.value, document: document.value, cursor: cursor ?? '' })
    return new URLSearchParams(parts.filter(([, value]) => value !== '')).toString()
  }
  const offer = (select: HTMLSelectElement, value: string | null | undefined, label: string): void => {
    if (value != null && ![...select.options].some(it => it.value === value)) select.append(h('option', { value }, label))
  }
  let next: string | null = null
  const read = async (cursor: string | null): Promise<void> => {
    const asked = query(cursor)
    const page = await request<AuditEntryPage>('GET', `/audit?${asked}`, { wait: WAIT_MS.work })
    if (asked !== query(cursor)) return
    if (cursor === null) fill(list, page.data.length === 0 && page.next_cursor === null && entry(labels.noActivity, ''))
    for (const { time, action, by, from, document: id, detail, repeats } of page.data) {
      const facts = [formatMinute(time), from, detail, id, repeats != null && labels.repeats(repeats)]
      list.append(entry(`${nameOf(by)} ${labels.actions[action]}`, facts.filter(Boolean).join(' · ')))
      // Share links and deleted documents are only known from the log.
      offer(user, by.link ?? by.id, nameOf(by))
      offer(document, id, id ?? '')
    }
    next = page.next_cursor
    older.hidden = next === null
  }
  const older = attempts.button(messages.history.older, () => read(next))
  older.hidden = true
  const download = attempts.button(labels.exportAudit, async () =>
    save((await requestFile(`/audit/export?${query(null)}`, '')).content, 'audit-log.csv'),
  )
  const filters = h(
    'div',
    { class: 'inviting' },
    withLabel(labels.auditUser, user),
    withLabel(labels.auditDocument, document),
    download,
  )
  openDialog(labels.audit, [filters, list, attempts.error, older]).className = 'medium'
  void attempts.run(async () => {
    const [members, listed] = await Promise.allSettled([readMembers(), requestAll<DocumentList>('/documents')])
    if (members.status === 'fulfilled') for (const { id, name } of members.value) offer(user, id, name)
    if (listed.status === 'fulfilled') for (const { id, title } of listed.value.data) offer(document, id, title)
    await read(null)
  })
}
