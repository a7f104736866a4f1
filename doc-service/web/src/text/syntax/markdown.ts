// Markdown editing, with highlighted code blocks. CodeMirror's `markdown()` would load the HTML, CSS and
// JavaScript parsers for every document.

import { commonmarkLanguage, deleteMarkupBackward, pasteURLAsLink } from '@codemirror/lang-markdown'
import { Language, LanguageDescription, LanguageSupport, ParseContext } from '@codemirror/language'
import { Prec } from '@codemirror/state'
import { keymap } from '@codemirror/view'
import type { Parser, ParseWrapper } from '@lezer/common'
import { type MarkdownParser, parseCode } from '@lezer/markdown'
import { closesOldComment, frontMatterLength } from './extensions'
import { LANGUAGES } from './languages'
import { syntax } from './syntax'

/** Returns the parser for a code block. Its language is loaded on first use. */
function codeParser(info: string): Parser | null {
  const found = LanguageDescription.matchLanguageName(LANGUAGES, info.trim().split(/\s/)[0]!)
  return found === null ? null : (found.support?.language.parser ?? ParseContext.getSkippingParser(found.load()))
}

/** The parser without nested code parsers. */
export const proseParser = (commonmarkLanguage.parser as MarkdownParser).configure(syntax)

/** Discards the old tree when an edit further down closes a comment, or turns the rule on the first line into front matter. */
const wrap: ParseWrapper = (parse, input, fragments, ranges) =>
  closesOldComment(input, fragments) ||
  (fragments[0]?.tree.topNode.firstChild?.name === 'HorizontalRule' && frontMatterLength(input) > 0)
    ? proseParser.startParse(input, [], ranges)
    : parse

const parser = proseParser.configure({ wrap }).configure(parseCode({ codeParser }))

/** Markdown language support. */
export const markdown = new LanguageSupport(new Language(commonmarkLanguage.data, parser, [], 'markdown'), [
  pasteURLAsLink,
  Prec.high(keymap.of([{ key: 'Backspace', run: deleteMarkupBackward }])),
])
