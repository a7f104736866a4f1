// The servers used for taking screenshots. They store their data in a temporary directory, and exit when this
// script does.

import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import readline from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

export const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))
export const TIMEOUT_MS = 40_000

const scratch = mkdtempSync(join(tmpdir(), 'rustidocs-pictures-'))
const children = []
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  rmSync(scratch, { recursive: true, maxRetries: 5 })
})

export const temporaryDirectory = () => mkdtempSync(`${scratch}/`)

export const binary = name => join(process.env.RUSTIDOCS_BINARIES ?? join(ROOT, 'target/debug'), name)

/** Runs a command and returns its output as a buffer. */
export const run = (program, args, options) =>
  execFileSync(program, args.map(String), { stdio: 'pipe', maxBuffer: Infinity, ...options })

/** Starts a background process. */
export function start (program, args, options) {
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', program, ...args], { stdio: ['ignore', 'pipe', 'ignore'], ...options })
  children.push(child)
  return child
}

/** Returns the first match of a pattern in a process's output. */
export async function printed (child, pattern) {
  for await (const line of readline.createInterface({ input: child.stdout })) {
    if (pattern.test(line)) return line.match(pattern)[0]
  }
  assert.fail(`${child.spawnargs.join(' ')} exited early`)
}

/** Retries a function until it returns a truthy value. */
export async function until (what, attempt) {
  let cause
  for (const end = Date.now() + TIMEOUT_MS; Date.now() < end; await sleep(200)) {
    const result = await Promise.resolve().then(attempt).catch(error => { cause = error })
    if (result) return result
  }
  throw new Error(`timed out waiting until ${what}`, { cause })
}

async function freePort () {
  const server = net.createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await once(server.close(), 'close')
  return port
}

/** Starts a document service and returns its URL. */
export async function startService (...args) {
  const address = `127.0.0.1:${await freePort()}`
  start(binary('rustidocs-server'), ['--listen', address, ...args])
  await until('the service is healthy', async () => (await fetch(`http://${address}/healthz`)).ok)
  return `http://${address}`
}

/** Returns a function that calls the HTTP API, as in `api('POST /documents', body)`. */
export const client = (url, token) => async (request, body) => {
  const [method, path] = request.split(' ')
  const headers = { 'content-type': 'application/json', ...token && { authorization: `Bearer ${token}` } }
  const response = await fetch(`${url}/api/v1${path}`, { method, headers, body: JSON.stringify(body) })
  const text = await response.text()
  assert(response.ok, `${request}: ${text}`)
  return response.headers.get('content-type')?.includes('json') ? JSON.parse(text) : text
}

/** Starts three primaries with one replica each, and a service without sign-in. */
export async function startCluster () {
  const nodes = []
  while (nodes.length < 6) {
    const port = await freePort()
    const { pid } = start(binary('rustidocs-node'), [
      '--port', port, '--cluster-port', await freePort(), '--dir', temporaryDirectory(),
      '--cluster-enabled', 'yes', '--appendonly', 'yes', '--cluster-node-timeout', 2000
    ])
    const call = (...command) => String(run('redis-cli', ['-p', port, ...command]))
    await until('the node is listening', () => call('PING'))
    nodes.push({ pid, address: `127.0.0.1:${port}`, call })
  }
  run('redis-cli', ['--cluster', 'create', ...nodes.map(node => node.address), '--cluster-replicas', 1, '--cluster-yes'])
  await until('the replicas are connected', () => nodes.every(node => /state=online|link_status:up/.test(node.call('INFO'))))
  return { nodes, url: await startService('--cluster', nodes.map(node => `redis://${node.address}`).join()) }
}
