// Positions cards beside their lines. Mirrors `desktop-client/src/ui/comments/margin.rs`.

/**
 * A card's height, including the gap below it, and the vertical position of its anchor line if the anchored
 * text still exists.
 */
export interface Slot {
  line: number | undefined
  height: number
}

/**
 * Returns the top position of each card. The `active` card is aligned with its anchor line, and the other
 * cards are shifted to avoid overlap.
 */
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
