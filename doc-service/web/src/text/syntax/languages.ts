// Detects a document's language from the extension in its title. Markdown is bundled; others load on demand.

import { LanguageDescription, type LanguageSupport, StreamLanguage } from '@codemirror/language'

const legacy = async (parser: Promise<Parameters<typeof StreamLanguage.define>[0]>): Promise<LanguageSupport> => {
  const { LanguageSupport } = await import('@codemirror/language')
  return new LanguageSupport(StreamLanguage.define(await parser))
}

const language = (
  name: string,
  extensions: string[],
  load: () => Promise<LanguageSupport>,
  alias: string[] = [],
): LanguageDescription => LanguageDescription.of({ name, alias: [...alias, ...extensions], extensions, load })

/** Programming languages, also used for Markdown code blocks. */
export const LANGUAGES: readonly LanguageDescription[] = [
  language('C++', ['c', 'cc', 'cpp', 'cxx', 'h', 'hh', 'hpp'], async () => (await import('@codemirror/lang-cpp')).cpp()),
  language('CSS', ['css'], async () => (await import('@codemirror/lang-css')).css()),
  language('Go', ['go'], async () => (await import('@codemirror/lang-go')).go(), ['golang']),
  language('HTML', ['html', 'htm'], async () => (await import('@codemirror/lang-html')).html()),
  language('Java', ['java'], async () => (await import('@codemirror/lang-java')).java()),
  language(
    'JavaScript',
    ['js', 'jsx', 'mjs', 'cjs'],
    async () => (await import('@codemirror/lang-javascript')).javascript({ jsx: true }),
    ['javascript'],
  ),
  language('JSON', ['json'], async () => (await import('@codemirror/lang-json')).json()),
  language('Python', ['py'], async () => (await import('@codemirror/lang-python')).python(), ['python']),
  language('Rust', ['rs'], async () => (await import('@codemirror/lang-rust')).rust(), ['rust']),
  language(
    'Shell',
    ['sh', 'bash', 'zsh'],
    async () => await legacy(import('@codemirror/legacy-modes/mode/shell').then(mode => mode.shell)),
    ['shell', 'console'],
  ),
  language('SQL', ['sql'], async () => (await import('@codemirror/lang-sql')).sql()),
  language('TOML', ['toml'], async () => await legacy(import('@codemirror/legacy-modes/mode/toml').then(mode => mode.toml))),
  language(
    'TypeScript',
    ['ts', 'tsx', 'mts', 'cts'],
    async () => (await import('@codemirror/lang-javascript')).javascript({ jsx: true, typescript: true }),
    ['typescript'],
  ),
  language('XML', ['xml', 'svg'], async () => (await import('@codemirror/lang-xml')).xml()),
  language('YAML', ['yaml', 'yml'], async () => (await import('@codemirror/lang-yaml')).yaml()),
]

/** A document's format: prose with headings and a preview, plain text, or source code. */
export type TextFormat = 'markdown' | 'plain' | LanguageDescription

/** Returns the format for a title. The rule is that of `is_markdown` in `shared/markdown`. */
export function formatOf(title: string): TextFormat {
  const ending = /\.(\w+)$/.exec(title.trim())?.[1]?.toLowerCase()
  if (ending === 'txt') return 'plain'
  // "Why we chose Node.js" is not a file name.
  if (/\s/.test(title.trim())) return 'markdown'
  if (ending === 'log') return 'plain'
  return (ending !== undefined && LANGUAGES.find(known => known.extensions.includes(ending))) || 'markdown'
}
