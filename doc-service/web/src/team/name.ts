// Asks new users for their name. The prompt never takes the focus.

import { request } from '../api'
import { NAME_CHARS_MAX, PLACEHOLDER_NAME } from '../generated/constants'
import type { Access } from '../generated/http'
import { messages } from '../messages'
import { getStored, setStored } from '../storage'
import { h } from '../ui/dom'
import { RequestRunner } from '../ui/panel'
import { hasOwnName, saveOwnName } from '../user'

/** Set once the user has answered or dismissed the prompt. */
const ASKED = 'name-asked'

/** Renames a member. Reloads the page, because open connections keep the old name. */
export async function renameMember(member: string, name: string): Promise<void> {
  await request('PATCH', `/members/${member}`, { body: { name } })
  setStored(ASKED, 'true')
  location.reload()
}

/** Shows the prompt below the page header, unless the user already has a name. */
export function askForName({ member, name }: Access, renameGuest = saveOwnName): void {
  const hasName = member == null ? name != null || hasOwnName() : name !== PLACEHOLDER_NAME
  if (hasName || getStored(ASKED) !== null) return
  const requests = new RequestRunner()
  const input = h('input', { type: 'text', maxlength: NAME_CHARS_MAX, autocomplete: 'name', placeholder: messages.yourName })
  const save = async (): Promise<void> => {
    const name = input.value.trim()
    if (name === '') return input.focus()
    if (member == null) renameGuest(name)
    else await renameMember(member, name)
    form.remove()
  }
  const dismiss = (): void => {
    setStored(ASKED, 'true')
    form.remove()
  }
  const onsubmit = (event: Event): void => {
    event.preventDefault()
    void requests.run(save)
  }
  const form = h(
    'form',
    { class: 'name-prompt', onsubmit },
    h('label', {}, messages.askName, input),
    h('button', { class: 'primary' }, messages.useName),
    requests.button(messages.notNow, dismiss),
    requests.error,
  )
  document.querySelector('header')?.after(form)
}
