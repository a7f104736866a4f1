// Components for dialogs that stay open while sending requests.

import { type Child, h, setText } from './dom'

/** Runs a dialog's requests and shows any errors. */
export class RequestRunner {
  readonly error = h('p', { class: 'error', role: 'alert', hidden: true })

  async run(action: () => Promise<void>): Promise<void> {
    this.error.hidden = true
    try {
      await action()
    } catch (failure) {
      setText(this.error, (failure as Error).message)
      this.error.hidden = false
    }
  }

  /** Creates a button that ignores clicks while its action runs. `name` is for screen readers. */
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

  /** Creates a dropdown. `options` are value and label pairs. */
  choice<T extends string>(name: string, options: [T, string][], value: T, onSelect: (value: T) => Promise<void>): HTMLElement {
    const onchange = async (): Promise<void> => {
      await this.run(async () => {
        const wanted = select.value as T
        // Always show the value stored by the service, even if the request failed.
        select.value = value
        await onSelect(wanted)
        select.value = value = wanted
      })
    }
    const select = h(
      'select',
      { 'aria-label': name, onchange },
      ...options.map(([option, label]) => h('option', { value: option, selected: option === value }, label)),
    )
    return select
  }
}

/** Creates a row for a list with the `entries` class. */
export const entry = (title: string, facts: Child, ...controls: Child[]): HTMLElement =>
  h('li', {}, h('div', {}, h('span', { class: 'who' }, title), h('span', { class: 'quiet' }, facts)), ...controls)
