// The current user's permissions.

import { documentPath } from './address'
import { RequestError, request } from './api'
import type { Access, AccessRole } from './generated/http'
import { isOnlyInTab, storeToken, tokensFor, useToken } from './tokens'

/** Without access control, everyone has full access. */
const EVERYTHING: Access = { role: 'admin', name: null, expires: null, links: false }

/** Roles, least privileged first. */
const ROLES: AccessRole[] = ['read', 'comment', 'write', 'admin']

/**
 * Documents whose new token has already been compared with the stored tokens. This is only needed once per
 * page load.
 */
const compared = new Set<string>()

/** Fetches the user's permissions for a document or the list. Tries each token once. */
export async function access(document = ''): Promise<Access> {
  const tokens = tokensFor(document)
  if (tokens.length === 0) return await fetchAccess(document, null)
  let refusal: unknown
  for (const [at, token] of tokens.entries()) {
    try {
      const rights = await fetchAccess(document, token)
      useToken(document, token, tokens.slice(0, at))
      if (isOnlyInTab(document, token) && !compared.has(document)) {
        compared.add(document)
        // If this fails, the tokens are compared again on the next visit.
        void storeBestToken(document, token, rights.role, tokens.slice(at + 1)).catch(() => {})
      }
      return rights
    } catch (error) {
      if (!isAccessDenied(error)) throw error
      // An expired link may shadow a valid token.
      refusal ??= error
    }
  }
  throw refusal
}

/**
 * Persists a new token for later visits. If persisting it would cost the user their access to the document
 * list or a higher role on the document, the token is only used in this tab.
 */
async function storeBestToken(document: string, token: string, role: AccessRole, others: string[]): Promise<void> {
  for (const other of others) {
    try {
      const known = await fetchAccess(document, other)
      if (document === '' || ROLES.indexOf(known.role) > ROLES.indexOf(role)) return
    } catch (error) {
      if (!isAccessDenied(error)) throw error
    }
  }
  storeToken(document, token)
}

async function fetchAccess(document: string, token: string | null): Promise<Access> {
  const path = document === '' ? '/access' : `${documentPath(document)}/access`
  try {
    return await request<Access>('GET', path, { token })
  } catch (error) {
    if (error instanceof RequestError && error.status === 404) return EVERYTHING
    throw error
  }
}

/** Returns true if the service rejected the token. */
export const isAccessDenied = (error: unknown): boolean =>
  error instanceof RequestError && (error.status === 401 || error.status === 403)
