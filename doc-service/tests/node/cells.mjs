// Helpers for spreadsheet cells in Chromium.

import { until } from './chromium.mjs'

/** A cell by its address, such as B2. */
export function cell (page, name) {
  const [, letter, row] = /^([A-Z])(\d+)$/.exec(name)
  return page.locator(`[role=row][aria-rowindex="${Number(row) + 1}"] > [aria-colindex="${letter.charCodeAt(0) - 63}"]`)
}

/** Waits until a cell shows this text. */
export const shows = (page, name, text) => until(`${name} shows ${text}`, async () => {
  const shown = await cell(page, name).textContent()
  return shown === text || shown
})

/** Goes to a cell with the keyboard. */
export async function goTo (page, name) {
  await page.keyboard.press('Control+g')
  await page.keyboard.type(name)
  await page.keyboard.press('Enter')
  await page.locator('[role=gridcell][tabindex="0"]').and(cell(page, name)).waitFor()
}
