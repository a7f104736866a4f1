// Marks the places that concurrent edits have garbled, and lists them below the text.

import { StateEffect, StateField } from '@codemirror/state'
import { Decoration, type DecorationSet, EditorView } from '@codemirror/view'
import type * as Y from 'yjs'
import { conflicts as messages } from '../../messages/conflicts'
import { type Choice, ConflictBar, type ConflictRow, shorten } from '../../ui/conflict-bar'
import { listConflicts, removeConflicts, type TextConflict } from '../conflicts/records'
import type { Editor } from './editor'

const setMarks = StateEffect.define<DecorationSet>()

const marks = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update: (set, { effects, changes }) => effects.find(effect => effect.is(setMarks))?.value ?? set.map(changes),
  provide: field => EditorView.decorations.from(field),
})

const mark = Decoration.mark({ class: 'conflicting' })

/** The conflicts of a text document. */
export class TextConflicts {
  readonly bar = new ConflictBar()
  private shown: TextConflict[] = []
  /** The bar's contents, as JSON. Redrawing it would interrupt a click. */
  private listed = ''

  /** `showEditor` makes the editor visible. */
  constructor(
    private readonly editor: Editor,
    private readonly text: Y.Text,
    private readonly showEditor: () => void,
  ) {
    editor.view.dispatch({ effects: StateEffect.appendConfig.of(marks) })
  }

  /** Updates the marks and the bar after the document has changed. */
  refresh(): void {
    const { view } = this.editor
    const canWrite = !view.state.readOnly
    const before = this.shown
    this.shown = listConflicts(this.text, this.slice)
    if (before.length === 0 && this.shown.length === 0) return
    if (this.shown.length < before.length && canWrite) removeConflicts(this.text, this.slice)

    const places = this.shown.flatMap(conflict => conflict.places).filter(({ from, to }) => from < to)
    const ranges = places.map(({ from, to }) => mark.range(from, to))
    view.dispatch({ effects: setMarks.of(Decoration.set(ranges, true)) })
    const rows = this.shown.map(conflict => this.row(conflict))
    const listed = JSON.stringify([rows, canWrite, this.shown.map(({ id }) => id)])
    if (listed !== this.listed) this.bar.show(rows, canWrite)
    this.listed = listed
  }

  private readonly slice = (from: number, to: number): string => this.editor.view.state.sliceDoc(from, to)

  /** Returns a conflict with its current positions. */
  private find(id: string): TextConflict | undefined {
    return listConflicts(this.text, this.slice).find(conflict => conflict.id === id)
  }

  private row({ id, kind, places, values, authors }: TextConflict): ConflictRow {
    const keep = values.map(value => (value === '' ? messages.delete : messages.keep(shorten(value))))
    const labels = {
      replaced: keep,
      duplicated: values[0] === values[1] ? messages.keepCopy : keep,
      deleted: [messages.restorePassage, messages.discard],
      moved: [messages.moveWords, messages.discard],
    }[kind]
    const choices = labels
      .map((label, version): Choice => [label, () => this.resolve(id, version)])
      .filter((_, version) => places.every(place => place.versions[version] !== null))
    choices.push([kind === 'duplicated' ? messages.keepCopies : messages.dismiss, () => this.resolve(id)])
    const sides = {
      lost: values[0]!,
      current: values[1]!,
      author: authors[0] || messages.someone,
      other: authors[1] || messages.someoneElse,
    }
    const place = messages.line(this.editor.view.state.doc.lineAt(places[0]!.to).number)
    return { place, go: () => this.select(id), sentence: messages[kind](sides), choices }
  }

  private select(id: string): void {
    const place = this.find(id)?.places[0]
    if (place === undefined) return
    this.showEditor()
    const { view } = this.editor
    view.dispatch({
      selection: { anchor: place.to, head: place.from },
      effects: EditorView.scrollIntoView(place.from, { y: 'center' }),
    })
    view.focus()
  }

  /** Keeps a version, or else the text as it is. Places are replaced as a whole: see `conflict_version` in Rust. */
  private resolve(id: string, version?: number): void {
    const { view, undoManager } = this.editor
    const places = version === undefined ? [] : (this.find(id)?.places ?? [])
    undoManager.stopCapturing()
    view.dispatch({ changes: places.map(({ from, to, versions }) => ({ from, to, insert: versions[version!]! })) })
    undoManager.stopCapturing()
    removeConflicts(this.text, this.slice, id)
    this.refresh()
    view.focus()
  }
}
