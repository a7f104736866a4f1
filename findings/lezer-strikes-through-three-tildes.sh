#!/usr/bin/env bash
# @lezer/markdown 1.8.3, the parser of CodeMirror, with its extensions for GitHub Flavored Markdown:
# words between runs of three tildes are struck through. The GFM specification ("Strikethrough") says that
# three or more tildes strike nothing, and micromark 4.0.2 with micromark-extension-gfm 3.0.0 agrees.
# So an editor shows a price as cancelled, and the exported page does not.
# Seen: "lezer strikes: ~~9 euros~~~" and "micromark: <p>now ~~~9 euros~~~ only</p>".
# Do instead: add an inline parser before `Strikethrough` that skips a run of three or more tildes.
set -euo pipefail
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > package.json <<'JSON'
{ "private": true, "type": "module", "dependencies": {
  "@lezer/markdown": "1.8.3", "micromark": "4.0.2", "micromark-extension-gfm": "3.0.0" } }
JSON
npm install --silent --no-audit --no-fund
cat > parse.mjs <<'JS'
import { GFM, parser } from '@lezer/markdown'
import { micromark } from 'micromark'
import { gfm, gfmHtml } from 'micromark-extension-gfm'
const text = 'now ~~~9 euros~~~ only'
const struck = parser.configure(GFM).parse(text).topNode.firstChild.getChild('Strikethrough')
const html = micromark(text, { extensions: [gfm()], htmlExtensions: [gfmHtml()] })
console.log(`lezer strikes: ${struck && text.slice(struck.from, struck.to)}\nmicromark: ${html}`)
process.exit(struck !== null && !html.includes('<del>') ? 0 : 1)
JS
node parse.mjs
