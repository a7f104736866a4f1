// An SMTP server that requires a password, rejects its first message temporarily, and reports the others.

import readline from 'node:readline'
import PostalMime from 'postal-mime'
import { SMTPServer } from 'smtp-server'

const [received, waiting] = [[], []]
let isFirst = true
const server = new SMTPServer({
  allowInsecureAuth: true,
  disabledCommands: ['STARTTLS'],
  onAuth: ({ username, password }, _, done) =>
    username === 'docs' && password === 'secret' ? done(null, { user: username }) : done(new Error('wrong password')),
  async onData (stream, { envelope }, done) {
    const { subject, text } = await PostalMime.parse(Buffer.concat(await stream.toArray()))
    if (isFirst) {
      isFirst = false
      return done(Object.assign(new Error('try again later'), { responseCode: 451 }))
    }
    const mail = { to: envelope.rcptTo[0].address, subject, text }
    if (waiting.length > 0) waiting.shift()(mail)
    else received.push(mail)
    done()
  }
})
await new Promise(resolve => server.listen(Number(process.argv[2]), '127.0.0.1', resolve))

for await (const line of readline.createInterface({ input: process.stdin })) {
  const ok = JSON.parse(line).op === 'next' ? received.shift() ?? await new Promise(resolve => waiting.push(resolve)) : null
  console.log(JSON.stringify({ ok }))
}
process.exit(0)
