// The keyboard shortcuts dialog.

import { messages } from '../messages'
import { sections } from '../messages/shortcuts'
import { controls, shortcut } from './controls'
import { openDialog } from './dialog'
import { h } from './dom'

/** Opens the dialog, unless it is already open. */
export function openShortcuts(): void {
  if (document.querySelector('.shortcuts') !== null) return
  const lists = sections.map(section => [
    ...section.controls
      .flatMap(controls)
      .flat()
      .filter(({ keys }) => keys !== ''),
    ...section.others.map(([label, keys]) => ({ label, keys: shortcut(keys) })),
  ])
  const general = new Set(lists[0]?.map(({ label }) => label))
  const content = sections.map(({ title }, index) => {
    const rows = lists[index]!.filter(({ label }) => index === 0 || !general.has(label))
    const terms = rows.flatMap(({ label, keys }) => [h('dt', {}, label), h('dd', {}, h('kbd', {}, keys))])
    return h('section', {}, h('h3', {}, title), h('dl', {}, ...terms))
  })
  openDialog(messages.shortcuts, [h('div', { class: 'shortcuts' }, ...content)]).classList.add('medium')
}
