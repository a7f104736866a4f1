// An administrator's dialog for all share links, and the rules for them.

import { documentPath } from '../address'
import { request, requestAll, WAIT_MS } from '../api'
import type { DocumentLink, DocumentLinkPage, LinkRules } from '../generated/http'
import { messages } from '../messages'
import { roleAndExpiry } from '../share/dialog'
import { openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { entry, RequestRunner, withLabel } from '../ui/panel'

const labels = messages.team.guestLinks

/** The limits on the lifetime of links that are offered, in days. */
const LIMIT_DAYS = [1, 7, 30, 90, 365]

/** Opens the dialog. */
export async function openGuestLinks(): Promise<void> {
  const rules = await request<LinkRules>('GET', '/link-policy')
  const allowed = h('input', { type: 'checkbox' })
  allowed.checked = rules.allowed
  const days = [...new Set([...LIMIT_DAYS, ...(rules.max_days == null ? [] : [rules.max_days])])].sort((a, b) => a - b)
  const options = days.map(value => h('option', { value }, messages.team.inDays(value)))
  const lifetime = h('select', {}, ...options, h('option', { value: '' }, messages.team.never))
  lifetime.value = String(rules.max_days ?? '')
  const run = async (): Promise<void> => {
    const body = { allowed: allowed.checked, max_days: lifetime.value === '' ? null : Number(lifetime.value) }
    await request('PUT', '/link-policy', { body })
  }

  const attempts = new RequestRunner()
  const list = h('ul', { class: 'entries', 'aria-label': labels.title })
  const row = (link: DocumentLink): HTMLElement => {
    const name = link.name ?? messages.anybody
    const revoke = (): Promise<void> => request('DELETE', `${documentPath(link.document)}/links/${link.id}`).then(read)
    const button = attempts.button(messages.revoke, revoke, `${link.title}: ${messages.revokeLinkOf(name)}`)
    return entry(link.title, `${name} · ${roleAndExpiry(link)}`, button)
  }
  const read = async (): Promise<void> => {
    const { data: links } = await requestAll<DocumentLinkPage>('/links', { wait: WAIT_MS.work })
    fill(list, ...links.map(row), links.length === 0 && entry(labels.empty, ''))
  }

  const form = [h('label', { class: 'check' }, allowed, labels.allow), withLabel(labels.lifetime, lifetime)]
  const content = [...form, h('p', { class: 'hint' }, labels.hint), attempts.error, list]
  openDialog(labels.title, content, { label: messages.history.save, run }).className = 'medium'
  void attempts.run(read)
}
