// A WebSocket that closes when its connection goes silent, which browsers take minutes to notice.
//
// The service sends a frame at least every two seconds and splits long messages, so a slow connection is not
// mistaken for a dead one: see `shared/src/protocol/heartbeat.rs`.

import { SILENCE_S_MAX } from './generated/constants'
import { reachable } from './reachability'

/** First byte of a message fragment. An empty fragment is a heartbeat. */
const PART = 127

/** Close code for a connection lost without a close frame (RFC 6455). */
const LOST = 1006

/** Upper limit on the timeout for the first frame, for slow networks where earlier attempts timed out. */
const CONNECT_S_MAX = 30

/** Number of consecutive connection attempts that received no frames. */
let failed = 0

/** The subset of `WebSocket` used by y-websocket and spreadsheets. It connects to a URL with `pulse=1`. */
export class Socket {
  readonly OPEN = WebSocket.OPEN
  onopen: (() => void) | null = null
  onmessage: ((event: { data: string | ArrayBuffer }) => void) | null = null
  onclose: ((event: { code: number; reason: string }) => void) | null = null
  /** Called for each message fragment and heartbeat. */
  onpart: (() => void) | null = null
  private socket: WebSocket | undefined
  private parts: Uint8Array[] = []
  private watch: ReturnType<typeof setInterval> | undefined
  private secondsLeft = Math.min(SILENCE_S_MAX + failed, CONNECT_S_MAX)
  private hasReceived = false
  private isClosed = false

  constructor(
    address: string,
    private readonly protocols: string[],
  ) {
    // Browsers throttle WebSockets after failures, Firefox by up to a minute. HTTP requests are not
    // throttled.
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

  /** Closes the connection. No handler is called after this. */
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
    this.socket.onmessage = ({ data }) => this.receive(data as string | ArrayBuffer)
    this.socket.onclose = ({ code, reason }) => this.end(code, reason)
    // Count ticks, not elapsed time, because frames queue up while the page is busy or asleep.
    this.watch = setInterval(() => {
      if (--this.secondsLeft > 0) return
      // Idle HTTP connections are dead too. Flush them out with probes so that real requests do not hang on
      // them.
      void reachable()
      this.end(LOST, '')
    }, 1_000)
  }

  private receive(data: string | ArrayBuffer): void {
    this.secondsLeft = SILENCE_S_MAX
    this.hasReceived = true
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
    if (!this.hasReceived) failed++
    this.close()
    this.onclose?.({ code, reason })
  }
}
