#!/usr/bin/env bash
# @lezer/markdown 1.8.3, CodeMirror's parser, with its GFM extensions: a space after the last pipe of the
# delimiter row turns the whole table into a paragraph. micromark 4.0.2 with micromark-extension-gfm 3.0.0
# still sees a table. The space is invisible, so the editor and the exported page differ for no visible reason.
# Seen: "lezer: Table, with the space: Paragraph" and "micromark, with the space: <table>".
# Do instead: use a table parser that ignores trailing whitespace.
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
const [plain, spaced] = ['', ' '].map(end => `| item |\n| --- |${end}\n| tea |`)
const block = text => parser.configure(GFM).parse(text).topNode.firstChild.name
const [tag] = micromark(spaced, { extensions: [gfm()], htmlExtensions: [gfmHtml()] }).split('\n')
console.log(`lezer: ${block(plain)}, with the space: ${block(spaced)}\nmicromark, with the space: ${tag}`)
process.exit(block(plain) === 'Table' && block(spaced) === 'Paragraph' && tag === '<table>' ? 0 : 1)
JS
node parse.mjs
