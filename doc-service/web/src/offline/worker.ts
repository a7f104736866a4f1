// The service worker. It caches the app's files for offline use. It does not handle documents: see
// `copies.ts`.
//
// Pages are fetched network-first, so users get a new version on their next visit.

/** Set by `build.mjs`: the version, the entry script's name, and all file names. */
declare const BUILD: { version: string; script: string; files: string[] }

/** The parts of the worker scope used here. TypeScript's worker types conflict with its DOM types. */
declare const self: {
  registration: { scope: string }
  clients: { claim: () => Promise<void>; matchAll: (which: { includeUncontrolled: boolean }) => Promise<Tab[]> }
  skipWaiting: () => Promise<void>
  addEventListener: (type: string, listener: (event: WorkerEvent) => void) => void
}

interface Tab {
  url: string
  postMessage: (script: string) => void
}

interface WorkerEvent {
  request: Request
  waitUntil: (work: Promise<unknown>) => void
  respondWith: (answer: Promise<Response>) => void
}

/** Timeout before falling back to the cached page. Matches the app's `SILENCE_S_MAX`. */
const WAIT_MS_MAX = 5_000

/** The URL of the document list. A proxy may serve several services under different paths. */
const { scope } = self.registration
const ASSETS = `${scope}assets/`
const VERSIONS = `${scope} page `
const CACHE = VERSIONS + BUILD.version

const withoutQuery = (url: string): string => url.replace(/[?#].*/, '')

/** Returns true for a list or document URL. */
const isPage = (url: string): boolean => withoutQuery(url) === scope || url.startsWith(`${scope}d/`)

self.addEventListener('install', event => event.waitUntil(install()))
self.addEventListener('activate', event => event.waitUntil(activate()))
self.addEventListener('fetch', event => {
  const { request } = event
  const address = withoutQuery(request.url)
  if (request.method !== 'GET') return
  if (request.mode === 'navigate' && isPage(address)) event.respondWith(page(request))
  else if (address.startsWith(ASSETS))
    event.respondWith(cachedResponse(address).then(async file => file ?? (await fetch(request))))
})

/** If this fails, the old worker stays active and the browser retries on the next visit. */
async function install(): Promise<void> {
  const answer = await fetch(scope, { cache: 'no-store' })
  const html = await answer.text()
  if (!html.includes(BUILD.script)) throw new Error('the service has another version of the page now')
  const cache = await caches.open(CACHE)
  // Fetch sequentially to leave bandwidth for the document.
  for (const name of BUILD.files)
    if ((await cache.match(ASSETS + name, { ignoreVary: true })) === undefined) await cache.add(ASSETS + name)
  const headers = new Headers(answer.headers)
  for (const name of ['content-length', 'content-encoding']) headers.delete(name)
  // The same cached page is used for URLs at any path depth.
  await cache.put(scope, new Response(html.replaceAll('"assets/', `"${ASSETS}`), { headers }))
  // Notify tabs now, because Chromium may leave this worker waiting while a tab keeps the old one busy.
  for (const tab of await self.clients.matchAll({ includeUncontrolled: true })) if (isPage(tab.url)) tab.postMessage(BUILD.script)
  await self.skipWaiting()
}

async function activate(): Promise<void> {
  for (const name of await caches.keys()) if (name.startsWith(VERSIONS) && name !== CACHE) await caches.delete(name)
  await self.clients.claim()
}

/** Fetches the page, falling back to the cache if the service is unavailable. */
async function page(request: Request): Promise<Response> {
  const fresh = fetch(request)
  const silence = new Promise<undefined>(resolve => setTimeout(resolve, WAIT_MS_MAX))
  const answer = await Promise.race([fresh.catch(() => undefined), silence])
  // A proxy returns 502 or higher while the service is down.
  return answer !== undefined && answer.status < 502 ? answer : ((await cachedResponse(scope)) ?? (await fresh))
}

const cachedResponse = async (address: string): Promise<Response | undefined> =>
  await caches.match(address, { cacheName: CACHE, ignoreVary: true }).catch(() => undefined)

export {}
