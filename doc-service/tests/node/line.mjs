// The line between people and the service: a TCP proxy that takes 100 ms there and back. It can be slow, and it
// can go silent.

import { once } from 'node:events'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

/** The name by which people reach the service. Browsers take no page of it for a secure context. */
export const NAME = 'docs.example'

/** Time from one end to the other. */
const DELAY_MS = 50

/** Most bytes that a slow line delivers at once. */
const PACKET_BYTES = 1_400

export class Line {
  /** The speed of each connection in each direction. */
  bytesPerSecond = Infinity
  /** Number of WebSockets that were opened to documents. */
  sockets = 0
  #isSilent = false
  #connections = new Set()

  /** Opens a line to the service at `HOST:PORT`. People reach it at `port` of this machine. */
  static async to (address) {
    const line = new Line()
    const server = net.createServer({ allowHalfOpen: true, noDelay: true }, person => line.#connect(person, address))
    await once(server.listen(0, '127.0.0.1').unref(), 'listening')
    line.port = server.address().port
    return line
  }

  /** Delivers nothing from now on, not even the end of a connection. New connections get no answer. */
  silence () {
    this.#isSilent = true
    for (const connection of this.#connections) connection.isDead = true
  }

  /** New connections work again. The others stay silent, as behind a router that has forgotten them. */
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
      // A service that asks nobody for a token answers only to names of its own machine.
      if (host !== '127.0.0.1') return bytes
      return Buffer.from(text.replace(/^(host: |origin: http:\/\/(?!127))[^\r]*/gim, `$1${address}`), 'latin1')
    })
  }

  #carry (connection, from, to, change) {
    let queue = Promise.resolve()
    const later = deliver => {
      const delay = sleep(DELAY_MS)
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
