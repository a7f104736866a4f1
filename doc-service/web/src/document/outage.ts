// Asks the service why it is not saving edits.

import { ROOT } from '../address'
import type { ErrorCode } from '../generated/http'
import { messages } from '../messages'

/** Pause between health checks. */
const ASK_EVERY_MS = 5_000

/** Timeout for a health check. During an outage, the service waits for several timeouts of its own. */
const TIMEOUT_MS = 20_000

/** Returns the cause that the service reports, or an empty string if it is healthy or does not respond. */
async function fetchCause(): Promise<string> {
  try {
    const response = await fetch(`${ROOT}/healthz`, { cache: 'no-store', signal: AbortSignal.timeout(TIMEOUT_MS) })
    const { code } = (await response.json()) as { code?: ErrorCode }
    if (code === 'servers_down') return messages.serversDown
    return code === 'unhealthy' ? messages.storageDown : ''
  } catch {
    return ''
  }
}

/** Tracks the reason why saving is overdue. */
export class OutageMonitor {
  /** A user-facing explanation, or an empty string. */
  message = ''
  /** Identifies the current health check, including the pause that follows it. */
  private check: symbol | null = null

  constructor(private readonly onChange: () => void) {}

  /** Runs a health check, unless one is running or has just finished. */
  async ask(): Promise<void> {
    if (this.check !== null) return
    const check = Symbol()
    this.check = check
    const message = await fetchCause()
    if (this.check !== check) return
    this.message = message
    this.onChange()
    await new Promise(resolve => setTimeout(resolve, ASK_EVERY_MS))
    if (this.check !== check) return
    this.check = null
    this.onChange()
  }

  /** Forgets the outage, because an edit was saved. */
  clear(): void {
    this.message = ''
    this.check = null
  }
}
