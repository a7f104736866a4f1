// Aliases for parts of the generated protocol, which `doc-service/src/replica/view/mod.rs` describes.

import type * as protocol from '../protocol'

/** A zero-based cell position. */
export type CellPosition = [row: number, col: number]

/** A cell: its row and column ids, or their positions if the ids are unknown. */
export type Cell = [protocol.Index, protocol.Index]

/** Two opposite corners, the active one first. */
export type Range = [Cell, Cell]

/** A public command, or a gesture that only the apps can send. */
type EditorCommand = protocol.Command | (protocol.Gesture & { sheet?: string })

/**
 * A command that modifies the document. If it contains a formula, it includes the layout that the formula was
 * written against. `seen` is used to detect conflicts.
 */
export type Command = EditorCommand & { layout_id?: number; seen?: string }

/** Commands of the given kinds, without sheet and range. */
type Of<Kind extends Command['do']> = Without<Extract<EditorCommand, { do: Kind }>, 'sheet' | 'range'>

type Without<Union, Key extends string> = Union extends unknown ? Omit<Union, Key> : never

/** Toolbar actions on the selected cells. */
export type Restyle = Of<'bold' | 'italic' | 'underline' | 'strike' | 'indent' | 'merge' | 'unmerge' | 'format'>

/** Changes to a chart. Omitted fields are unchanged. */
export type ChartChange = Omit<Extract<protocol.Command, { do: 'change_chart' }>, 'do' | 'sheet' | 'chart'>

/** A search string and its options. */
export type Query = Omit<Extract<protocol.ViewRequest, { do: 'find' }>, 'do' | 'back' | 'here'>

/** A change to the filter that the user sees. */
export type FilterGesture = Extract<
  EditorCommand,
  { do: 'toggle_filter' | 'filter_column' | 'reapply_filter' | 'show_all' | 'restore_filter' }
>

/** A command without its sheet. */
export type Operation = Without<EditorCommand, 'sheet'>

/** A request that does not modify the document. Copying and personal filters need no write permission. */
export type SheetRequest = (protocol.ViewRequest | Extract<EditorCommand, { do: 'copy' | 'print' }> | FilterGesture) & {
  layout_id?: number
}

/** A message from the service, containing only changes. */
export type Update = protocol.ViewUpdate & Partial<protocol.ActionProgress>

/** First and last row or column, level, and whether the group is collapsed. */
export type ShownGroup = NonNullable<Update['groups']>[0][number]

/** Returns the cells that a command enters text into, if it names each of them. */
export function inputsOf(command: Command): Array<[Cell, string]> {
  const inputs = command.do === 'type' ? [[command.cell, command.text]] : command.do === 'enter_cells' ? command.cells : []
  return inputs as Array<[Cell, string]>
}

/** Converts a queued command from an earlier version, in which `type` named its cell `at`. */
export function upgradeCommand(stored: Command): Command {
  if (stored.do !== 'type' || !('at' in stored)) return stored
  const { at, ...rest } = stored
  return { ...rest, cell: at as protocol.CellRef }
}
