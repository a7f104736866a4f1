// URLs of documents and of the API.

import { API_PREFIX } from './generated/constants'

/**
 * The service's base path behind a proxy, such as `/docs`. Usually empty. All scripts are in `ROOT/assets/`.
 */
export const ROOT = new URL('..', import.meta.url).pathname.slice(0, -1)

/** Path of the document list. */
export const LIST_PATH = `${ROOT}/`

const PAGES = `${ROOT}/d/`

/** Returns the id of the document at this path, or `null` for the list. */
export function documentAt(path: string): string | null {
  if (!path.startsWith(PAGES)) return null
  try {
    return decodeURIComponent(path.slice(PAGES.length)) || null
  } catch {
    return null
  }
}

/**
 * Encodes an id for use in a path. Slashes stay unescaped unless a browser would alter the path by resolving
 * `.` and `..`.
 */
export function encodePathId(id: string): string {
  const segments = id.split('/')
  const changes = segments.some(segment => segment === '' || segment === '.' || segment === '..')
  return changes ? encodeURIComponent(id) : segments.map(encodeURIComponent).join('/')
}

/** Returns the path of a document's page. */
export const pagePath = (id: string): string => PAGES + encodePathId(id)

/** Returns a document's API path, without the API's prefix. An unescaped slash would start a subresource. */
export const documentPath = (id: string): string => `/documents/${encodeURIComponent(id)}`

/** Returns a WebSocket URL on the service. */
export const socketUrl = (path: string): string =>
  `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${ROOT}${path}`

/** Returns the URL of an API path such as `/documents`. */
export const apiUrl = (path: string): string => ROOT + API_PREFIX + path

/** Returns the WebSocket URL of an API path. */
export const apiSocketUrl = (path: string): string => socketUrl(API_PREFIX + path)
