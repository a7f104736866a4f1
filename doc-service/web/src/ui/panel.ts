// Parts of dialogs that stay open while they send requests.

import { type Child, h, say } from './dom'

/** Runs the requests of a dialog, and shows why one has failed. */
export class Attempts {
  readonly error = h('p', { class: 'error', role: 'alert', hidden: true })

  async run(action: () => Promise<void>): Promise<void> {
    this.error.hidden = true
    try {
      await action()
    } catch (failure) {
      say(this.error, (failure as Error).message)
      this.error.hidden = false
    }
  }

  /** Makes a button. It takes no second click while its action runs. `name` is for screen readers. */
  button(label: string, action: () => Promise<void> | void, name?: string): HTMLButtonElement {
    let isRunning = false
    const onclick = async (): Promise<void> => {
      if (isRunning) return
      isRunning = true
      await this.run(async () => await action())
      isRunning = false
    }
    return h('button', { type: 'button', 'aria-label': name, onclick }, label)
  }

  /** Makes a choice among `options`, which are values with their words. */
  choice<T extends string>(name: string, options: [T, string][], value: T, chosen: (value: T) => Promise<void>): HTMLElement {
    const onchange = async (): Promise<void> => {
      await this.run(async () => {
        const wanted = select.value as T
        // It shows what the service has, also after a failure.
        select.value = value
        await chosen(wanted)
        select.value = value = wanted
      })
    }
    const select = h(
      'select',
      { 'aria-label': name, onchange },
      ...options.map(([option, words]) => h('option', { value: option, selected: option === value }, words)),
    )
    return select
  }
}

/** Makes a row of a list with the class `entries`. */
export const entry = (title: string, facts: Child, ...controls: Child[]): HTMLElement =>
  h('li', {}, h('div', {}, h('span', { class: 'who' }, title), h('span', { class: 'quiet' }, facts)), ...controls)
