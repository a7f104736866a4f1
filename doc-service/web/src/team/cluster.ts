// Admin dialog for the servers that store the documents.

import { request } from '../api'
import type { ClusterReport, MachineReport, Problem } from '../generated/http'
import { messages } from '../messages'
import { openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { entry, RequestRunner } from '../ui/panel'
import { formatMinute } from '../ui/time'

const labels = messages.team.cluster

function row({ name, is_up, slots, replicas }: MachineReport): HTMLElement {
  const copies = replicas.map(({ of, lag_bytes }) => labels.copy(of, lag_bytes ?? null))
  return entry(name, [labels.slots(slots), ...copies].join(' · '), h('span', { class: 'quiet' }, is_up ? labels.up : labels.down))
}

function problemRow({ message, advice }: Problem): HTMLElement {
  return h('p', {}, h('span', { class: 'error' }, message), ' ', h('span', { class: 'quiet' }, advice))
}

/** Opens the server list. */
export function openCluster(): void {
  const attempts = new RequestRunner()
  const [state, list] = [h('div', { role: 'status' }), h('ul', { class: 'entries', 'aria-label': labels.machines })]
  const read = async (): Promise<void> => {
    const { machines, risk, last_backup, problems = [] } = await request<ClusterReport>('GET', '/cluster')
    const backup = last_backup == null ? labels.noBackup : labels.backup(formatMinute(last_backup))
    fill(state, h('p', {}, `${risk ?? labels.safe} ${backup}`), ...problems.map(problemRow))
    fill(list, ...machines.map(row))
  }
  openDialog(labels.title, [state, list, attempts.error, attempts.button(labels.refresh, read)]).className = 'medium'
  void attempts.run(read)
}
