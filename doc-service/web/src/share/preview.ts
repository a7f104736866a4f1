// Tells the user who would gain access, before a move or a grant takes effect.

import { request } from '../api'
import type { AccessPreview, AccessRole, MemberAccess, PlannedChange } from '../generated/http'
import { messages } from '../messages'
import { openDialog } from '../ui/dialog'
import { h } from '../ui/dom'
import { entry } from '../ui/panel'

const labels = messages.access

/** Names a role that cannot be chosen here, and therefore needs no explanation. */
export const roleName = (role: AccessRole): string => (role === 'admin' ? labels.manager : messages.roles[role])

/** Lists members with their roles. */
export const memberList = (members: MemberAccess[]): HTMLElement =>
  h(
    'ul',
    { class: 'entries member-roles', tabindex: 0, 'aria-label': messages.team.members },
    ...members.map(({ name, role }) => entry(name, null, h('span', { class: 'quiet' }, roleName(role)))),
  )

/**
 * Resolves to true if a change gives nobody more access and keeps the owner, or if the user confirms it.
 * `path` is that of the document's or folder's sharing settings.
 */
export async function confirmWiderAccess(path: string, change: PlannedChange, document?: string): Promise<boolean> {
  const { gains, changes_owner } = await request<AccessPreview>('POST', `${path}/previews`, { body: change, document })
  if (gains.length === 0 && !changes_owner) return true

  return await new Promise(resolve => {
    const title = gains.length > 0 ? labels.gainQuestion(gains.length) : labels.ownerQuestion
    const content = [gains.length > 0 && memberList(gains), changes_owner && h('p', { class: 'hint' }, labels.changesOwner)]
    const dialog = openDialog(title, content, { label: labels.proceed, run: async () => resolve(true) })
    dialog.addEventListener('close', () => resolve(false))
  })
}
