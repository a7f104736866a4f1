// Spreadsheet files: opens them as new documents, and saves sheets as files.

import { documentPath, pagePath } from './address'
import { type DocumentInfo, requestFile, upload } from './api'
import { messages } from './messages'
import { openDialog } from './ui/dialog'
import { fill, h, say } from './ui/dom'

/** Endings of the names of files that can be opened. */
const ENDINGS = '.xlsx,.xlsm,.ods,.csv,.tsv,.tab,.txt'

/** Encodings to choose from. A guessed one is added. */
const ENCODINGS = ['UTF-8', 'windows-1252', 'windows-1250', 'windows-1251', 'UTF-16LE', 'Shift_JIS', 'GBK']

/** Number of lost parts of each kind, by the codes of `shared/files/src/losses.rs`. */
export type Losses = Partial<Record<keyof typeof messages.files.parts, number>>

/** How a text file is written. */
interface TextForm {
  encoding: string
  separator: string
  decimal: string
}

/** The first rows of a text file. */
interface Preview {
  form: TextForm
  rows: string[][]
}

type Created = DocumentInfo & { not_kept: Losses }

/** Asks for a file, and makes a document from it. */
export function openFile(): void {
  const input = h('input', { type: 'file', accept: ENDINGS })
  input.addEventListener('change', () => {
    const file = input.files?.[0]
    if (file === undefined) return
    const failed = (error: Error): void => {
      openDialog(messages.files.notOpened(file.name), [h('p', {}, error.message)])
    }
    void (/\.(csv|tsv|tab|txt)$/i.test(file.name) ? openText(file) : make(file, {})).catch(failed)
  })
  input.click()
}

/** Makes a document from a file, and shows it. Before that, the person reads what it does not keep. */
async function make(file: File, form: Partial<TextForm>): Promise<void> {
  const query = new URLSearchParams({ title: file.name.replace(/\.\w+$/, ''), locale: locale(), ...form })
  const { id, not_kept: losses } = await upload<Created>(`/files?${query.toString()}`, file)
  const show = async (): Promise<void> => location.assign(pagePath(id))
  if (Object.keys(losses).length === 0) return await show()
  openDialog(messages.files.opened(file.name), notKept(losses), { label: messages.files.show, run: show })
}

/** Shows the first rows of a text file, and lets the person correct how it is read. */
async function openText(file: File): Promise<void> {
  const look = async (form: Partial<TextForm>): Promise<Preview> => {
    const query = new URLSearchParams({ preview: 'true', locale: locale(), ...form })
    // The beginning is enough. It is longer than what the service reads of it, so the service finds the end of a line.
    return await upload<Preview>(`/files?${query.toString()}`, file.slice(0, 200_000))
  }
  const first = await look({})
  const table = h('table', {})
  const trouble = h('p', { class: 'error', role: 'alert' })
  const show = ({ rows }: Preview): void => {
    const columns = Math.max(...rows.map(row => row.length), 1)
    const cells = (row: string[]): HTMLElement[] => Array.from({ length: columns }, (_, at) => h('td', {}, row[at] ?? ''))
    fill(table, ...rows.map(row => h('tr', {}, ...cells(row))))
  }
  const choice = (label: string, chosen: string, options: Array<[string, string]>): HTMLSelectElement => {
    if (!options.some(([value]) => value === chosen)) options.unshift([chosen, chosen])
    return h(
      'select',
      {
        'aria-label': label,
        onchange: () => {
          void again()
        },
      },
      ...options.map(([value, name]) => h('option', { value, selected: value === chosen }, name)),
    )
  }
  const { separators, decimals } = messages.files
  const encoding = choice(
    messages.files.encoding,
    first.form.encoding,
    ENCODINGS.map(name => [name, name]),
  )
  const separator = choice(messages.files.separator, first.form.separator, [
    [',', separators.comma],
    [';', separators.semicolon],
    ['\t', separators.tab],
    ['|', '|'],
  ])
  const decimal = choice(messages.files.decimal, first.form.decimal, [
    ['.', decimals.point],
    [',', decimals.comma],
  ])
  const form = (): TextForm => ({ encoding: encoding.value, separator: separator.value, decimal: decimal.value })
  const again = async (): Promise<void> => {
    try {
      show(await look(form()))
      say(trouble, '')
    } catch (error) {
      say(trouble, (error as Error).message)
    }
  }
  show(first)
  const field = (label: string, select: HTMLElement): HTMLElement => h('label', { class: 'field' }, label, select)
  openDialog(
    messages.files.howToRead(file.name),
    [
      h(
        'div',
        { class: 'file-form' },
        field(messages.files.encoding, encoding),
        field(messages.files.separator, separator),
        field(messages.files.decimal, decimal),
      ),
      h('div', { class: 'file-rows', tabindex: 0, role: 'region', 'aria-label': messages.files.preview }, table),
      trouble,
    ],
    { label: messages.files.open, run: async () => await make(file, form()) },
  )
}

/** Saves a sheet as a file. Before that, the person reads what the file does not keep. */
export async function saveFile({ id, title }: DocumentInfo, format: 'xlsx' | 'csv'): Promise<void> {
  // An open document shows one of its sheets. A csv file has only that one.
  const sheet = document.querySelector('.tab-list [aria-selected=true]')?.textContent ?? null
  const only = format === 'csv' && sheet !== null ? `&sheet=${encodeURIComponent(sheet)}` : ''
  try {
    const { content, notKept: losses } = await requestFile(`${documentPath(id)}?format=${format}${only}`, id)
    const run = async (): Promise<void> => save(content, `${title}.${format}`)
    if (Object.keys(losses).length === 0) return await run()
    openDialog(messages.files.saved(title), notKept(losses), { label: messages.download, run })
  } catch (error) {
    openDialog(messages.notDownloaded, [h('p', {}, (error as Error).message)])
  }
}

/** Hands a file to the person. */
export function save(content: Blob, name: string): void {
  const address = URL.createObjectURL(content)
  h('a', { href: address, download: name.replace(/[/\\]/g, '-') }).click()
  setTimeout(() => URL.revokeObjectURL(address), 10_000)
}

function notKept(losses: Losses): HTMLElement[] {
  const parts = Object.entries(losses) as Array<[keyof typeof messages.files.parts, number]>
  const name = (part: keyof typeof messages.files.parts, count: number): string => messages.files.parts[part]?.(count) ?? part
  return [h('p', {}, messages.files.notKept), h('ul', {}, ...parts.map(([part, count]) => h('li', {}, name(part, count))))]
}

/** The person's country as the service knows it, such as `de_DE`. */
function locale(): string {
  const { language, region } = new Intl.Locale(navigator.language).maximize()
  return `${language}_${region ?? ''}`
}
