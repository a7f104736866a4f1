// The dialog for embedding a spreadsheet range or chart.

import { documentPath } from '../../address'
import { type RequestError, request, requestAll, WAIT_MS } from '../../api'
import type { ChartSummaryPage, DocumentList, Excerpt } from '../../generated/http'
import { messages } from '../../messages'
import { openDialog } from '../../ui/dialog'
import { fill, h, setText } from '../../ui/dom'
import { encode, markdownOf } from './embeds'

/**
 * Requested to identify the first sheet. The dialog suggests embedding the whole sheet, so that no rows are
 * missed after rows are added or sorted.
 */
const FIRST_CELL = 'A1'

const read = <T>(document: string, part: string): Promise<T> =>
  request<T>('GET', `${documentPath(document)}/${part}`, { document, wait: WAIT_MS.work })

/** Returns the Markdown for the user's choice, if any. */
export function promptRange(): Promise<string> {
  const labels = messages.figures
  const hint = h('p', { class: 'quiet', role: 'status' }, labels.staysLive)
  const sheet = h('select', { required: true, onchange: () => void offer().catch(onError) })
  const part = h('select', { onchange: () => showCells() })
  const cells = h('input', { type: 'text', autocomplete: 'off', spellcheck: 'false' })
  const cellsField = h('label', { class: 'field' }, labels.cells, cells)
  // A share link for a single document does not grant permission to list documents.
  const onError = (error: RequestError): void => setText(hint, [401, 403].includes(error.status) ? labels.noSheet : error.message)
  const showCells = (): void => {
    cells.required = part.value === ''
    cellsField.hidden = !cells.required
  }
  const offer = async (): Promise<void> => {
    const id = sheet.value
    fill(part, h('option', { value: '' }, labels.cells))
    cells.value = ''
    showCells()
    if (id === '') return setText(hint, labels.noSheet)
    const [{ data: charts }, { range }] = await Promise.all([
      requestAll<ChartSummaryPage>(`${documentPath(id)}/charts`, { document: id, wait: WAIT_MS.work }),
      read<Excerpt>(id, `excerpts/${FIRST_CELL}`),
    ])
    if (sheet.value !== id) return
    fill(
      part,
      part.options[0],
      ...charts.map(({ caption, address }) => h('option', { value: address }, labels.chartChoice(caption))),
    )
    cells.value ||= range.slice(0, range.lastIndexOf('!'))
  }
  let block = ''
  const run = async (): Promise<void> => {
    // Omit the title, because the document's readers may not have access to the spreadsheet.
    if (part.value !== '') block = markdownOf(part.value, labels.chart)
    else {
      const range = encode(cells.value.trim())
      await read<Excerpt>(sheet.value, `excerpts/${range}`).catch(error => {
        throw error.status === 404 ? new Error(labels.noCells) : error
      })
      block = markdownOf(`/documents/${encode(sheet.value)}/values/${range}`, labels.cells)
    }
  }
  const fields = [
    h('label', { class: 'field' }, labels.sheet, sheet),
    h('label', { class: 'field' }, labels.show, part),
    cellsField,
  ]
  const dialog = openDialog(labels.insertFromSheet, [hint, ...fields], { label: labels.insert, run })
  requestAll<DocumentList>('/documents', { wait: WAIT_MS.work })
    .then(({ data: documents }) => {
      fill(
        sheet,
        ...documents.filter(({ kind }) => kind === 'sheet').map(({ id, title }) => h('option', { value: id }, title || id)),
      )
      return offer()
    })
    .catch(onError)
  return new Promise(resolve => dialog.addEventListener('close', () => resolve(block)))
}
