// The form fields of the side panel. Each applies its value at once, so that the sheet shows the effect.

import { type Child, fill, h } from '../../ui/dom'
import { dropdown, type Options, withLabel } from '../../ui/panel'

/** Creates a text field that is applied by Enter, or when the user leaves it. */
export function textField(
  label: string,
  value: string,
  apply: (text: string) => void,
  attributes: Record<string, string> = {},
): HTMLElement {
  const defaults = { type: 'text', step: 'any', maxlength: 200, autocomplete: 'off', 'data-key': label }
  const input = h('input', { ...defaults, ...attributes, value })
  input.addEventListener('change', () => apply(input.value.trim()))
  return withLabel(label, input)
}

export function checkbox(label: string, checked: boolean, apply: (isOn: boolean) => void, key = label): HTMLElement {
  const input = h('input', { type: 'checkbox', checked, 'data-key': key })
  input.addEventListener('change', () => apply(input.checked))
  return h('label', { class: 'check' }, input, label)
}

/** Creates a dropdown. `name` is for screen readers, and defaults to the label. */
export function choice<T extends string>(
  label: string,
  options: Options<T>,
  value: T,
  apply: (value: T) => void,
  name = label,
): HTMLElement {
  const select = dropdown(name, options, value)
  select.dataset.key = name
  select.addEventListener('change', () => apply(select.value as T))
  return withLabel(label, select)
}

/** Lists the values and labels in a table of messages. */
export const optionsOf = <T extends string>(labels: Record<T, string>): Options<T> => Object.entries(labels) as Options<T>

/** Replaces a form's fields. The focus moves to the field with the same `data-key`, or else to the panel. */
export function replaceFields(form: HTMLElement, ...fields: Child[]): void {
  const focused = form.contains(document.activeElement) ? (document.activeElement as HTMLElement) : null
  const { scrollTop } = form
  // Removing a text field that has the focus would apply it in the middle of the replacement.
  focused?.blur()
  fill(form, ...fields)
  form.scrollTop = scrollTop
  if (focused === null) return
  const keyed = [...form.querySelectorAll<HTMLElement>('[data-key]')]
  const successor = keyed.find(field => field.dataset.key === focused.dataset.key) ?? form.parentElement
  successor?.focus({ preventScroll: true })
}
