// Events that reach a spreadsheet from the rest of the app.

import { darkness } from './data/charts'

interface Handlers {
  focus: () => void
  print: () => void
  onThemeChange: () => void
}

/** Handles requests for focus and printing, and theme changes. Returns a function that stops listening. */
export function listen(root: HTMLElement, on: Handlers): () => void {
  const listeners = new AbortController()
  const { signal } = listeners
  const onPrint = (event: Event): void => {
    event.preventDefault()
    on.print()
  }
  root.addEventListener('writing', on.focus, { signal })
  root.addEventListener('printing', onPrint, { signal })
  darkness.addEventListener('change', on.onThemeChange, { signal })
  return () => listeners.abort()
}
