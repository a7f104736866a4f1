// Opens files as new documents, and saves documents as files.

import { documentPath, LIST_PATH, pagePath } from './address'
import { type DocumentInfo, requestFile, upload } from './api'
import { DELIMITED_EXTENSIONS, ENCODINGS, FILE_BYTES_MAX, IMPORT_EXTENSIONS, WORKBOOK_EXTENSIONS } from './generated/constants'
import type { CsvDialect, Format, ImportedDocument, Losses, LossPlaces, Preview } from './generated/http'
import { messages } from './messages'
import { openDialog } from './ui/dialog'
import { fill, h, setText } from './ui/dom'

/** The time after which an import shows its progress. */
const PROGRESS_DELAY_MS = 500

/** Prompts for a file and imports it as a document. */
export function openFile(): void {
  const input = h('input', { type: 'file', accept: IMPORT_EXTENSIONS.map(extension => `.${extension}`).join() })
  input.addEventListener('change', () => {
    const file = input.files?.[0]
    if (file === undefined) return
    const extension = /\.([^.]*)$/.exec(file.name)?.[1]?.toLowerCase() ?? ''
    const isTable = DELIMITED_EXTENSIONS.includes(extension)
    const isSheet = extension === '' || WORKBOOK_EXTENSIONS.includes(extension)
    void (isTable ? openText(file) : isSheet ? create(file, {}) : createDocuments(file.name, file)).catch(
      openErrorHandler(file.name),
    )
  })
  input.click()
}

/** Prompts for a folder and imports each note as a document. */
export function openFolder(): void {
  const input = h('input', { type: 'file', webkitdirectory: true })
  input.addEventListener('change', () => {
    const files = [...(input.files ?? [])].filter(file => !file.webkitRelativePath.includes('/.'))
    const name = files[0]?.webkitRelativePath.split('/')[0]
    if (name === undefined) return
    const open = async (): Promise<void> => {
      if (files.reduce((bytes, file) => bytes + file.size, 0) > FILE_BYTES_MAX) throw new Error(messages.files.folderTooLarge)
      await createDocuments(`${name}.zip`, await (await import('./zip')).zip(files), name)
    }
    void open().catch(openErrorHandler(name))
  })
  input.click()
}

const openErrorHandler = (name: string) => (error: Error) =>
  openDialog(messages.files.notOpened(name), [h('p', {}, error.message)])

/**
 * Imports a file as text documents and shows them. Asks for confirmation first if any content would be lost.
 */
async function createDocuments(name: string, file: Blob, shownName = name): Promise<void> {
  const send = async (lossless: boolean): Promise<Partial<ImportedDocument>> => {
    const path = `/imports?name=${encodeURIComponent(name)}&lossless=${lossless}`
    const made = await withProgress(shownName, upload<Partial<ImportedDocument>>(path, file))
    if (made.others !== undefined) showReport(shownName, made.others.length + 1, made)
    else if (made.id !== undefined) location.assign(pagePath(made.id))
    return made
  }
  const { id, not_kept: losses = {}, not_kept_near: places } = await send(true)
  const run = async (): Promise<void> => void (await send(false))
  if (id === undefined)
    openDialog(messages.files.openQuestion(shownName), lossWarnings(losses, places ?? {}), { label: messages.files.open, run })
}

/** Shows a progress bar if an import takes a while. Closing the dialog does not stop the import. */
async function withProgress<T>(name: string, work: Promise<T>): Promise<T> {
  const title = messages.files.importing(name)
  let dialog: HTMLDialogElement | undefined
  const timer = setTimeout(() => {
    dialog = openDialog(title, [h('progress', { 'aria-label': title })])
  }, PROGRESS_DELAY_MS)
  try {
    return await work
  } finally {
    clearTimeout(timer)
    dialog?.close()
  }
}

/** Reports the result of importing several documents. */
function showReport(
  name: string,
  count: number,
  { not_kept: losses = {}, not_kept_near: places }: Partial<ImportedDocument>,
): void {
  const lost = Object.keys(losses).length === 0 ? [] : lossWarnings(losses, places ?? {}, messages.files.wasNotKept)
  const run = async (): Promise<void> => location.assign(LIST_PATH)
  const action = { label: messages.files.showAll, dismiss: messages.close, run }
  openDialog(messages.files.opened(name), [h('p', {}, messages.files.importedCount(count)), ...lost], action)
}

/**
 * Imports a file and opens the document, after telling the user about any content that cannot be imported.
 */
async function create(file: File, form: Partial<CsvDialect>): Promise<void> {
  const query = new URLSearchParams({ title: file.name.replace(/\.\w+$/, ''), locale: locale(), ...form })
  const { id, not_kept: losses } = await withProgress(file.name, upload<ImportedDocument>(`/imports?${query.toString()}`, file))
  const show = async (): Promise<void> => location.assign(pagePath(id))
  if (Object.keys(losses).length === 0) return await show()
  openDialog(messages.files.opened(file.name), lossWarnings(losses), { label: messages.files.show, run: show })
}

/** Previews the first rows of a text file and lets the user adjust the import options. */
async function openText(file: File): Promise<void> {
  const fetchPreview = async (form: Partial<CsvDialect>): Promise<Preview> => {
    const query = new URLSearchParams({ preview: 'true', locale: locale(), ...form })
    // The preview only needs the start of the file. Upload more than the service reads, so that it can find a
    // line ending.
    return await upload<Preview>(`/imports?${query.toString()}`, file.slice(0, 200_000))
  }
  const first = await fetchPreview({})
  const table = h('table', {})
  const errorText = h('p', { class: 'error', role: 'alert' })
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
          void refresh()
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
  const form = (): CsvDialect => ({ encoding: encoding.value, separator: separator.value, decimal: decimal.value })
  const refresh = async (): Promise<void> => {
    try {
      show(await fetchPreview(form()))
      setText(errorText, '')
    } catch (error) {
      setText(errorText, (error as Error).message)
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
      errorText,
    ],
    { label: messages.files.open, run: async () => await create(file, form()) },
  ).classList.add('medium')
}

/** Exports a document, first warning the user about content that the format does not support. */
export async function saveFile({ id, title }: DocumentInfo, format: Format): Promise<void> {
  // A CSV file contains only the open document's active sheet.
  const sheet = document.querySelector('.tab-list [aria-selected=true]')?.textContent ?? null
  const only = format === 'csv' && sheet !== null ? `&sheet=${encodeURIComponent(sheet)}` : ''
  const shown = ['bundle', 'html', 'docx'].includes(format) ? `&locale=${locale()}` : ''
  try {
    const { content, notKept: losses } = await requestFile(`${documentPath(id)}/content?as=${format}${only}${shown}`, id)
    // Markdown is zipped together with its images. For plain text and code, the title already includes the
    // file extension.
    const ending = content.type === 'application/zip' ? 'zip' : format === 'bundle' ? 'md' : format
    const run = async (): Promise<void> =>
      save(content, content.type.startsWith('text/plain') ? title : `${title.replace(/\.md$/, '')}.${ending}`)
    if (Object.keys(losses).length === 0) return await run()
    openDialog(messages.files.saved(title), lossWarnings(losses), { label: messages.download, run })
  } catch (error) {
    openDialog(messages.notDownloaded, [h('p', {}, (error as Error).message)])
  }
}

/** Triggers a file download. */
/** Offers a file to the user as a download. */
export function save(content: Blob, name: string): void {
  const address = URL.createObjectURL(content)
  h('a', { href: address, download: name.replace(/[/\\]/g, '-') }).click()
  setTimeout(() => URL.revokeObjectURL(address), 10_000)
}

function lossWarnings(losses: Losses, places: LossPlaces = {}, intro = messages.files.notKept): HTMLElement[] {
  const parts = Object.entries(losses) as Array<[keyof Losses, number]>
  const name = (part: keyof Losses, count: number): string => {
    const loss = (messages.files.parts[part]?.(count) ?? part).replace(/^./, first => first.toUpperCase())
    return places[part]?.length ? messages.files.near(loss, places[part].join('”, “')) : loss
  }
  return [h('p', {}, intro), h('ul', {}, ...parts.map(([part, count]) => h('li', {}, name(part, count))))]
}

/** The user's locale in the service's format, such as `de_DE`. */
function locale(): string {
  const { language, region } = new Intl.Locale(navigator.language).maximize()
  return `${language}_${region ?? ''}`
}
