#!/usr/bin/env bash
# @lezer/markdown 1.8.3, CodeMirror's Markdown parser: a link loses its URL if its text contains square
# brackets, as in the title "[Draft] Budget". The inner pair is taken for a reference link, although nothing
# defines it, and links cannot nest. CommonMark allows balanced brackets there, and micromark 4.0.2 agrees.
# Seen: "lezer link: [Draft]" and 'micromark: <p><a href="b.md">The [Draft] budget</a></p>'.
# Workaround: add an inline parser before `Link` that skips a pair of brackets inside an inline link.
set -euo pipefail
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --prefix . @lezer/markdown@1.8.3 micromark@4.0.2
node --input-type=module <<'JS'
import { parser } from '@lezer/markdown'
import { micromark } from 'micromark'
const text = '[The [Draft] budget](b.md)'
const link = parser.parse(text).topNode.firstChild.getChild('Link')
console.log(`lezer link: ${text.slice(link.from, link.to)}\nmicromark: ${micromark(text)}`)
process.exit(link.getChild('URL') === null && micromark(text).includes('href="b.md"') ? 0 : 1)
JS
