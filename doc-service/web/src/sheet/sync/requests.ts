// Parts of the generated protocol that the page names. `doc-service/src/replica/view/mod.rs` describes the protocol.

import type * as protocol from '../protocol'

/** The position of a cell, from 0. */
export type At = [row: number, col: number]

/** A cell: the ids of its row and column, or their positions if the page does not know the ids. */
export type Cell = [protocol.Index, protocol.Index]

/** Two opposite corners, the active one first. */
export type Range = [Cell, Cell]

/** A change of the document. One with a formula has the layout in which that was written. `seen` detects conflicts. */
export type Command = protocol.Command & { layout_id?: number; seen?: string }

/** The commands of some kinds, without their sheet and their range. */
type Of<Kind extends Command['do']> = Without<Extract<protocol.Command, { do: Kind }>, 'sheet' | 'range'>

type Without<Union, Key extends string> = Union extends unknown ? Omit<Union, Key> : never

/** What the tools do with the selected cells. */
export type Restyle = Of<'bold' | 'italic' | 'underline' | 'strike' | 'merge' | 'unmerge' | 'format'>

/** Changes of a chart. Missing fields stay as they are. */
export type ChartChange = Omit<Extract<protocol.Command, { do: 'change_chart' }>, 'do' | 'sheet' | 'chart'>

/** A searched text, and how to search. */
export type Query = Omit<Extract<protocol.ViewRequest, { do: 'find' }>, 'do' | 'back' | 'here'>

/** A request that changes nothing in the document. Copying and one's own filter need no right to write. */
export type Question = (protocol.ViewRequest | Extract<protocol.Command, { do: 'copy' | 'print' | 'table' }>) & {
  layout_id?: number
}

/** A message of the service. It has only what has changed. */
export type Update = protocol.ViewUpdate & Partial<protocol.Progress>

/** First and last row or column, level, and true if the group is collapsed. */
export type ShownGroup = NonNullable<Update['groups']>[0][number]
