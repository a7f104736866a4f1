// Opens files as new documents, and saves documents as files.

import { documentPath, LIST_PATH, pagePath } from './address'
import { type DocumentInfo, requestFile, upload } from './api'
import { DELIMITED_EXTENSIONS, ENCODINGS, FILE_BYTES_MAX, IMPORT_EXTENSIONS, WORKBOOK_EXTENSIONS } from './generated/constants'
import type { Format, ImportedDocument, Losses, Preview, TextForm } from './generated/http'
import { messages } from './messages'
import { openDialog } from './ui/dialog'
import { fill, h, say } from './ui/dom'

/** Asks for a file, and makes a document from it. */
export function openFile(): void {
  const input = h('input', { type: 'file', accept: IMPORT_EXTENSIONS.map(extension => `.${extension}`).join() })
  input.addEventListener('change', () => {
    const file = input.files?.[0]
    if (file === undefined) return
    const extension = /\.([^.]*)$/.exec(file.name)?.[1]?.toLowerCase() ?? ''
    const isTable = DELIMITED_EXTENSIONS.includes(extension)
    const isSheet = extension === '' || WORKBOOK_EXTENSIONS.includes(extension)
    void (isTable ? openText(file) : isSheet ? make(file, {}) : makeTexts(file.name, file)).catch(notOpened(file.name))
  })
  input.click()
}

/** Asks for a folder, and makes a text of each note in it. */
export function openFolder(): void {
  const input = h('input', { type: 'file', webkitdirectory: true })
  input.addEventListener('change', () => {
    const files = [...(input.files ?? [])].filter(file => !file.webkitRelativePath.includes('/.'))
    const name = files[0]?.webkitRelativePath.split('/')[0]
    if (name === undefined) return
    const open = async (): Promise<void> => {
      if (files.reduce((bytes, file) => bytes + file.size, 0) > FILE_BYTES_MAX) throw new Error(messages.files.folderTooLarge)
      await makeTexts(`${name}.zip`, await (await import('./zip')).zip(files), name)
    }
    void open().catch(notOpened(name))
  })
  input.click()
}

const notOpened = (name: string) => (error: Error) => openDialog(messages.files.notOpened(name), [h('p', {}, error.message)])

/** Makes texts from a file, and shows them. If something would be lost, the person decides first. */
async function makeTexts(name: string, file: Blob, shownName = name): Promise<void> {
  const send = async (lossless: boolean): Promise<Partial<ImportedDocument>> => {
    const made = await upload<Partial<ImportedDocument>>(`/files?name=${encodeURIComponent(name)}&lossless=${lossless}`, file)
    if (made.id !== undefined) location.assign(made.others === undefined ? pagePath(made.id) : LIST_PATH)
    return made
  }
  const { id, not_kept: losses = {} } = await send(true)
  const run = async (): Promise<void> => void (await send(false))
  if (id === undefined) openDialog(messages.files.openQuestion(shownName), notKept(losses), { label: messages.files.open, run })
}

/** Makes a document from a file, and shows it. Before that, the person reads what it does not keep. */
async function make(file: File, form: Partial<TextForm>): Promise<void> {
  const query = new URLSearchParams({ title: file.name.replace(/\.\w+$/, ''), locale: locale(), ...form })
  const { id, not_kept: losses } = await upload<ImportedDocument>(`/files?${query.toString()}`, file)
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

/** Saves a document as a file. Before that, the person reads what the file does not keep. */
export async function saveFile({ id, title }: DocumentInfo, format: Format): Promise<void> {
  // An open document shows one of its sheets. A csv file has only that one.
  const sheet = document.querySelector('.tab-list [aria-selected=true]')?.textContent ?? null
  const only = format === 'csv' && sheet !== null ? `&sheet=${encodeURIComponent(sheet)}` : ''
  const shown = ['bundle', 'html', 'docx'].includes(format) ? `&locale=${locale()}` : ''
  try {
    const { content, notKept: losses } = await requestFile(`${documentPath(id)}?format=${format}${only}${shown}`, id)
    // Markdown takes its pictures along in a zip file. Plain text and code have their endings in their titles.
    const ending = content.type === 'application/zip' ? 'zip' : format === 'bundle' ? 'md' : format
    const run = async (): Promise<void> =>
      save(content, content.type.startsWith('text/plain') ? title : `${title.replace(/\.md$/, '')}.${ending}`)
    if (Object.keys(losses).length === 0) return await run()
    openDialog(messages.files.saved(title), notKept(losses), { label: messages.download, run })
  } catch (error) {
    openDialog(messages.notDownloaded, [h('p', {}, (error as Error).message)])
  }
}

/** Hands a file to the person. */
function save(content: Blob, name: string): void {
  const address = URL.createObjectURL(content)
  h('a', { href: address, download: name.replace(/[/\\]/g, '-') }).click()
  setTimeout(() => URL.revokeObjectURL(address), 10_000)
}

function notKept(losses: Losses): HTMLElement[] {
  const parts = Object.entries(losses) as Array<[keyof Losses, number]>
  const name = (part: keyof Losses, count: number): string =>
    (messages.files.parts[part]?.(count) ?? part).replace(/^./, first => first.toUpperCase())
  return [h('p', {}, messages.files.notKept), h('ul', {}, ...parts.map(([part, count]) => h('li', {}, name(part, count))))]
}

/** The person's country as the service knows it, such as `de_DE`. */
function locale(): string {
  const { language, region } = new Intl.Locale(navigator.language).maximize()
  return `${language}_${region ?? ''}`
}
