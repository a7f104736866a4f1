// Completes names after `@`. Mirrors `desktop-client/src/ui/comments/mentions.rs`.

const MATCHES_MAX = 5

/** Returns the names that complete the mention at the end of `text`. Any word of a name can match. */
export function completions(text: string, names: string[]): string[] {
  const typed = /(?:^|[^\p{L}\p{N}])@([^@]*)$/u.exec(text)?.[1]?.toLowerCase()
  return typed === undefined ? [] : names.filter(name => ` ${name.toLowerCase()}`.includes(` ${typed}`)).slice(0, MATCHES_MAX)
}
