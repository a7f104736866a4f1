// The caret's context in a formula: within a function name or its arguments.

/** A name that is being typed, or the innermost function around the caret. */
export type CaretContext =
  { kind: 'name'; start: number; letters: string } | { kind: 'arguments'; name: string; argument: number } | null

// Square brackets can only be nested one level deep, and `'` escapes a character inside them. An unterminated
// literal extends to the end of the text.
const LITERAL = /"[^"]*"|'[^']*'|\[(?:'.|[^'[\]]|\[(?:'.|[^'[\]])*\])*\]|["'[].*/sy

/** Returns the length of the string, quoted sheet name or table column specifier that starts at an offset. */
export function literalLength(formula: string, at: number): number | undefined {
  LITERAL.lastIndex = at
  return LITERAL.exec(formula)?.[0].length
}

/** Returns true if an operand is expected next, given the formula text up to the caret. */
export function expectsOperand(formula: string): boolean {
  const isInString = formula.split('"').length % 2 === 0
  return formula.trimStart().startsWith('=') && !isInString && /[=(,;:+\-*/^&<>{−×÷]$/.test(formula.trimEnd())
}

/** Returns the caret's context, given the formula up to the caret. */
export function caretContext(formula: string): CaretContext {
  if (!formula.startsWith('=')) return null
  const open: Array<{ name: string; argument: number }> = []
  let word = ''
  for (let at = 1; at < formula.length; at++) {
    const letter = formula[at]!
    const skipped = literalLength(formula, at)
    if (skipped !== undefined) {
      at += skipped - 1
      word = ''
    } else if (/[\p{L}\p{N}_.$]/u.test(letter)) {
      word += letter
    } else {
      if (letter === '(') open.push({ name: word.toUpperCase(), argument: 0 })
      else if (letter === ')') open.pop()
      else if (letter === ',' && open.length > 0) open.at(-1)!.argument++
      word = ''
    }
  }
  // A name that contains a digit may be a cell reference. A name that contains $ is always a cell reference.
  if (/^[\p{L}_][\p{L}\p{N}_.]*$/u.test(word))
    return { kind: 'name', start: formula.length - word.length, letters: word.toUpperCase() }
  return innermost(open)
}

function innermost(open: Array<{ name: string; argument: number }>): CaretContext {
  const last = open.findLast(({ name }) => name !== '')
  return last === undefined ? null : { kind: 'arguments', ...last }
}

/** Returns an argument's parameter index, or -1. See `functions.tsv` for repeating parameters. */
export function parameterAt(parameters: string[], argument: number): number {
  const repeated = parameters.findIndex(parameter => parameter.endsWith('…'))
  if (repeated < 0 || argument < repeated) return argument < parameters.length ? argument : -1
  return parameters[repeated] === '…' ? repeated - 2 + ((argument - repeated) % 2) : repeated
}
