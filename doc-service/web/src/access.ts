// What the person may do here.

import { RequestError, request } from './api'
import type { Access, Role } from './generated/http'
import { isOnlyInTab, keepToken, tokensFor, useToken } from './tokens'

/** A service without rights lets everybody do everything. */
const EVERYTHING: Access = { role: 'admin', name: null, expires: null, links: false }

/** Roles, the weakest first. */
const ROLES: Role[] = ['read', 'comment', 'write', 'admin']

/** Documents whose new token was compared with the older ones. Once a page is enough. */
const compared = new Set<string>()

/** Asks what this person may do with a document, or with the list. Tries each token once. */
export async function access(document = ''): Promise<Access> {
  const tokens = tokensFor(document)
  if (tokens.length === 0) return await ask(document, null)
  let refusal: unknown
  for (const [at, token] of tokens.entries()) {
    try {
      const rights = await ask(document, token)
      useToken(document, token, tokens.slice(0, at))
      if (isOnlyInTab(document, token) && !compared.has(document)) {
        compared.add(document)
        // Without an answer, the next visit decides.
        void keepUnlessWorse(document, token, rights.role, tokens.slice(at + 1)).catch(() => {})
      }
      return rights
    } catch (error) {
      if (!isRefusal(error)) throw error
      // A link that has ended may hide another right.
      refusal ??= error
    }
  }
  throw refusal
}

/**
 * Keeps a new token for later visits. It stays in this tab if the person would lose something: the list that
 * they have, or a greater right to the document.
 */
async function keepUnlessWorse(document: string, token: string, role: Role, others: string[]): Promise<void> {
  for (const other of others) {
    try {
      const known = await ask(document, other)
      if (document === '' || ROLES.indexOf(known.role) > ROLES.indexOf(role)) return
    } catch (error) {
      if (!isRefusal(error)) throw error
    }
  }
  keepToken(document, token)
}

async function ask(document: string, token: string | null): Promise<Access> {
  const query = document === '' ? '' : `?document=${encodeURIComponent(document)}`
  try {
    return await request<Access>('GET', `/access${query}`, { token })
  } catch (error) {
    if (error instanceof RequestError && error.status === 404) return EVERYTHING
    throw error
  }
}

/** Returns true if the service does not take the token. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof RequestError && (error.status === 401 || error.status === 403)
