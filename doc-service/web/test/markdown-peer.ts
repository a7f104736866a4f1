// Runs the web app's Markdown code for the tests in `shared/markdown/src/tests`. Reads `[task, inputs]` as JSON, and
// prints one result for each input.

import './globals'
import { json } from 'node:stream/consumers'
import { syntaxTree } from '@codemirror/language'
import { commands } from '../src/text/commands/commands'
import { elementOf } from '../src/text/syntax/extensions'
import { play } from './concurrent'
import { parseState, visibleText } from './notation'
import { renderHtml } from './rendered'

const NAMES: Record<string, string> = {
  i: 'em',
  s: 'del',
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
  const state = parseState(text, { anchor: text.length })
  let names = ''
  syntaxTree(state).iterate({
    enter({ name, from }) {
      const found = /Heading\d$/.test(name) ? `h${name.at(-1)}` : NAMES[name === 'Styled' ? elementOf(text.slice(from))! : name]
      if (found !== undefined) names += `${found} `
    },
  })
  return names + visibleText(state).split('▦')[0]!.replace(/[ \t]/g, '')
}

const tasks = { structure, rendered: renderHtml, play, commands: () => Object.keys(commands) }
const [task, inputs] = (await json(process.stdin)) as [keyof typeof tasks, never[]]
console.log(JSON.stringify(inputs.map(input => tasks[task](input))))
