// The dialog for a member's personal tokens.

import { request, requestAll } from '../api'
import type { DocumentList, IssuedPersonalToken, PersonalToken, PersonalTokenPage } from '../generated/http'
import { messages } from '../messages'
import { LIMITED_ROLES, roleAndExpiry } from '../share/dialog'
import { copyField, openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { entry, RequestRunner, withLabel } from '../ui/panel'

const labels = messages.team

/** The lifetimes that a token can have, in days. The first is the default. */
const TOKEN_DAYS = [30, 7, 90, 365]

/** Opens a member's tokens. Members can only create their own. */
export function openTokens(member: string, name: string, isOwn: boolean): void {
  const attempts = new RequestRunner()
  const path = `/members/${member}/tokens`
  const list = h('ul', { class: 'entries', 'aria-label': labels.tokens.title })
  const made = h('div', { role: 'status' })
  const row = (token: PersonalToken): HTMLElement => {
    const scope = token.documents.length === 0 ? labels.allDocuments : labels.tokens.documents(token.documents.length)
    const revoke = async (): Promise<void> => {
      await request('DELETE', `${path}/${token.id}`)
      fill(made)
      await read()
    }
    const button = attempts.button(messages.revoke, revoke, labels.tokens.revokeOf(token.name))
    return entry(token.name, `${scope} · ${roleAndExpiry(token)}`, button)
  }
  const read = async (): Promise<void> => {
    const { data: tokens } = await requestAll<PersonalTokenPage>(path)
    fill(list, ...tokens.map(row), tokens.length === 0 && entry(labels.tokens.empty, ''))
  }
  const form = isOwn ? tokenForm(path, attempts, made, read) : []
  openDialog(labels.tokens.titleOf(name), [...form, attempts.error, list]).className = 'medium'
  void attempts.run(read)
}

function tokenForm(path: string, attempts: RequestRunner, made: HTMLElement, done: () => Promise<void>): HTMLElement[] {
  const name = h('input', { type: 'text', maxlength: 64, autocomplete: 'off' })
  const role = h('select', {}, ...LIMITED_ROLES.map(value => h('option', { value }, messages.roles[value])))
  const scope = h('select', {}, h('option', { value: '' }, labels.allDocuments))
  const expires = h('select', {}, ...TOKEN_DAYS.map(days => h('option', { value: `${days}d` }, labels.inDays(days))))
  void attempts.run(async () => {
    const { data: recent } = await request<DocumentList>('GET', '/documents?view=recent')
    scope.append(...recent.map(({ id, title }) => h('option', { value: id }, title)))
  })

  const create = attempts.button(labels.tokens.create, async () => {
    const documents = scope.value === '' ? null : [scope.value]
    const body = { name: name.value.trim(), role: role.value, expires_in: expires.value, documents }
    const { token } = await request<IssuedPersonalToken>('POST', path, { body })
    fill(made, copyField(labels.token, token), h('p', { class: 'hint' }, labels.tokenHint))
    name.value = ''
    await done()
  })
  create.className = 'primary'
  create.type = 'submit'
  const fields = h(
    'div',
    { class: 'inviting' },
    withLabel(labels.name, name),
    withLabel(labels.role, role),
    withLabel(labels.auditDocument, scope),
    withLabel(messages.linkEnds, expires),
  )
  return [h('p', { class: 'hint' }, labels.tokens.hint), fields, h('div', { class: 'choices' }, create), made]
}
