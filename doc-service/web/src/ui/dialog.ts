// Dialogs. The browser traps focus inside them, and Escape closes them.

import { messages } from '../messages'
import { type Child, fill, h, setText } from './dom'
import { icon } from './icons'

/** The dialog's primary button. */
interface Action {
  label: string
  /** Label for the close button, for dialogs where there is nothing to cancel. */
  dismiss?: string
  /** True if the action is destructive. */
  isDangerous?: boolean
  /**
   * Runs the action. The dialog waits for it to complete. If it fails, the dialog stays open and shows the
   * error.
   */
  run: () => Promise<void>
}

/** Opens and returns a dialog. Without an action, it has only a close button. */
export function openDialog(title: string, content: Child[], action?: Action): HTMLDialogElement {
  const id = `dialog-title-${document.querySelectorAll('dialog').length}`
  const heading = h('h2', { id }, title)
  const error = h('p', { class: 'error', role: 'alert', hidden: true })
  const close = (): void => dialog.close()
  const isDangerous = action?.isDangerous === true
  const main = action && h('button', { class: isDangerous ? 'danger' : 'primary' }, action.label)
  const run = async (): Promise<void> => {
    if (action === undefined || main === undefined) return
    main.disabled = true
    error.hidden = true
    try {
      await action.run()
      close()
    } catch (failure) {
      setText(error, (failure as Error).message)
      error.hidden = false
      main.textContent = messages.tryAgain
    }
    main.disabled = false
  }
  const form = h(
    'form',
    {
      onsubmit: event => {
        event.preventDefault()
        void run()
      },
    },
    h(
      'header',
      {},
      heading,
      h('button', { type: 'button', class: 'plain', 'aria-label': messages.close, onclick: close }, icon('close')),
    ),
    ...content,
    error,
    main &&
      h(
        'footer',
        {},
        h('button', { type: 'button', onclick: close, autofocus: isDangerous }, action?.dismiss ?? messages.cancel),
        main,
      ),
  )
  const dialog = h('dialog', { 'aria-labelledby': id, onclose: () => dialog.remove() }, form)
  // Clicking outside the dialog closes it.
  dialog.addEventListener('pointerdown', event => {
    if (event.target === dialog) close()
  })
  document.body.append(dialog)
  dialog.showModal()
  return dialog
}

/** Prompts for one line of text. `done` receives it trimmed. */
export function promptText(
  title: string,
  label: string,
  value: string,
  action: string,
  done: (text: string) => Promise<void>,
): void {
  const input = h('input', { type: 'text', value, maxlength: 250, required: true, autocomplete: 'off', autofocus: true })
  const run = async (): Promise<void> => await done(input.value.trim())
  openDialog(title, [h('label', { class: 'field' }, label, input)], { label: action, run })
  input.select()
}

/** A URL field with a copy button. */
export function copyField(label: string, address: string, action = messages.copy): HTMLElement {
  const input = h('input', { type: 'text', readonly: true, value: address, 'aria-label': label, onfocus: () => input.select() })
  const copied = h('span', { role: 'status', class: 'unseen' })
  const copy = (): void => {
    input.select()
    // `navigator.clipboard` is unavailable over plain HTTP.
    if (!document.execCommand('copy')) return
    fill(button, icon('copy'), messages.copied)
    setText(copied, messages.copied)
  }
  const button = h('button', { type: 'button', onclick: copy }, icon('copy'), action)
  return h('div', { class: 'copy-field' }, input, button, copied)
}
