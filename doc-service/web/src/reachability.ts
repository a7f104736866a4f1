// Waits for an unresponsive service to become reachable again.

import { LIST_PATH } from './address'
import { SILENCE_S_MAX } from './generated/constants'

/** Interval between reachability probes. */
const ASK_EVERY_MS = 1_000

let waiting: Promise<void> | undefined

/**
 * Resolves when the service responds. Each probe is sent without waiting for the previous one, because the
 * browser may send a probe over a stale connection that hangs forever.
 */
export async function reachable(): Promise<void> {
  waiting ??= new Promise<void>(resolve => {
    const timer = setInterval(probe, ASK_EVERY_MS)
    probe()
    function probe(): void {
      const signal = AbortSignal.timeout(SILENCE_S_MAX * 1_000)
      // Browsers serialize requests for the same URL unless caching is disabled.
      void fetch(LIST_PATH, { method: 'HEAD', cache: 'no-store', signal }).then(
        ({ status }) => {
          // A proxy returns these status codes while the service is down.
          if (status >= 500) return
          clearInterval(timer)
          resolve()
        },
        () => {},
      )
    }
  }).then(() => {
    waiting = undefined
  })
  await waiting
}
