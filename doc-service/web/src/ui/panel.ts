// Components for dialogs that stay open while sending requests.

import { messages } from '../messages'
import { type Child, fill, h, setText } from './dom'

/** A dropdown's values and their labels. */
export type Options<T> = [T, string][]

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

  /**
   * Creates a dropdown for a stored setting. Selecting another value reveals a Save button, and only that
   * button calls `save`, which must then replace this element.
   */
  setting<T extends string>(name: string, options: Options<T>, value: T, save: (value: T) => Promise<void>): HTMLElement {
    const select = dropdown(name, options, value)
    const button = this.confirmButton([select], messages.history.save, () => save(select.value as T))
    button.setAttribute('aria-label', `${messages.history.save}: ${name}`)
    return h('span', { class: 'setting' }, select, button)
  }

  /** Creates a button that is enabled only while every dropdown differs from its initial value. */
  confirmButton(selects: HTMLSelectElement[], label: string, action: () => Promise<void>): HTMLButtonElement {
    const initial = selects.map(select => select.value)
    const button = this.button(label, action)
    button.className = 'primary'
    button.disabled = true
    const onChange = (): void => {
      button.disabled = selects.some((select, index) => select.value === initial[index])
    }
    for (const select of selects) select.addEventListener('change', onChange)
    return button
  }

  /**
   * Creates a dropdown that changes what the dialog displays. It must not change anything else, because
   * type-ahead and the arrow keys select every option on their way. Use `setting` for that.
   */
  choice<T extends string>(name: string, options: Options<T>, value: T, onSelect: (value: T) => Promise<void>): HTMLElement {
    const onchange = async (): Promise<void> => {
      await this.run(async () => {
        const wanted = select.value as T
        // Always show the value stored by the service, even if the request failed.
        select.value = value
        await onSelect(wanted)
        select.value = value = wanted
      })
    }
    const select = dropdown(name, options, value)
    select.addEventListener('change', onchange)
    return select
  }
}

/** Creates a dropdown with `value` selected. `name` is for screen readers. */
export function dropdown<T extends string>(name: string, options: Options<T>, value: T): HTMLSelectElement {
  const elements = options.map(([option, label]) => h('option', { value: option, selected: option === value }, label))
  return h('select', { 'aria-label': name }, ...elements)
}

/** Replaces a list's rows. If a row with a dropdown had focus, the dropdown with the same name receives it. */
export function replaceRows(list: HTMLElement, ...rows: Child[]): void {
  const nameOf = (select: Element | null | undefined) => select?.getAttribute('aria-label')
  const focused = nameOf(list.querySelector('li:focus-within select'))
  fill(list, ...rows)
  const selects = [...list.querySelectorAll('select')]
  selects.find(select => nameOf(select) === focused)?.focus()
}

/** Creates a row for a list with the `entries` class. */
export const entry = (title: string, facts: Child, ...controls: Child[]): HTMLElement =>
  h('li', {}, h('div', {}, h('span', { class: 'who' }, title), h('span', { class: 'quiet' }, facts)), ...controls)

/** Puts a label above a form control. */
export const withLabel = (label: string, control: HTMLElement): HTMLElement => h('label', { class: 'field' }, label, control)
