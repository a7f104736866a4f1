// Signing in and out.

import { LIST_PATH, ROOT } from '../address'
import { type RequestError, request } from '../api'
import { discard, unsent } from '../comments/unsent'
import { forgetEdits, hasEdits } from '../database'
import type { Access, Issued, SignInWays } from '../generated/http'
import { messages } from '../messages'
import { forgetCopies } from '../offline/copies'
import { forgetTokens } from '../tokens'
import { askForText, copyField, openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import type { MenuItem } from '../ui/menu'
import { Attempts } from '../ui/panel'

const words = messages.team

/** Takes an invitation out of the address of this page. */
export function takeInvitation(): string | null {
  const invitation = /^#join=(.+)/.exec(location.hash)?.[1] ?? null
  if (invitation !== null) history.replaceState(null, '', location.pathname)
  return invitation
}

/** Shows an invitation. It works once, so it waits for a click: a mail program may open it for a preview. */
export function showInvitation(invitation: string): void {
  const attempts = new Attempts()
  const join = attempts.button(words.signIn, async () => {
    await request('POST', '/session', { body: { invitation }, token: null }).catch((error: RequestError) => {
      throw error.status === 401 ? new Error(words.usedInvitation) : error
    })
    // They may be those of another member.
    await forgetCopies()
    location.assign(LIST_PATH)
  })
  join.className = 'primary'
  document.title = words.welcome
  fill(
    document.body,
    h('main', { class: 'empty' }, h('h1', {}, words.welcome), h('p', {}, words.welcomeHint), join, attempts.error),
  )
  join.focus()
}

/** Returns a place that gets a button to sign in, if the service has an identity provider. */
export function signInOffer(): HTMLElement {
  const place = h('div')
  const onclick = (): void => location.assign(`${ROOT}/oidc?next=${encodeURIComponent(location.pathname.slice(ROOT.length))}`)
  void request<SignInWays>('GET', '/session', { token: null }).then(
    ({ oidc }) => fill(place, oidc && h('button', { type: 'button', class: 'primary', onclick }, words.signIn)),
    // The page has told already that the service is away.
    () => {},
  )
  return place
}

/** Makes a further invitation for a member. Returns what shows it. */
export async function invitationFor(member: string): Promise<HTMLElement[]> {
  return showPass(await request('POST', `/members/${member}/invitations`))
}

/** Returns what shows a new invitation, or the token of a program. */
export const showPass = ({ address, token }: Issued): HTMLElement[] =>
  address == null
    ? [copyField(words.token, token ?? ''), h('p', { class: 'hint' }, words.tokenHint)]
    : [copyField(words.invitation, location.origin + ROOT + address), h('p', { class: 'hint' }, words.invitationHint)]

/** Returns the entries of a menu that are about the person's own account. */
export function accountItems({ member, name }: Access): MenuItem[] {
  if (member == null) return []
  const rename = async (name: string): Promise<void> => {
    await request('PATCH', `/members/${member}`, { body: { name } })
    location.reload()
  }
  const anotherDevice = (): void => {
    const [attempts, place] = [new Attempts(), h('div')]
    openDialog(words.anotherDevice, [h('p', {}, words.anotherDeviceHint), place, attempts.error])
    void attempts.run(async () => fill(place, ...(await invitationFor(member))))
  }
  const run = async (): Promise<void> => {
    await request('DELETE', '/session').catch((error: RequestError) => {
      if (error.status !== 401) throw error
    })
    forgetTokens()
    await Promise.all([forgetCopies(), forgetEdits()])
    unsent().forEach(discard)
    location.reload()
  }
  return [
    { label: messages.yourName, run: () => askForText(messages.yourName, words.name, name ?? '', messages.useName, rename) },
    { label: words.anotherDevice, run: anotherDevice },
    {
      label: words.signOut,
      run: async () => {
        const warning = (unsent().length > 0 || (await hasEdits())) && h('p', { class: 'error' }, messages.kept.lostBySignOut)
        openDialog(words.signOut, [h('p', {}, words.signOutHint), warning], { label: words.signOut, run })
      },
    },
  ]
}
