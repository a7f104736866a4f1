// Signing in and out.

import { isAccessDenied } from '../access'
import { LIST_PATH, ROOT } from '../address'
import { type RequestError, request, requestAll } from '../api'
import { discard, unsent } from '../comments/unsent'
import { deleteEdits, hasEdits } from '../database'
import type {
  Access,
  EmailChangeStatus,
  IssuedCredential,
  MemberSession,
  SessionList,
  SignInMethods,
  TeamMemberPage,
} from '../generated/http'
import { messages } from '../messages'
import { deleteCopies } from '../offline/copies'
import { claimsOf, clearTokens, hasSession } from '../tokens'
import { copyField, openDialog, promptText } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import type { MenuItem } from '../ui/menu'
import { entry, RequestRunner } from '../ui/panel'
import { formatDay } from '../ui/time'
import { renameMember } from './name'

const labels = messages.team

/** Extracts and removes an invitation from the page URL. */
export function acceptInvitation(): string | null {
  const invitation = /^#join=(.+)/.exec(location.hash)?.[1] ?? null
  if (invitation !== null) history.replaceState(null, '', location.pathname)
  return invitation
}

/** Shows an invitation. It is single-use, so require a click: an email client may open it for a preview. */
export async function showInvitation(invitation: string): Promise<void> {
  const { sub, name = messages.someone } = claimsOf(invitation)
  const current = hasSession() ? await currentMember() : null
  const isSwitch = current !== null && current.member !== sub
  const attempts = new RequestRunner()
  const join = attempts.button(isSwitch ? labels.switchAccount : labels.signIn, async () => {
    const needsProvider = await request('POST', '/session', { body: { invitation }, token: null }).then(
      () => false,
      (error: RequestError) => {
        if (error.status === 409) return true
        throw error.status === 401 ? new Error(labels.usedInvitation) : error
      },
    )
    // The offline copies may belong to another member.
    await (isSwitch ? clearLocalData() : deleteCopies())
    location.assign(needsProvider ? `${ROOT}/oidc` : LIST_PATH)
  })
  const stay = isSwitch && h('button', { type: 'button', onclick: () => location.assign(LIST_PATH) }, labels.staySignedIn)
  const [title, hint] = isSwitch
    ? [labels.switchQuestion(name), labels.switchHint(current.name ?? messages.someone, name)]
    : [labels.welcome, labels.welcomeHint]
  const warning = isSwitch && (await unsavedWarning())
  const preferred = stay || join
  preferred.className = 'primary'
  document.title = title
  const buttons = h('div', { class: 'choices' }, stay, join)
  fill(document.body, h('main', { class: 'empty' }, h('h1', {}, title), h('p', {}, hint), warning, buttons, attempts.error))
  preferred.focus()
}

/** Returns the signed-in member, or `null` if the session has ended. If in doubt, assumes that it has not. */
const currentMember = (): Promise<Partial<Access> | null> =>
  request<Access>('GET', '/access', { token: null }).catch(error => (isAccessDenied(error) ? null : {}))

const unsavedWarning = async (): Promise<HTMLElement | false> =>
  (unsent().length > 0 || (await hasEdits())) && h('p', { class: 'error' }, messages.kept.lostBySignOut)

/** Removes the user's data, so that this browser's next user cannot read it or send it under their own name. */
async function clearLocalData(): Promise<void> {
  clearTokens()
  await Promise.all([deleteCopies(), deleteEdits()])
  unsent().forEach(discard)
}

/** Returns a container that gets the service's sign-in methods, if it has any besides invitations. */
export function signInPrompt(): HTMLElement {
  const place = h('div', { class: 'choices' })
  const sendLink = async (email: string): Promise<void> => {
    await request('POST', '/session/link', { body: { email }, token: null })
    fill(place, h('p', { role: 'status' }, labels.mailLinkSent))
  }
  const askForEmail = (): void => promptText(labels.signIn, labels.email, '', labels.mailLink, sendLink)
  const onclick = (): void => location.assign(`${ROOT}/oidc?next=${encodeURIComponent(location.pathname.slice(ROOT.length))}`)
  void request<SignInMethods>('GET', '/session', { token: null }).then(
    ({ oidc, mail }) =>
      fill(
        place,
        oidc && h('button', { type: 'button', class: 'primary', onclick }, labels.signIn),
        mail && h('button', { type: 'button', class: oidc ? '' : 'primary', onclick: askForEmail }, labels.mailLink),
      ),
    // The page already reports the outage.
    () => {},
  )
  return place
}

/** Creates a new invitation for a member and returns the elements that display it. */
export async function invitationFor(member: string): Promise<HTMLElement[]> {
  return showCredential(await request('POST', `/members/${member}/invitations`))
}

/** Renders a new invitation or API token. */
export function showCredential({ address, token, mailed, member }: IssuedCredential): HTMLElement[] {
  if (address == null) return [copyField(labels.token, token ?? ''), h('p', { class: 'hint' }, labels.tokenHint)]
  const hint = mailed ? labels.invitationMailed(member.email ?? '') : labels.invitationHint
  return [copyField(labels.invitation, location.origin + ROOT + address), h('p', { class: 'hint' }, hint)]
}

/** Opens the list of a member's sessions. */
export function openSessions(member: string, name: string): void {
  const [attempts, path] = [new RequestRunner(), `/members/${member}/sessions`]
  const list = h('ul', { class: 'entries', 'aria-label': labels.sessions })
  const row = ({ id, from, expires, current }: MemberSession): HTMLElement => {
    const end = (): Promise<void> => request('DELETE', `${path}/${id}`).then(read)
    const facts = [from, messages.until(formatDay(expires))].filter(Boolean).join(' · ')
    if (current) return entry(labels.thisDevice, facts)
    return entry(labels.otherDevice, facts, attempts.button(labels.signOut, end, `${labels.signOut}: ${from}`))
  }
  const read = async (): Promise<void> => {
    const { data: sessions } = await requestAll<SessionList>(path)
    fill(list, ...sessions.map(row), sessions.length === 0 && entry(labels.noSessions, ''))
  }
  openDialog(labels.sessionsOf(name), [list, attempts.error])
  void attempts.run(read)
}

/** Prompts for a member's new email address, and then for the code that confirms it, if one is needed. */
export function promptForEmail(title: string, member: string, current?: string | null, done?: () => Promise<void>): void {
  const path = `/members/${member}/email`
  const confirm = (code: string): Promise<void> => request('POST', `${path}/confirmation`, { body: { code } }).then(done)
  const save = async (email: string): Promise<void> => {
    const status = await request<EmailChangeStatus>('PUT', path, { body: { email } })
    if (status.needs_code) promptText(labels.confirmEmail, labels.codeSentTo(email), '', labels.confirm, confirm)
    else await done?.()
  }
  promptText(title, labels.email, current ?? '', messages.history.save, save)
}

/** Returns the menu items for the user's own account. */
export function accountItems({ member, name }: Access): MenuItem[] {
  if (member == null) return []
  const rename = (name: string): Promise<void> => renameMember(member, name)
  const addDevice = (): void => {
    const [attempts, place] = [new RequestRunner(), h('div')]
    openDialog(labels.anotherDevice, [h('p', {}, labels.anotherDeviceHint), place, attempts.error])
    void attempts.run(async () => fill(place, ...(await invitationFor(member))))
  }
  const changeEmail = async (): Promise<void> => {
    const list = await requestAll<TeamMemberPage>('/members').catch(() => undefined)
    promptForEmail(labels.yourEmail, member, list?.data.find(({ id }) => id === member)?.email)
  }
  const lockoutWarning = async (): Promise<HTMLElement | false> => {
    const list = await requestAll<SessionList>(`/members/${member}/sessions`).catch(() => undefined)
    return list?.can_sign_in === false && list.data.length === 1 && h('p', { class: 'error' }, labels.lastSession)
  }
  const run = async (): Promise<void> => {
    await request('DELETE', '/session').catch((error: RequestError) => {
      if (error.status !== 401) throw error
    })
    await clearLocalData()
    location.reload()
  }
  return [
    { label: messages.yourName, run: () => promptText(messages.yourName, labels.name, name ?? '', messages.useName, rename) },
    { label: labels.yourEmail, run: changeEmail },
    { label: labels.anotherDevice, run: addDevice },
    { label: labels.sessions, run: () => openSessions(member, name ?? '') },
    { label: labels.tokens.title, run: async () => (await import('./tokens')).openTokens(member, name ?? '', true) },
    {
      label: labels.signOut,
      run: async () => {
        const warnings = await Promise.all([lockoutWarning(), unsavedWarning()])
        openDialog(labels.signOut, [h('p', {}, labels.signOutHint), ...warnings], { label: labels.signOut, run })
      },
    },
  ]
}
