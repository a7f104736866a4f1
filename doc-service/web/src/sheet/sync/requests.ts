// Aliases for parts of the generated protocol, which `doc-service/src/replica/view/mod.rs` describes.

import type * as protocol from '../protocol'

/** A zero-based cell position. */
export type CellPosition = [row: number, col: number]

/** A cell: its row and column ids, or their positions if the ids are unknown. */
export type Cell = [protocol.Index, protocol.Index]

/** Two opposite corners, the active one first. */
export type Range = [Cell, Cell]

/**
 * A command that modifies the document. If it contains a formula, it includes the layout that the formula was
 * written against. `seen` is used to detect conflicts.
 */
export type Command = protocol.Command & { layout_id?: number; seen?: string }

/** Commands of the given kinds, without sheet and range. */
type Of<Kind extends Command['do']> = Without<Extract<protocol.Command, { do: Kind }>, 'sheet' | 'range'>

type Without<Union, Key extends string> = Union extends unknown ? Omit<Union, Key> : never

/** Toolbar actions on the selected cells. */
export type Restyle = Of<'bold' | 'italic' | 'underline' | 'strike' | 'merge' | 'unmerge' | 'format'>

/** Changes to a chart. Omitted fields are unchanged. */
export type ChartChange = Omit<Extract<protocol.Command, { do: 'change_chart' }>, 'do' | 'sheet' | 'chart'>

/** A search string and its options. */
export type Query = Omit<Extract<protocol.ViewRequest, { do: 'find' }>, 'do' | 'back' | 'here'>

/** A request that does not modify the document. Copying and personal filters need no write permission. */
export type SheetRequest = (protocol.ViewRequest | Extract<protocol.Command, { do: 'copy' | 'print' | 'table' }>) & {
  layout_id?: number
}

/** A message from the service, containing only changes. */
export type Update = protocol.ViewUpdate & Partial<protocol.ActionProgress>

/** First and last row or column, level, and whether the group is collapsed. */
export type ShownGroup = NonNullable<Update['groups']>[0][number]
