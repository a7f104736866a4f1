// The network between users and the service: a TCP proxy with a 100 ms round-trip time. It can throttle or
// drop traffic.

import { once } from 'node:events'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

/** The service's host name. Browsers do not treat it as a secure context. */
export const NAME = 'docs.example'

/** Maximum packet size when throttled, in bytes. */
const PACKET_BYTES = 1_400

export class Line {
  /** Bandwidth per connection and direction. */
  bytesPerSecond = Infinity
  /** One-way latency. */
  delayMs = 50
  /** Number of document WebSockets opened. */
  sockets = 0
  #isSilent = false
  #connections = new Set()

  /** Starts a proxy to the service at `HOST:PORT`. Users connect to the local `port`. */
  static async to (address) {
    const line = new Line()
    const server = net.createServer({ allowHalfOpen: true, noDelay: true }, person => line.#connect(person, address))
    await once(server.listen(0, '127.0.0.1').unref(), 'listening')
    line.port = server.address().port
    return line
  }

  /**
   * Drops all further traffic, including the packets that close connections. New connections receive no
   * response.
   */
  silence () {
    this.#isSilent = true
    for (const connection of this.#connections) connection.isDead = true
  }

  /** New connections work again. Existing ones stay dead, as if a router had lost their state. */
  restore () {
    this.#isSilent = false
  }

  #connect (person, address) {
    person.on('error', () => {})
    if (this.#isSilent) return person.resume()
    const [host, port] = address.split(':')
    const service = net.connect({ host, port, allowHalfOpen: true, noDelay: true }).on('error', () => {})
    const connection = { isDead: false }
    this.#connections.add(connection)
    person.on('close', () => this.#connections.delete(connection))
    this.#carry(connection, service, person, bytes => bytes)
    this.#carry(connection, person, service, bytes => {
      const text = bytes.toString('latin1')
      if (!/^[A-Z]+ \/\S* HTTP\/1\.1\r\n/.test(text)) return bytes
      if (/^upgrade: websocket/im.test(text) && !/^GET \S*\/changes\b/.test(text)) this.sockets++
      // A service that requires no tokens only responds to local host names.
      if (host !== '127.0.0.1') return bytes
      return Buffer.from(text.replace(/^(host: |origin: http:\/\/(?!127))[^\r]*/gim, `$1${address}`), 'latin1')
    })
  }

  #carry (connection, from, to, change) {
    let queue = Promise.resolve()
    const later = deliver => {
      const delay = sleep(this.delayMs)
      queue = queue.then(() => delay).then(() => connection.isDead || deliver())
    }
    from.on('data', bytes => later(async () => {
      let rest = change(bytes)
      while (this.bytesPerSecond < Infinity && rest.length > PACKET_BYTES) {
        await sleep(1_000 * PACKET_BYTES / this.bytesPerSecond)
        if (connection.isDead || to.destroyed) return
        to.write(rest.subarray(0, PACKET_BYTES))
        rest = rest.subarray(PACKET_BYTES)
      }
      to.write(rest)
    }))
    from.on('end', () => later(() => to.end()))
    from.on('close', () => later(() => to.destroySoon()))
  }
}
