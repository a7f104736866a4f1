// A WebSocket that ends when its connection goes silent. Browsers notice that only after minutes.
//
// The service sends a frame every two seconds at least, and long messages in parts. So a slow line is not taken
// for a silent one: see `shared/src/protocol/pulse.rs`.

import { SILENCE_S_MAX } from './generated/constants'
import { reachable } from './reach'

/** First byte of a part of a message. A part without further bytes is a pulse. */
const PART = 127

/** The close code of a connection that was lost without a close frame (RFC 6455). */
const LOST = 1006

/** Longest wait for the first frame, on a line that was too slow for earlier attempts. */
const CONNECT_S_MAX = 30

/** Number of attempts in a row that got no frame. */
let failed = 0

/** The part of `WebSocket` that y-websocket and sheets use. It connects to an address with `pulse=1`. */
export class Socket {
  readonly OPEN = WebSocket.OPEN
  onopen: (() => void) | null = null
  onmessage: ((event: { data: string | ArrayBuffer }) => void) | null = null
  onclose: ((event: { code: number; reason: string }) => void) | null = null
  /** Called for each part of a message, and for each pulse. */
  onpart: (() => void) | null = null
  private socket: WebSocket | undefined
  private parts: Uint8Array[] = []
  private watch: ReturnType<typeof setInterval> | undefined
  private secondsLeft = Math.min(SILENCE_S_MAX + failed, CONNECT_S_MAX)
  private isHeard = false
  private isClosed = false

  constructor(
    address: string,
    private readonly protocols: string[],
  ) {
    // After failed WebSockets, browsers hold new ones back: Firefox for up to a minute. They do not hold back requests.
    if (failed === 0) this.connect(address)
    else
      void reachable().then(() => {
        if (!this.isClosed) this.connect(address)
      })
  }

  get readyState(): number {
    return this.isClosed ? WebSocket.CLOSED : (this.socket?.readyState ?? WebSocket.CONNECTING)
  }

  send(message: string | Uint8Array<ArrayBuffer>): void {
    this.socket?.send(message)
  }

  /** Ends the connection. No handler is called after this. */
  close(): void {
    this.isClosed = true
    clearInterval(this.watch)
    if (this.socket === undefined) return
    this.socket.onopen = this.socket.onmessage = this.socket.onclose = null
    this.socket.close()
  }

  private connect(address: string): void {
    this.socket = new WebSocket(address, this.protocols)
    this.socket.binaryType = 'arraybuffer'
    this.socket.onopen = () => this.onopen?.()
    this.socket.onmessage = ({ data }) => this.take(data as string | ArrayBuffer)
    this.socket.onclose = ({ code, reason }) => this.end(code, reason)
    // Ticks are counted, not the clock: while the page is busy or asleep, frames wait for it.
    this.watch = setInterval(() => {
      if (--this.secondsLeft > 0) return
      // Idle HTTP connections have gone silent too. Probes use them up, so that real requests do not hang on them.
      void reachable()
      this.end(LOST, '')
    }, 1_000)
  }

  private take(data: string | ArrayBuffer): void {
    this.secondsLeft = SILENCE_S_MAX
    this.isHeard = true
    failed = 0
    const isText = typeof data === 'string'
    if (!isText && new Uint8Array(data)[0] === PART) {
      if (data.byteLength > 1) this.parts.push(new Uint8Array(data, 1))
      return this.onpart?.()
    }
    if (this.parts.length === 0) return this.onmessage?.({ data })
    const whole = new Uint8Array(this.parts.reduce((bytes, part) => bytes + part.length, 0))
    let at = 0
    for (const part of this.parts.splice(0)) {
      whole.set(part, at)
      at += part.length
    }
    this.onmessage?.({ data: isText ? new TextDecoder().decode(whole) : whole.buffer })
  }

  private end(code: number, reason: string): void {
    if (!this.isHeard) failed++
    this.close()
    this.onclose?.({ code, reason })
  }
}
