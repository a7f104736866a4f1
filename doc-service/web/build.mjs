// Bundles the app into `dist/`, which `doc-service/build.rs` embeds in the service.
//
// File names include a content hash, so browsers can cache them forever. Each file is written three times:
// uncompressed, gzip and brotli.

import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { brotliCompressSync, constants, gzipSync } from 'node:zlib'
import { build } from 'esbuild'

process.chdir(dirname(fileURLToPath(import.meta.url)))

const BROWSERS = ['chrome111', 'firefox115', 'safari16.4']

/** Asset URL prefix. The service replaces `{ROOT}` with each page's relative path to the root. */
const ASSETS = '{ROOT}assets/'

/**
 * Drops the HTML, CSS and JavaScript parsers that CodeMirror's Markdown package imports. They are only needed
 * by `markdown()`, which `text/syntax/markdown.ts` replaces, and they would make up a fifth of the initial download.
 */
const markdownAlone = {
  name: 'markdown-alone',
  setup(build) {
    build.onResolve({ filter: /^@codemirror\/lang-html$/ }, ({ importer }) =>
      importer.includes('lang-markdown') ? { path: 'html', namespace: 'left-out', sideEffects: false } : undefined,
    )
    build.onLoad({ filter: /.*/, namespace: 'left-out' }, () => ({
      contents: 'export const html = null, htmlCompletionSource = null',
    }))
  },
}

/** Reduces the function table to its help text, plus a final column that flags common functions. */
const helpAlone = {
  name: 'help-alone',
  setup(build) {
    const help = columns => [...columns.slice(0, 5), columns[6].includes('common') ? 'common' : '-'].join('\t')
    build.onLoad({ filter: /functions\.tsv$/ }, ({ path }) => {
      const lines = readFileSync(path, 'utf8').trim().split('\n')
      return { loader: 'text', contents: lines.map(line => help(line.split('\t'))).join('\n') }
    })
  },
}

/** Compiles a gettext catalog for `src/messages/gettext.ts`, without the messages that only the desktop app uses. */
const catalogs = {
  name: 'catalogs',
  setup(build) {
    const sources = readdirSync('src/messages').map(name => readFileSync(join('src/messages', name), 'utf8'))
    sources.push(readFileSync('../../shared/formula/src/value/cause.rs', 'utf8'))
    const labels = readFileSync('../../shared/ui/controls.tsv', 'utf8').split(/[\t\n]/)
    const isUsed = id =>
      labels.includes(id) ||
      sources.some(source => source.includes(`'${id.replaceAll("'", "\\'")}'`) || source.includes(JSON.stringify(id)))
    build.onLoad({ filter: /\.po$/ }, ({ path }) => {
      const [[, [header]], ...entries] = parseCatalog(readFileSync(path, 'utf8'))
      const translations = Object.fromEntries(entries.filter(([id, forms]) => isUsed(id) && forms.every(Boolean)))
      // The plural rule is a C expression, which is also valid JavaScript.
      const [, rule] = header.match(/\bplural=([n\d ()!=<>%&|?:]+);/)
      return { contents: `export const translations = ${JSON.stringify(translations)}, plural = n => Number(${rule})` }
    })
  },
}

/**
 * Keeps the startup code in one chunk by making every lazily loaded module depend on all of it. Otherwise,
 * esbuild splits the code into twenty chunks, many of which are smaller than their HTTP headers.
 */
const oneStartupChunk = {
  name: 'one-startup-chunk',
  setup(build) {
    build.onResolve({ filter: /^\.[./\w-]*\/[\w-]+$/ }, ({ kind, path, resolveDir }) =>
      kind === 'dynamic-import' ? { path: relative('.', join(resolveDir, path)), namespace: 'lazy' } : undefined,
    )
    build.onLoad({ filter: /.*/, namespace: 'lazy' }, ({ path }) => ({
      contents: `import './src/document/page'; import './src/list/page'; export * from './${path}'`,
      resolveDir: '.',
    }))
  },
}

const files = new Map()

// Mermaid is a separate page with an inline script, because its sandboxed frame cannot load anything.
const mermaid = await build({
  absWorkingDir: process.cwd(),
  entryPoints: ['src/text/preview/diagram-frame.ts'],
  bundle: true,
  target: BROWSERS,
  minify: true,
  legalComments: 'none',
  metafile: true,
  write: false,
})
// In an inline script, `<!--` can make the HTML parser skip the end tag.
const frameScript = mermaid.outputFiles[0].text.replaceAll('<!--', '\\x3C!--')
const frameName = addNamed('mermaid', 'html', Buffer.from(`<!doctype html><body><script>${frameScript}</script>`))

const { metafile, outputFiles } = await build({
  absWorkingDir: process.cwd(),
  entryPoints: { app: 'src/main.ts' },
  bundle: true,
  splitting: true,
  format: 'esm',
  target: BROWSERS,
  define: { DIAGRAM_FRAME: JSON.stringify(frameName) },
  minify: true,
  charset: 'utf8',
  plugins: [markdownAlone, helpAlone, catalogs, oneStartupChunk],
  loader: { '.tsv': 'text' },
  legalComments: 'none',
  entryNames: '[name]-[hash]',
  chunkNames: '[name]-[hash]',
  outdir: 'dist',
  metafile: true,
  write: false,
})

for (const file of outputFiles) files.set(basename(file.path), Buffer.from(file.contents))
const iconName = addNamed('icon', 'svg', readFileSync('src/icon.svg'))
addNamed('licences', 'txt', Buffer.from(licences()))

const named = ending => [...files.keys()].find(name => name.startsWith('app-') && name.endsWith(ending))
const page = readFileSync('src/index.html', 'utf8')
  .replace('{ICON}', ASSETS + iconName)
  .replace('{STYLE}', ASSETS + named('.css'))
  .replace('{SCRIPT}', ASSETS + named('.js'))
  .replace(
    '{NEEDED}',
    neededScripts()
      .map(name => `<link rel="modulepreload" href="${ASSETS}${name}">`)
      .join('\n'),
  )
files.set('index.html', Buffer.from(page))

// The service worker caches this version of the app. Its script changes whenever any file changes, which
// triggers an update in browsers. Mermaid is left out because it is larger than the rest of the app.
const kept = [...files.keys()].filter(name => !name.endsWith('.html') && !name.startsWith('licences-')).sort()
const version = createHash('sha256').update(page).update(kept.join()).digest('hex').slice(0, 8)
const worker = await build({
  absWorkingDir: process.cwd(),
  entryPoints: ['src/offline/worker.ts'],
  bundle: true,
  minify: true,
  define: { BUILD: JSON.stringify({ version, script: named('.js'), files: kept }) },
  write: false,
})
addNamed('service-worker', 'js', Buffer.from(worker.outputFiles[0].contents))

// Unchanged files keep their mtime, so cargo does not re-embed them.
const written = new Set(['.gitignore'])
mkdirSync('dist', { recursive: true })
for (const [name, content] of files) {
  write(name, content)
  if (name === 'index.html') continue
  write(`${name}.gz`, gzipSync(content, { level: 9 }))
  // The best quality would take longer for Mermaid than the whole rest of the build.
  const quality = name === frameName ? 5 : constants.BROTLI_MAX_QUALITY
  write(
    `${name}.br`,
    brotliCompressSync(content, {
      params: { [constants.BROTLI_PARAM_SIZE_HINT]: content.length, [constants.BROTLI_PARAM_QUALITY]: quality },
    }),
  )
}
for (const name of readdirSync('dist')) if (!written.has(name)) rmSync(join('dist', name))

/** Returns each message of a .po file with its translated forms. The first entry is the header. */
function parseCatalog(text) {
  const entries = []
  for (const [, keyword, literal] of text.replace(/"\r?\n"/g, '').matchAll(/^(msgid|msgstr)(?:\[\d\])? (".*")$/gm)) {
    if (keyword === 'msgid') entries.push([JSON.parse(literal), []])
    else entries.at(-1)[1].push(JSON.parse(literal))
  }
  return entries
}

/** Adds a file with a hash in its name, and returns that name. */
function addNamed(stem, ending, content) {
  const name = `${stem}-${createHash('sha256').update(content).digest('hex').slice(0, 8)}.${ending}`
  files.set(name, content)
  return name
}

function write(name, content) {
  written.add(name)
  const path = join('dist', name)
  try {
    if (readFileSync(path).equals(content)) return
  } catch {}
  writeFileSync(path, content)
}

/** Returns the entry script's dependencies, which the browser preloads. Each editor is loaded on demand. */
function neededScripts() {
  const found = new Set()
  const add = path => {
    for (const { path: next, kind } of metafile.outputs[path].imports) {
      if (kind !== 'import-statement' || found.has(next)) continue
      found.add(next)
      add(next)
    }
  }
  add(`dist/${named('.js')}`)
  return [...found].map(path => basename(path))
}

/** Returns the licenses of all bundled packages. */
function licences() {
  const packages = new Set()
  for (const input of Object.keys({ ...metafile.inputs, ...mermaid.metafile.inputs })) {
    const found = input.match(/^node_modules\/((?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+)\//)
    if (found) packages.add(found[1])
  }
  return [...packages]
    .sort()
    .map(name => {
      const folder = join('node_modules', name)
      const { version, license = 'see below' } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
      const file = readdirSync(folder).find(name => /^licen[cs]e/i.test(name))
      const inReadme = () => readFileSync(join(folder, 'README.md'), 'utf8').split(/^#+ Licen[cs]e/im)[1] ?? ''
      const text = (file ? readFileSync(join(folder, file), 'utf8') : inReadme()).trim()
      return `${name} ${version}: ${license}\n\n${text}\n`
    })
    .join(`\n${'-'.repeat(72)}\n\n`)
}
