// Tokens: what a person may do here. A link brings one behind its `#`, which no server and no log sees.
//
// A new token is for this tab only, until the service has accepted it. Then this browser keeps it for later
// visits: see `access.ts`. A token of a document is stronger than the one of the workspace.

import { documentAt } from './address'
import { keep, type Place, recall } from './storage'

const STORE = 'tokens'

/** Most tokens that are kept. The oldest go first, and never the one of the workspace. */
const TOKENS_MAX = 200

/** Three parts in base64url. The last one is a signature of at least 32 bytes. No heading has this form. */
const TOKEN = /^[\w-]+\.[\w-]+\.[\w-]{43,}$/

/** Stands for the session of a member. Its token is in a cookie that no script can read. */
export const SESSION = 'session'

/** Returns true if this browser has a session, though that may have ended. */
export const hasSession = (): boolean => document.cookie.split('; ').includes('rustidocs_member=1')

/** Tokens by document; the workspace's has the empty name. */
type Tokens = Map<string, string>

/** Tokens in a storage of the browser. If it keeps nothing, this page has them. */
class Store {
  tokens: Tokens = new Map()
  private isKept = true

  constructor(private readonly place: Place) {
    this.tokens = this.read()
  }

  change(edit: (tokens: Tokens) => void): void {
    // Another tab may have changed them.
    if (this.isKept) this.tokens = this.read()
    edit(this.tokens)
    this.isKept = keep(STORE, JSON.stringify(Object.fromEntries(this.tokens)), this.place)
  }

  private read(): Tokens {
    try {
      const stored = JSON.parse(recall(STORE, this.place) ?? '{}') as Record<string, string>
      return new Map(Object.entries(stored).filter(([, token]) => TOKEN.test(token)))
    } catch {
      return this.tokens
    }
  }
}

const ofTab = new Store('sessionStorage')
const ofBrowser = new Store('localStorage')

/** The tokens that the service has accepted for this page. */
const accepted: Tokens = new Map()

/**
 * Takes the token out of the address of this page, so that nobody copies it with the address. Returns true if
 * there was one.
 */
export function takeTokenFromAddress(): boolean {
  const token = location.hash.slice(1)
  if (!TOKEN.test(token)) return false
  ofTab.change(tokens => tokens.set(documentAt(location.pathname) ?? '', token))
  history.replaceState(null, '', location.pathname + location.search)
  return true
}

/** Returns all tokens that may be good for a document, or for the list. The strongest is the first. */
export function tokensFor(document = ''): string[] {
  const links = document === '' ? [] : [ofTab.tokens.get(document), ofBrowser.tokens.get(document)]
  const found = [...links, ofTab.tokens.get(''), hasSession() ? SESSION : undefined, ofBrowser.tokens.get('')]
  return [...new Set(found)].filter(token => token !== undefined)
}

/** Returns the token for a document, or for the list. */
export function tokenFor(document = ''): string | null {
  return accepted.get(document) ?? tokensFor(document)[0] ?? null
}

/** Uses a token that the service accepts. Forgets the stronger ones of this document, which it refused. */
export function useToken(document: string, token: string, refused: string[]): void {
  accepted.set(document, token)
  for (const store of [ofTab, ofBrowser]) {
    if (refused.includes(store.tokens.get(document) ?? '')) store.change(tokens => tokens.delete(document))
  }
}

/** Returns true if only this tab has the token. */
export const isOnlyInTab = (document: string, token: string): boolean => ofTab.tokens.get(document) === token

/** Keeps a token of this tab for later visits. */
export function keepToken(document: string, token: string): void {
  ofBrowser.change(tokens => {
    tokens.delete(document)
    tokens.set(document, token)
    const oldest = [...tokens.keys()].filter(name => name !== '').slice(0, -TOKENS_MAX)
    oldest.forEach(name => tokens.delete(name))
  })
  ofTab.change(tokens => tokens.delete(document))
}

/** Returns the documents for which this person was given links. */
export const invitedTo = (): string[] => [...ofBrowser.tokens.keys()].filter(document => document !== '')

/** Forgets all tokens, so that the next person at this browser has none of them. */
export function forgetTokens(): void {
  for (const store of [ofTab, ofBrowser]) store.change(tokens => tokens.clear())
}

/** Returns the WebSocket subprotocols that carry a token. A session uses its cookie instead. */
export const protocolsFor = (token: string | null): string[] =>
  token === null || token === SESSION ? [] : ['rustidocs', `token.${token}`]
