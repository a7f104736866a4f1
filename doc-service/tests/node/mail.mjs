// An SMTP server that requires a password and reports the messages that it receives. The mailbox `full`
// rejects every message temporarily, and `slow` never answers.

import readline from 'node:readline'
import PostalMime from 'postal-mime'
import { SMTPServer } from 'smtp-server'

const [received, waiting] = [[], []]
const server = new SMTPServer({
  allowInsecureAuth: true,
  disabledCommands: ['STARTTLS'],
  onAuth: ({ username, password }, _, done) =>
    username === 'docs' && password === 'secret' ? done(null, { user: username }) : done(new Error('wrong password')),
  onRcptTo ({ address }, _, done) {
    if (address.startsWith('full@')) done(Object.assign(new Error('mailbox full'), { responseCode: 452 }))
    else if (!address.startsWith('slow')) done()
  },
  async onData (stream, { envelope }, done) {
    const { subject, text } = await PostalMime.parse(Buffer.concat(await stream.toArray()))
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
