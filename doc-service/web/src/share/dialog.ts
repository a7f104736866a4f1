// The share dialog. It shows either the document's URL, or the existing share links and a form for creating a
// link with a role and an expiry.

import { documentPath, pagePath, ROOT } from '../address'
import { type DocumentInfo, request, requestAll } from '../api'
import type { Access, CreateLinkResponse, LinkList, ShareLink } from '../generated/http'
import { messages } from '../messages'
import { requestAccessButton } from '../team/inbox'
import { tokenFor } from '../tokens'
import { copyField, openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { icon } from '../ui/icons'
import { entry, RequestRunner } from '../ui/panel'
import { formatDay } from '../ui/time'
import { UserList } from './members'

/** The roles of links and personal tokens, which can neither share nor delete. */
export const LIMITED_ROLES = ['read', 'comment', 'write'] as const

/** The lifetimes that a link can have, in days. The first is the default. */
const LINK_DAYS = [7, 30, 1]

/** Describes the role and the expiry of a link or a token. */
export const roleAndExpiry = ({ role, expires }: Pick<ShareLink, 'role' | 'expires'>): string =>
  `${messages.roles[role]} · ${expires == null ? messages.neverExpires : messages.until(formatDay(expires))}`

/** Returns the options for a link's lifetime. */
function lifetimeOptions(maxDays?: number | null): HTMLElement[] {
  const option = (days: number): HTMLElement => h('option', { value: `${days}d` }, messages.team.inDays(days))
  const longest = maxDays == null ? h('option', { value: '' }, messages.team.never) : option(maxDays)
  return [...LINK_DAYS.filter(days => maxDays == null || days < maxDays).map(option), longest]
}

/** Opens the dialog. */
export function openShareDialog(info: DocumentInfo, access: Access): void {
  const title = messages.shareTitle(info.title)
  const address = copyField(messages.address, location.origin + pagePath(info.id), messages.copyLink)
  if (access.links) {
    const attempts = new RequestRunner()
    const [document, path] = [info.id, `${documentPath(info.id)}/sharing`]
    const quarantine = h('div')
    const confirm = async (): Promise<void> => {
      await request('PATCH', path, { body: {}, document })
      await showQuarantine()
    }
    const showQuarantine = async (): Promise<void> => {
      const now = await request<DocumentInfo>('GET', documentPath(document), { document })
      const review = [
        h('p', { class: 'error' }, messages.team.quarantineHint),
        attempts.button(messages.team.confirmAccess, confirm),
      ]
      fill(quarantine, ...(now.quarantined === true ? review : []))
    }
    const people = access.team === true && new UserList({ path, document, onRead: showQuarantine }, attempts).element
    const links = new Links(info)
    openDialog(title, [
      quarantine,
      people,
      attempts.error,
      address,
      h('p', { class: 'hint' }, messages.plainLinkHint),
      links.hiddenWarning,
      links.embedsWarning,
      info.keep_deleted === true && h('p', { class: 'hint' }, messages.team.sharesDeleted),
      links.element,
    ])
    return
  }
  const canRequest = access.member != null && ['read', 'comment'].includes(access.role)
  const hint = tokenFor(info.id) === null ? messages.openToAll : messages.onlyAdminsShare
  openDialog(title, [address, h('p', { class: 'hint' }, hint), canRequest && requestAccessButton(info.id)])
}

/** The form for a new link, and the list of all links. */
class Links {
  readonly element: HTMLElement
  readonly hiddenWarning = h('p', { class: 'hint warning', hidden: true })
  readonly embedsWarning = h('p', { class: 'hint warning', hidden: true }, messages.team.sharesEmbeds)
  private readonly forbidden = h('p', { class: 'hint', hidden: true }, messages.team.guestLinks.forbidden)
  private readonly form = h('div', { class: 'new-link' })
  private readonly path: string
  private readonly made = h('div', { role: 'status' })
  private readonly list = h('ul', { class: 'entries links', 'aria-label': messages.links })
  private readonly attempts = new RequestRunner()
  private readonly role = h('select', {}, ...LIMITED_ROLES.map(role => h('option', { value: role }, messages.roles[role])))

  private readonly expires = h('select', {}, ...lifetimeOptions())

  private readonly name = h('input', { type: 'text', maxlength: 64, placeholder: messages.anybody, autocomplete: 'off' })

  constructor(private readonly info: DocumentInfo) {
    this.path = `${documentPath(info.id)}/links`
    this.hiddenWarning.textContent = info.kind === 'sheet' ? messages.team.sharesHidden : messages.team.sharesHiddenText
    this.form.append(
      h(
        'div',
        { class: 'fields' },
        h('label', { class: 'field' }, messages.team.role, this.role),
        h('label', { class: 'field' }, messages.linkEnds, this.expires),
        h('label', { class: 'field' }, messages.nameInLink, this.name),
      ),
      h(
        'button',
        { type: 'button', class: 'primary', onclick: () => this.attempts.run(() => this.create()) },
        icon('link'),
        messages.makeLink,
      ),
    )
    const heading = h('h3', {}, messages.newGuestLink)
    this.element = h('div', { class: 'sharing' }, heading, this.forbidden, this.form, this.made, this.attempts.error, this.list)
    void this.attempts.run(() => this.read())
  }

  private async create(): Promise<void> {
    const body = { role: this.role.value, name: this.name.value.trim() || null, expires_in: this.expires.value || null }
    const link = await request<CreateLinkResponse>('POST', this.path, { body, document: this.info.id })
    fill(
      this.made,
      copyField(messages.newLink, location.origin + ROOT + link.address),
      h('p', { class: 'hint' }, messages.onlyOnce),
    )
    await this.read()
  }

  private async read(): Promise<void> {
    const { data: links, has_hidden, has_embeds, policy } = await requestAll<LinkList>(this.path, { document: this.info.id })
    this.hiddenWarning.hidden = !has_hidden
    this.embedsWarning.hidden = !has_embeds
    this.forbidden.hidden = policy.allowed
    this.form.hidden = !policy.allowed
    if (policy.max_days != null) fill(this.expires, ...lifetimeOptions(policy.max_days))
    fill(this.list, ...links.map(link => this.row(link)))
  }

  private row(link: ShareLink): HTMLElement {
    const name = link.name ?? messages.anybody
    const revoke = async (): Promise<void> => {
      await request('DELETE', `${this.path}/${encodeURIComponent(link.id)}`, { document: this.info.id })
      await this.read()
    }
    return entry(name, roleAndExpiry(link), this.attempts.button(messages.revoke, revoke, messages.revokeLinkOf(name)))
  }
}
