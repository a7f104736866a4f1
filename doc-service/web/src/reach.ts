// Waiting for a service that does not answer.

import { LIST_PATH } from './address'
import { SILENCE_S_MAX } from './generated/constants'

/** Time between two questions if the service is there. */
const ASK_EVERY_MS = 1_000

let waiting: Promise<void> | undefined

/**
 * Resolves when the service answers. No question waits for the one before: the browser may send that on an old
 * connection, which stays silent for ever.
 */
export async function reachable(): Promise<void> {
  waiting ??= new Promise<void>(resolve => {
    const timer = setInterval(ask, ASK_EVERY_MS)
    ask()
    function ask(): void {
      const signal = AbortSignal.timeout(SILENCE_S_MAX * 1_000)
      // Browsers make requests for one address wait for each other, unless they store no answer.
      void fetch(LIST_PATH, { method: 'HEAD', cache: 'no-store', signal }).then(
        ({ status }) => {
          // A proxy answers so while the service is away.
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
