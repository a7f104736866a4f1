// Positions cards beside their lines. Mirrors `desktop-client/src/ui/comments/margin.rs`.

/** A card's height, including the gap below it, and the top of its line unless the text is gone. */
export interface Slot {
  line: number | undefined
  height: number
}

/** Returns each card's top. The `active` card is level with its line, and the others make room. */
export function stack(slots: Slot[], active: number): number[] {
  let bottom: number | undefined
  const tops = slots.map(({ line, height }, index) => {
    const wanted = line ?? bottom ?? 0
    const top = index === active ? wanted : Math.max(wanted, bottom ?? wanted)
    bottom = top + height
    return top
  })
  for (let index = active - 1; index >= 0; index--) tops[index] = Math.min(tops[index]!, tops[index + 1]! - slots[index]!.height)
  return tops
}
