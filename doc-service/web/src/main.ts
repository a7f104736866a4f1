// The application in the browser: the list of documents, and the page of each document.
//
// - `list/`: the list. `document/`: what texts and sheets have in common.
// - `text/`, `sheet/`: the documents themselves. Each is loaded when the first one is opened.
// - `comments/`: threads and suggestions beside a document.
// - `history/`: versions and the trash. `share/`, `team/`: access, members, and signing in.
// - `session.ts`: who is at this page, and the state that a document reports.
// - `api.ts`, `access.ts`, `tokens.ts`: requests to the service, and rights.
// - `address.ts`, `socket.ts`, `reach.ts`: where the service is, and connections to it that may go silent.
// - `offline/`: the service worker, and copies for visits without a network. `database.ts`: unsaved edits.
// - `ui/`: parts of the page that know no document, such as type-ahead.
// - `generated/`: HTTP types and constants, generated from the Rust code.
// - `messages/`: all user-visible text. Its translations are in `po/`.

import { documentAt } from './address'
import { showDocument } from './document/page'
import { showList } from './list/page'
import './style/index.css'
import { locale } from './messages'
import { install } from './offline/install'
import { showInvitation, takeInvitation } from './team/account'
import { takeTokenFromAddress } from './tokens'

document.documentElement.lang = locale
takeTokenFromAddress()
const id = documentAt(location.pathname)
const invitation = takeInvitation()
if (invitation !== null) showInvitation(invitation)
else if (id === null) showList()
else void showDocument(id)
install()
// A link to the same page brings only another token.
addEventListener('hashchange', () => {
  if (takeTokenFromAddress() || location.hash.startsWith('#join=')) location.reload()
})
