// Reads a list of texts as JSON, and prints their structures for `shared/markdown/src/tests/specification_test.rs`.

import { json } from 'node:stream/consumers'
import { syntaxTree } from '@codemirror/language'
import { parsed, seen } from './seen'

const NAMES: Record<string, string> = {
  Emphasis: 'em',
  StrongEmphasis: 'strong',
  Strikethrough: 'del',
  InlineCode: 'code',
  Blockquote: 'blockquote',
  FencedCode: 'pre',
  CodeBlock: 'pre',
  Table: 'table',
}

function structure(text: string): string {
  const state = parsed(text, { anchor: text.length })
  let names = ''
  syntaxTree(state).iterate({
    enter({ name }) {
      const found = /Heading\d$/.test(name) ? `h${name.at(-1)}` : NAMES[name]
      if (found !== undefined) names += `${found} `
    },
  })
  return names + seen(state).split('▦')[0]!.replace(/[ \t]/g, '')
}

console.log(JSON.stringify(((await json(process.stdin)) as string[]).map(structure)))
