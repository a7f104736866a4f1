// Addresses of documents.

/** The path under which a proxy serves the service, such as `/docs`. Usually it is empty. All scripts are in `ROOT/assets/`. */
export const ROOT = new URL('..', import.meta.url).pathname.slice(0, -1)

/** The path of the list of documents. */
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
 * Returns an id as a part of a path. Slashes stay readable, unless a browser would change the path: it
 * resolves `.` and `..`.
 */
export function inPath(id: string): string {
  const segments = id.split('/')
  const changes = segments.some(segment => segment === '' || segment === '.' || segment === '..')
  return changes ? encodeURIComponent(id) : segments.map(encodeURIComponent).join('/')
}

/** Returns the path of a document's page. */
export const pagePath = (id: string): string => PAGES + inPath(id)

/** Returns the path for requests about a document, from `ROOT` on. A slash would begin a part of it. */
export const documentPath = (id: string): string => `/documents/${encodeURIComponent(id)}`

/** Returns the address of the service's WebSockets. */
export const socketAddress = (path: string): string =>
  `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${ROOT}${path}`
