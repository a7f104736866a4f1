// Version history: view, name or restore a version, or revert one author's edits.

import { documentPath } from '../address'
import { type DocumentInfo, request, WAIT_MS } from '../api'
import type { Author, Changes, HistoryEntry, HistoryEntryPage, RestoreResult } from '../generated/http'
import { messages } from '../messages'
import { Figures } from '../text/embeds/figures'
import { formatOf } from '../text/syntax/languages'
import { openDialog, promptText } from '../ui/dialog'
import { fill, h, setAttribute } from '../ui/dom'
import { RequestRunner } from '../ui/panel'
import { formatMinute } from '../ui/time'
import { nameOf } from './author'
import { drawChanges } from './changes'

const labels = messages.history

/** The name of the current revision. */
const CURRENT = 'current'

/** Opens the dialog. */
export function openHistory(info: DocumentInfo): void {
  new History(info).open()
}

class History {
  private readonly attempts = new RequestRunner()
  private readonly list = h('ul', { class: 'versions', 'aria-label': labels.versions })
  private readonly view = h('div', { class: 'changes', tabindex: 0, role: 'region', 'aria-label': labels.content })
  private readonly legend = h('div', { class: 'legend' })
  private readonly done = h('div', { class: 'banner', role: 'status', hidden: true })
  private readonly restore = this.attempts.button(
    labels.restore,
    () => this.revert(`revisions/${this.chosen}/restore`),
    labels.restoreVersion,
  )
  private versions: HistoryEntry[] = []
  /** The cursor for older versions, if there are any. */
  private cursor: string | null = null
  private chosen = CURRENT
  private mode: keyof typeof labels.modes = 'changes'
  /** Sequence number of the latest diff request. Stale responses are dropped. */
  private asked = 0
  /** The images and charts of a Markdown document. */
  private readonly figures: Figures | undefined
  /** True if the displayed version adds or removes anything. */
  private hasChanges = false

  constructor(private readonly info: DocumentInfo) {
    if (info.kind === 'text' && formatOf(info.title) === 'markdown') this.figures = new Figures(info.id, () => {})
  }

  open(): void {
    const modes = Object.entries(labels.modes).filter(([mode]) => mode !== 'source' || this.figures) as [
      History['mode'],
      string,
    ][]
    const mode = this.attempts.choice(messages.view, modes, this.mode, async wanted => {
      this.mode = wanted
      await this.show(this.chosen)
    })
    const name = async (name: string): Promise<void> => {
      await this.request('POST', 'revisions', { name })
      await this.attempts.run(() => this.read())
    }
    const naming = this.attempts.button(labels.nameVersion, () =>
      promptText(labels.nameCurrent, labels.name, '', labels.save, name),
    )
    this.restore.className = 'primary'
    this.restore.disabled = true
    const dialog = openDialog(labels.titleOf(this.info.title), [
      h('div', { class: 'choices' }, mode, naming, this.restore),
      this.done,
      this.attempts.error,
      h('div', { class: 'history' }, this.list, h('div', {}, this.legend, this.view)),
    ])
    dialog.className = 'wide'
    dialog.addEventListener('close', () => this.figures?.close())
    void this.attempts.run(() => this.read())
  }

  private async request<T>(method: string, part: string, body?: unknown): Promise<T> {
    const { id } = this.info
    return await request<T>(method, `${documentPath(id)}/${part}`, { body, document: id, wait: WAIT_MS.work })
  }

  /** Loads the latest versions and shows the last change. */
  private async read(): Promise<void> {
    this.versions = []
    await this.readOlder()
    await this.show(CURRENT)
    const isSame = this.chosen === CURRENT && this.mode !== 'authors' && !this.hasChanges
    if (isSame && this.versions[0] !== undefined) await this.show(this.versions[0].revision)
  }

  private async readOlder(): Promise<void> {
    const last = this.versions.at(-1)
    const query = last === undefined ? '' : `?cursor=${this.cursor}`
    const { data, next_cursor } = await this.request<HistoryEntryPage>('GET', `revisions${query}`)
    if (last !== this.versions.at(-1)) return
    this.versions.push(...data)
    this.cursor = next_cursor
    const row = (id: string, title: string, ...facts: string[]): HTMLElement =>
      h(
        'li',
        {},
        h(
          'button',
          {
            type: 'button',
            value: id,
            'aria-current': id === this.chosen && 'true',
            onclick: () => this.attempts.run(() => this.show(id)),
          },
          h('b', {}, title),
          ...facts.filter(Boolean).map(fact => h('span', { class: 'quiet' }, fact)),
        ),
      )
    fill(
      this.list,
      row(CURRENT, labels.current),
      ...this.versions.map(({ revision, time, name, reason, authors }) =>
        row(
          revision,
          name ?? formatMinute(time),
          name === undefined ? labels.reasons[reason] : formatMinute(time),
          authors.map(nameOf).join(', '),
        ),
      ),
      next_cursor !== null &&
        h(
          'li',
          {},
          this.attempts.button(labels.older, () => this.readOlder()),
        ),
    )
  }

  private async show(id: string): Promise<void> {
    const asked = ++this.asked
    this.chosen = id
    this.restore.disabled = true
    for (const button of this.list.querySelectorAll('button')) setAttribute(button, 'aria-current', button.value === id && 'true')
    fill(this.legend)
    fill(this.view, h('p', { class: 'quiet' }, messages.opening))
    if (this.cursor !== null && id === this.versions.at(-1)?.revision) await this.readOlder()
    const before =
      this.mode !== 'authors' ? this.versions[this.versions.findIndex(version => version.revision === id) + 1] : undefined
    const changes = await this.request<Changes>(
      'GET',
      `revisions/${id}/changes${before === undefined ? '' : `?base=${before.revision}`}`,
    )
    if (asked !== this.asked) return
    this.restore.disabled = id === CURRENT
    this.hasChanges = changes.authors.length > 0
    fill(this.view, ...drawChanges(changes, this.mode === 'source' ? undefined : this.figures))
    this.view.querySelector('ins, del[title]')?.scrollIntoView({ block: 'nearest', inline: 'nearest' })
    const since = before === undefined ? new Date().setHours(0, 0, 0, 0) : Date.parse(before.time)
    fill(this.legend, ...changes.authors.map(({ author, color }) => this.authorButton(author, color, since)))
  }

  private authorButton(author: Author, color: string, since: number): HTMLElement {
    const question = labels.takeBackOf(nameOf(author))
    const promptRevert = (): void => {
      const local = new Date(since - new Date(since).getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
      const time = h('input', { type: 'datetime-local', step: 1, value: local, required: true })
      const run = (): Promise<void> => this.revert('revert', { author, since: new Date(time.value).toISOString() })
      openDialog(question, [h('label', { class: 'field' }, labels.since, time), h('p', { class: 'hint' }, labels.takeBackHint)], {
        label: labels.takeBack,
        run,
      })
    }
    const button = this.attempts.button(nameOf(author), promptRevert)
    button.disabled = Object.keys(author).length === 0
    if (!button.disabled) button.append(h('span', { class: 'quiet' }, ` · ${labels.takeBack}…`))
    button.style.setProperty('--person', color)
    return button
  }

  /** Restores or reverts, then offers an undo. */
  private async revert(part: string, body?: unknown): Promise<void> {
    const { undo } = await this.request<RestoreResult>('POST', part, body)
    this.done.hidden = false
    if (undo === undefined) fill(this.done, labels.nothingChanged)
    else
      fill(
        this.done,
        labels.restored,
        this.attempts.button(messages.undo, () => this.revert(`revisions/${undo}/restore`)),
      )
    await this.attempts.run(() => this.read())
  }
}
