// Markdown in the editor, with colours in blocks of code. `markdown()` of CodeMirror would load the parsers of
// HTML, CSS and JavaScript for every text.

import { commonmarkLanguage, deleteMarkupBackward, pasteURLAsLink } from '@codemirror/lang-markdown'
import { Language, LanguageDescription, LanguageSupport, ParseContext } from '@codemirror/language'
import { Prec } from '@codemirror/state'
import { keymap } from '@codemirror/view'
import type { Parser } from '@lezer/common'
import { type MarkdownParser, parseCode } from '@lezer/markdown'
import { LANGUAGES } from './languages'
import { syntax } from './syntax'

/** Returns the parser for a block of code. Its language is loaded when the first block needs it. */
function codeParser(info: string): Parser | null {
  const found = LanguageDescription.matchLanguageName(LANGUAGES, info.trim().split(/\s/)[0]!)
  return found === null ? null : (found.support?.language.parser ?? ParseContext.getSkippingParser(found.load()))
}

/** The parser without those of code. */
export const proseParser = (commonmarkLanguage.parser as MarkdownParser).configure(syntax)

const parser = proseParser.configure(parseCode({ codeParser }))

/** Everything that a Markdown text needs. */
export const markdown = new LanguageSupport(new Language(commonmarkLanguage.data, parser, [], 'markdown'), [
  pasteURLAsLink,
  Prec.high(keymap.of([{ key: 'Backspace', run: deleteMarkupBackward }])),
])
