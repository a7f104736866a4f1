// Decides which of a merge's changes conflict. `collisions.rs` explains the rules.

import { characterId } from '../annotations'
import { CONFLICTS_MAX, type StoredConflict, type StoredPlace, type Versions, withinLimits } from './records'
import { type Character, isDeletedBy, isInsertedBy, isUnchanged, MINE, type Side, THEIRS } from './weave'

/** A shorter passage may have been typed again by chance, rather than moved. */
const MOVED_CHARS_MIN = 8

/** Scripts from this character on have no spaces, so each character counts as a word. */
const FIRST_IDEOGRAPH = '\u2e80'

const SIDES: [Side, Side] = [MINE, THEIRS]

/** Returns the conflicts by id. `author` is the local user's name. */
export function findConflicts(weave: Character[], author: string): Map<string, StoredConflict> {
  const conflicts = new Map<string, StoredConflict>()
  for (let start = 0; start < weave.length && conflicts.size < CONFLICTS_MAX;) {
    let end = start
    while (end < weave.length && (!isUnchanged(weave[end]!) || continuesWord(weave, end))) end++
    const characters = weave.slice(start, end)
    const found = new Cluster(weave, characters, start).conflict(author)
    const conflict = found && withinLimits(found)
    if (conflict) {
      // A table repair that finds the same copies chooses the same id.
      const first = { item: (characters.find(it => it.isBase) ?? characters[0]!).id }
      conflicts.set(characterId(conflict.kind === 'duplicated' ? conflict.places[0]!.start : first), conflict)
    }
    start = end + 1
  }
  return conflicts
}

/** True for a letter or digit, and for the separator in a number such as `1,200`. */
function isWordPart(weave: Character[], at: number): boolean {
  const matches = (index: number, pattern: RegExp): boolean => {
    const value = weave[index]?.value
    return value === null || (value !== undefined && pattern.test(value))
  }
  const { value } = weave[at]!
  if (value === '.' || value === ',') return matches(at - 1, /\p{N}/u) && matches(at + 1, /\p{N}/u)
  return matches(at, /[\p{Alpha}\p{N}]/u)
}

/** Like `isWordPart`, but false for a character that is a word by itself. */
const continuesWord = (weave: Character[], at: number): boolean =>
  isWordPart(weave, at) && (weave[at]!.value ?? '') < FIRST_IDEOGRAPH

const isMerged = (character: Character): boolean => !character.isBase || isUnchanged(character)

/** True for a line break, and for the end of the text. */
const isLineBreak = (character: Character | undefined): boolean => character === undefined || character.value === '\n'

/** Returns the text of some characters, or `null` if any of them has been discarded. */
const textOf = (characters: Character[]): string | null =>
  characters.some(it => it.value === null) ? null : characters.map(it => it.value).join('')

/** What one user has inserted between two characters of the base. All fields are indexes in the weave. */
interface Insertion {
  first: number
  last: number
  /** The neighbors in the base, if they are in the cluster. */
  previous: number | undefined
  next?: number
}

/** Changes that touch each other, or the same word. */
class Cluster {
  /** `start` is the index of the first character in the weave. */
  constructor(
    private readonly weave: Character[],
    private readonly characters: Character[],
    private readonly start: number,
  ) {}

  conflict(author: string): StoredConflict | undefined {
    const { characters } = this
    const hasChanged = (side: Side): boolean => characters.some(it => it.isBase !== it.isIn[side])
    if (!SIDES.every(hasChanged)) return undefined
    const typists = SIDES.map(side => this.insertions(side).length > 0)
    const doubled = typists.includes(true) ? undefined : this.doubledPassage()
    if (doubled !== undefined || this.rearrangesTable()) return doubled
    if (!typists.includes(true)) return this.lostDeletion(MINE, THEIRS, author) ?? this.lostDeletion(THEIRS, MINE, author)
    const isCollision = this.changesSameWord() || SIDES.some(side => this.typesIntoDeletion(side))

    // The user who typed comes first.
    const sides: [Side, Side] = typists[MINE] ? SIDES : [THEIRS, MINE]
    const versions = sides.map(side => textOf(characters.filter(it => it.isIn[side])))
    const merged = place(characters.filter(isMerged), versions)
    if (!isCollision || merged === undefined || versions.includes(merged.text)) return undefined

    const typed = (side: Side): string => textOf(characters.filter(it => isInsertedBy(it, side))) ?? ''
    const authors = sides.map(side => (side === MINE ? author : ''))
    if (!typists.includes(false)) {
      return { kind: 'replaced', places: [merged], values: sides.map((side, index) => versions[index] ?? typed(side)), authors }
    }

    const values = [typed(sides[0]), '']
    const [index, destination] = this.destination(sides) ?? []
    if (index === undefined || destination === undefined) return { kind: 'deleted', places: [merged], values, authors }
    const source = { ...merged, versions: [versions[1]!, versions[1]!] }
    return { kind: 'moved', places: index < this.start ? [destination, source] : [source, destination], values, authors }
  }

  /** Returns a conflict if both users have moved a passage, which leaves two copies of it. */
  private doubledPassage(): StoredConflict | undefined {
    const { weave } = this
    const passage = textOf(this.characters.filter(it => it.isBase && !it.isIn.includes(true)))?.trim() ?? ''
    const copies = SIDES.map(side => this.pasted(passage, side)).filter(copy => copy !== undefined)
    if (copies.length < SIDES.length) return undefined
    copies.sort((one, other) => one[0] - other[0])

    const places = copies.map(([start, end], index) => {
      // A whole line is removed with its line break.
      const previous = weave.slice(0, start).filter(isMerged).slice(-1)
      const isLine = isLineBreak(previous[0]) && isLineBreak(weave.slice(end).find(isMerged))
      const copy = [...(isLine ? previous : []), ...weave.slice(start, end)]
      return place(copy, index === 0 ? [textOf(copy), ''] : ['', textOf(copy)])!
    })
    return { kind: 'duplicated', places, values: [passage, passage], authors: ['', ''] }
  }

  /** Returns a conflict if one user has moved a passage, and with it words that the other has deleted. */
  private lostDeletion(editor: Side, mover: Side, author: string): StoredConflict | undefined {
    const isLost = (character: Character, offset: number): boolean =>
      SIDES.every(side => isDeletedBy(character, side)) && isWordPart(this.weave, this.start + offset)
    const [, place] = (this.characters.some(isLost) && this.destination([editor, mover])) || []
    if (place === undefined) return undefined
    const isAllDeleted = place.versions[0] === ''
    if (isAllDeleted) place.versions.reverse()
    const authors = (isAllDeleted ? [mover, editor] : [editor, mover]).map(side => (side === MINE ? author : ''))
    return { kind: isAllDeleted ? 'deleted' : 'replaced', places: [place], values: place.versions.map(String), authors }
  }

  /** True if a user has moved or deleted table cells. The editors repair those merges themselves. */
  private rearrangesTable(): boolean {
    const deleted = this.characters.map(it => (it.isBase && !isUnchanged(it) ? it.value : '')).join('')
    const deletesWholeTable = deleted.includes('--') && deleted.includes('|\n|')
    return deleted.includes('|') && !deletesWholeTable
  }

  /** Returns a user's insertions that contain a word. */
  private insertions(side: Side): Insertion[] {
    const insertions: Insertion[] = []
    let previous: number | undefined
    this.characters.forEach((character, offset) => {
      const at = this.start + offset
      const open = insertions.at(-1)
      if (open !== undefined && open.next === undefined) {
        if (character.isBase) open.next = at
        else if (character.isIn[side]) open.last = at
      } else if (isInsertedBy(character, side)) {
        insertions.push({ first: at, last: at, previous })
      }
      if (character.isBase) previous = at
    })
    return insertions.filter(({ first, last }) =>
      this.weave.slice(first, last + 1).some((it, offset) => it.isIn[side] && isWordPart(this.weave, first + offset)),
    )
  }

  /** True if one user has deleted part of a word that the other has changed too. */
  private changesSameWord(): boolean {
    const { weave } = this
    // Each character of a base word, with the index of that word's first character.
    const words = new Map<number | undefined, number>()
    let current: number | undefined
    for (let at = this.start; at < this.start + this.characters.length; at++) {
      if (!weave[at]!.isBase) continue
      current = continuesWord(weave, at) ? (current ?? at) : undefined
      if (isWordPart(weave, at)) words.set(at, current ?? at)
    }

    const deleted = (side: Side): number[] => [...words].filter(([at]) => isDeletedBy(weave[at!]!, side)).map(([, word]) => word)
    const extended = (side: Side): Array<number | undefined> =>
      this.insertions(side).flatMap(({ first, last, previous, next }) => [
        continuesWord(weave, first) ? words.get(previous) : undefined,
        continuesWord(weave, last) ? words.get(next) : undefined,
      ])
    const changes = (side: Side, other: Side): boolean => {
      const changed = new Set([...deleted(other), ...extended(other)])
      return deleted(side).some(word => changed.has(word))
    }
    return changes(MINE, THEIRS) || changes(THEIRS, MINE)
  }

  /** True if a user has typed inside a passage, or at the end of a line, that the other user has deleted. */
  private typesIntoDeletion(side: Side): boolean {
    const { weave } = this
    const other = side === MINE ? THEIRS : MINE
    const isDeleted = (at: number | undefined): boolean => at !== undefined && isDeletedBy(weave[at]!, other)
    return this.insertions(side).some(({ first, previous, next }) => {
      const endsDeletedLine = (): boolean =>
        !isLineBreak(weave[first]) &&
        !isLineBreak(weave[previous!]) &&
        isLineBreak(weave[this.start + this.characters.length]) &&
        weave.slice(this.start, first).some(it => isLineBreak(it) && isDeletedBy(it, other))
      return isDeleted(previous) && (next === undefined ? endsDeletedLine() : isDeleted(next))
    })
  }

  /** Returns the place to which the second user has moved the passage, and its index in the weave. */
  private destination([typist, mover]: [Side, Side]): [number, StoredPlace | undefined] | undefined {
    const passage = textOf(this.characters.filter(it => isDeletedBy(it, mover)))?.trim() ?? ''
    const edited = textOf(this.characters.filter(it => it.isIn[typist] && !isUnchanged(it)))
    const copy = this.pasted(passage, mover)
    if (edited === null || copy === undefined) return undefined
    return [copy[0], place(this.weave.slice(...copy), [edited.trim(), passage])]
  }

  /** Returns the range of the weave in which a user has inserted a passage, if they did so exactly once. */
  private pasted(passage: string, mover: Side): [number, number] | undefined {
    const { length } = [...passage]
    if (length < MOVED_CHARS_MIN) return undefined

    // Each character that the mover has inserted keeps its index, and all others become NUL.
    const pasted = this.weave.map(it => (isInsertedBy(it, mover) ? it.value : null) ?? '\0').join('')
    const offset = pasted.indexOf(passage)
    if (offset < 0 || pasted.lastIndexOf(passage) !== offset) return undefined
    const index = [...pasted.slice(0, offset)].length
    return [index, index + length]
  }
}

/** Marks characters of the merged text. Returns `undefined` if there are none. */
function place(characters: Character[], versions: Versions): StoredPlace | undefined {
  const last = characters.at(-1)
  const text = textOf(characters)
  if (last === undefined || text === null) return undefined
  const lastUnit = { client: last.id.client, clock: last.id.clock + last.value!.length - 1 }
  return { start: { item: characters[0]!.id, assoc: 0 }, end: { item: lastUnit, assoc: -1 }, text, versions }
}
