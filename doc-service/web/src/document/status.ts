// Document status: a line at the bottom, plus a banner when something is wrong.

import { abortPolls } from '../api'
import { messages } from '../messages'
import type { Status } from '../session'
import { fill, h, setText } from '../ui/dom'
import { type IconName, icon } from '../ui/icons'
import { OutageMonitor } from './outage'
import { type Progress, SaveTracker } from './saving'

/** The initial status, used until the document reports its own. */
const AT_FIRST: Status = { connection: 'connecting', unsaved: 0, kept: true, reason: '', notice: '', people: [], summary: '' }

/** Returns the save status label and icon. */
export function label(status: Status, progress: Progress): [string, IconName] {
  const { connection, unsaved } = status
  const notSaved = messages.notSaved(unsaved)
  switch (connection) {
    case 'ended':
      return unsaved > 0 ? [notSaved, 'warning'] : [messages.disconnected, 'offline']
    case 'offline':
      return [unsaved > 0 ? notSaved : messages.offline, 'offline']
    case 'connecting':
      return [unsaved > 0 ? notSaved : messages.connecting, 'saving']
    case 'online':
      if (progress === 'settled' && status.unsent) return [messages.comments.notSent(status.unsent), 'saving']
      if (progress === 'settled') return [messages.allSaved, 'saved']
      return [progress === 'late' ? notSaved : messages.saving, 'saving']
  }
}

/** Returns the banner text, or an empty string. `outage` explains why saving is overdue, if that is known. */
export function banner({ connection, unsaved, kept, reason, notice }: Status, outage: string): string {
  if (connection === 'ended') return reason
  if (connection === 'offline' && reason !== '') return reason
  if (outage !== '' && unsaved > 0 && kept) return outage
  if (connection === 'offline') return kept ? messages.offlineKept : messages.offlineNotKept
  return unsaved > 0 && !kept ? messages.notKept : notice
}

/** Returns true if closing the tab would lose changes. */
export const isLocalOnly = ({ connection, unsaved, kept }: Status): boolean => unsaved > 0 && (!kept || connection === 'ended')

/** The status line and banner. */
export class StatusLine {
  status: Status = AT_FIRST
  /** Called after each change. */
  onChange: (status: Status) => void = () => {}
  readonly banner = h('div', { class: 'banner', hidden: true })
  readonly element: HTMLElement
  private readonly saving = new SaveTracker()
  private readonly outage = new OutageMonitor(() => this.show())
  private readonly label = h('span', { class: 'saving-label' })
  private readonly icon = h('span', { class: 'saving-icon' })
  private readonly calculation = h('span', { class: 'calculation', 'aria-live': 'polite' })
  private readonly summary = h('span', { class: 'summary' })
  /**
   * Announces only important changes, so that screen readers do not read out "Saving" at every pause in
   * typing.
   */
  private readonly spoken = h('span', { class: 'unseen', role: 'status' })
  private timer: ReturnType<typeof setTimeout> | undefined
  private wasOffline = false
  private shownIcon: IconName | null = null

  constructor() {
    this.element = h('footer', { class: 'status-line' }, this.icon, this.label, this.calculation, this.summary, this.spoken)
    this.show()
  }

  /** Applies a status change. */
  report(change: Partial<Status>): void {
    if (change.unsaved !== undefined && change.unsaved < this.status.unsaved) this.outage.clear()
    this.status = { ...this.status, ...change }
    if (change.connection === 'online' && this.wasOffline) abortPolls()
    if (change.connection === 'online' || change.connection === 'offline') this.wasOffline = change.connection === 'offline'
    if (change.unsaved !== undefined) this.saving.record(change.unsaved, performance.now())
    this.show()
    this.onChange(this.status)
  }

  private show(): void {
    clearTimeout(this.timer)
    const now = performance.now()
    const progress = this.saving.progress(now)
    if (progress === 'late' && this.status.connection !== 'ended') void this.outage.ask()
    const [text, name] = label(this.status, progress)
    setText(this.label, text)
    if (this.shownIcon !== name) fill(this.icon, icon(name))
    this.shownIcon = name
    this.element.dataset.connection = this.status.connection
    setText(this.calculation, this.status.connection === 'online' ? (this.status.calculation ?? '') : '')
    setText(this.summary, this.status.summary)
    const warning = banner(this.status, this.outage.message)
    this.banner.hidden = warning === ''
    setText(this.banner, warning)
    setText(this.spoken, warning)
    const next = this.saving.changesInMs(now)
    if (next !== null) this.timer = setTimeout(() => this.show(), next + 1)
  }
}
