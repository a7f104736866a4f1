// Cell notes: a corner indicator, a card for the active or hovered cell, and an input field.

import { messages } from '../../messages'
import { h } from '../../ui/dom'
import type { Grid } from '../grid/grid'
import type { CellNote } from '../protocol'
import type { CellPosition } from '../sync/requests'

/** Manages a grid's notes. */
export class Notes {
  private readonly marks = h('div', { class: 'grid-marks note-marks', 'aria-hidden': 'true' })
  private readonly card = h('div', { class: 'note-card', role: 'status', hidden: true })
  private notes = new Map<string, CellNote>()
  private hovered: string | null = null
  private shown = ''

  constructor(
    private readonly grid: Grid,
    private readonly active: () => CellPosition,
  ) {
    grid.sheet.append(this.marks, this.card)
    grid.element.addEventListener('pointermove', event => {
      if (this.notes.size === 0) return
      const part = grid.partAt(event.clientX, event.clientY)
      const at = part.kind === 'cell' && this.notes.has(String(part.at)) ? String(part.at) : null
      if (at === this.hovered) return
      this.hovered = at
      this.draw()
    })
  }

  applyUpdate(notes: CellNote[]): void {
    this.notes = new Map(notes.map(note => [String(note.at), note]))
    this.shown = ''
    this.draw()
  }

  /** Redraws for the current cell sizes and active cell. */
  draw(): void {
    const marks = [...this.notes.values()].flatMap(({ at }) => {
      const { left, top, width } = this.grid.cellBox(at)
      const corner = { left: left + width - 9, top }
      if (this.grid.covers(at, corner)) return []
      const mark = h('div', { class: 'note-mark' })
      mark.style.transform = `translate(${corner.left}px, ${top}px)`
      return [mark]
    })
    if (marks.length + this.marks.childElementCount > 0) this.marks.replaceChildren(...marks)
    const note = this.notes.get(this.hovered ?? String(this.active()))
    this.card.hidden = note === undefined
    if (note === undefined) return
    const { left, top, width } = this.grid.cellBox(note.at)
    if (this.shown !== note.text) this.card.textContent = this.shown = note.text
    const { scrollLeft, clientWidth } = this.grid.element
    const room = scrollLeft + clientWidth - left - width
    const x = room < this.card.offsetWidth + 12 ? Math.max(0, left - this.card.offsetWidth - 6) : left + width + 6
    this.card.style.transform = `translate(${x}px, ${top}px)`
  }

  /** Opens the user's own part of the note for editing. It is saved on close. */
  edit(name: string, own: string, done: (text: string) => void): void {
    const others = (this.notes.get(String(this.active()))?.text ?? '').replace(`${name}: ${own}`, '').trim()
    const field = h('textarea', { rows: 4, maxlength: 1000, 'aria-label': messages.grid.ownNote })
    field.value = own
    const close = (): void => {
      removeEventListener('pointerdown', onOutsideClick, true)
      dialog.remove()
      if (field.value !== own) done(field.value)
      this.grid.focus()
    }
    const onOutsideClick = (event: Event): void => {
      if (!dialog.contains(event.target as Node)) close()
    }
    const dialog = h(
      'div',
      {
        class: 'note-editor',
        role: 'dialog',
        'aria-label': messages.grid.note,
        onkeydown: event => {
          if (event.key !== 'Escape' && !(event.key === 'Enter' && (event.ctrlKey || event.metaKey))) return
          event.preventDefault()
          close()
        },
      },
      others !== '' && h('p', {}, others),
      h('label', { class: 'field' }, messages.grid.ownNote, field),
      h('button', { type: 'button', onclick: close }, messages.close),
    )
    document.body.append(dialog)
    const { left, bottom } = this.grid.positionOf(this.active())
    dialog.style.left = `${Math.max(8, Math.min(left, innerWidth - dialog.offsetWidth - 8))}px`
    dialog.style.top = `${Math.max(8, Math.min(bottom + 4, innerHeight - dialog.offsetHeight - 8))}px`
    addEventListener('pointerdown', onOutsideClick, true)
    field.focus()
  }
}
