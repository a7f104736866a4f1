// Access tokens. A link carries one in its `#` fragment, which never reaches a server or log.
//
// A new token is tab-local until the service accepts it. It is then persisted for later visits: see
// `access.ts`. A document token takes precedence over the workspace token.

import { documentAt } from './address'
import { getStored, type StorageArea, setStored } from './storage'

const STORE = 'tokens'

/**
 * Maximum number of stored tokens. The oldest are evicted first, but the workspace token is never evicted.
 */
const TOKENS_MAX = 200

/**
 * Matches three base64url segments, the last of which is a signature of at least 32 bytes. This distinguishes
 * a token from a heading anchor.
 */
const TOKEN = /^[\w-]+\.[\w-]+\.[\w-]{43,}$/

/** Placeholder for a member session, whose token is in a cookie that scripts cannot read. */
export const SESSION = 'session'

/** Returns true if this browser has a session, possibly expired. */
export const hasSession = (): boolean => document.cookie.split('; ').includes('rustidocs_member=1')

/** Tokens by document. The workspace uses the empty key. */
type Tokens = Map<string, string>

/** Tokens in browser storage, with an in-memory fallback. */
class Store {
  tokens: Tokens = new Map()
  private isKept = true

  constructor(private readonly place: StorageArea) {
    this.tokens = this.read()
  }

  change(edit: (tokens: Tokens) => void): void {
    // Another tab may have changed the stored tokens.
    if (this.isKept) this.tokens = this.read()
    edit(this.tokens)
    this.isKept = setStored(STORE, JSON.stringify(Object.fromEntries(this.tokens)), this.place)
  }

  private read(): Tokens {
    try {
      const stored = JSON.parse(getStored(STORE, this.place) ?? '{}') as Record<string, string>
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

/** Returns a token's claims without verifying them. */
export function claimsOf(token: string): { sub?: string; name?: string; rustidocs_pass?: string } {
  try {
    const bytes = Uint8Array.from(atob(token.split('.')[1]!.replaceAll('-', '+').replaceAll('_', '/')), it => it.charCodeAt(0))
    return { ...JSON.parse(new TextDecoder().decode(bytes)) }
  } catch {
    return {}
  }
}

/**
 * Removes the token from the page URL so that copying the URL does not leak it. Returns true if the URL
 * contained a token.
 */
export function consumeUrlToken(): boolean {
  const token = location.hash.slice(1)
  if (!TOKEN.test(token)) return false
  // A link with another member's token would silently make this user act under that member's name.
  if (!hasSession() || claimsOf(token).rustidocs_pass === undefined)
    ofTab.change(tokens => tokens.set(documentAt(location.pathname) ?? '', token))
  history.replaceState(null, '', location.pathname + location.search)
  return true
}

/** Returns the candidate tokens for a document or the list, in order of precedence. */
export function tokensFor(document = ''): string[] {
  const links = document === '' ? [] : [ofTab.tokens.get(document), ofBrowser.tokens.get(document)]
  const found = [...links, ofTab.tokens.get(''), hasSession() ? SESSION : undefined, ofBrowser.tokens.get('')]
  return [...new Set(found)].filter(token => token !== undefined)
}

/** Returns the token for a document, or for the list. */
export function tokenFor(document = ''): string | null {
  return accepted.get(document) ?? tokensFor(document)[0] ?? null
}

/**
 * Switches to a token that the service has accepted, and discards any higher-priority tokens for this
 * document that were rejected.
 */
export function useToken(document: string, token: string, refused: string[]): void {
  accepted.set(document, token)
  for (const store of [ofTab, ofBrowser]) {
    if (refused.includes(store.tokens.get(document) ?? '')) store.change(tokens => tokens.delete(document))
  }
}

/** Returns true if only this tab has the token. */
export const isOnlyInTab = (document: string, token: string): boolean => ofTab.tokens.get(document) === token

/** Persists a tab-local token for later visits. */
export function storeToken(document: string, token: string): void {
  ofBrowser.change(tokens => {
    tokens.delete(document)
    tokens.set(document, token)
    const oldest = [...tokens.keys()].filter(name => name !== '').slice(0, -TOKENS_MAX)
    oldest.forEach(name => tokens.delete(name))
  })
  ofTab.change(tokens => tokens.delete(document))
}

/** Returns the documents that this user has links to. */
export const sharedDocumentIds = (): string[] => [...ofBrowser.tokens.keys()].filter(document => document !== '')

/** Clears all tokens, so that this browser's next user cannot use them. */
export function clearTokens(): void {
  for (const store of [ofTab, ofBrowser]) store.change(tokens => tokens.clear())
}

/** Returns the WebSocket subprotocols that carry a token. A session uses its cookie instead. */
export const protocolsFor = (token: string | null): string[] =>
  token === null || token === SESSION ? [] : ['rustidocs', `token.${token}`]
