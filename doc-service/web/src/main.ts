// The web app: the document list and the document pages.
//
// - `list/`: the list. `document/`: code shared by text documents and spreadsheets.
// - `text/`, `sheet/`: the editors, each loaded on first use.
// - `comments/`: threads and suggestions beside a document.
// - `history/`: versions and the trash. `share/`, `team/`: access, members, and signing in.
// - `session.ts`: the current user and the document status.
// - `api.ts`, `access.ts`, `tokens.ts`: service requests and permissions.
// - `address.ts`, `socket.ts`, `reachability.ts`: service URLs, and handling of connections that fail
//   silently.
// - `offline/`: the service worker and offline copies. `database.ts`: unsaved edits.
// - `ui/`: document-independent components, such as type-ahead.
// - `generated/`: HTTP types and constants, generated from the Rust code.
// - `messages/`: all user-visible text. Its translations are in `po/`.

import { documentAt } from './address'
import { onShortcutsKey } from './document/keyboard'
import { showDocument } from './document/page'
import { showList } from './list/page'
import './style/index.css'
import { locale } from './messages'
import { install } from './offline/install'
import { acceptInvitation, showInvitation } from './team/account'
import { consumeUrlToken } from './tokens'

document.documentElement.lang = locale
addEventListener('keydown', onShortcutsKey, true)
consumeUrlToken()
const id = documentAt(location.pathname)
const invitation = acceptInvitation()
if (invitation !== null) void showInvitation(invitation)
else if (id === null) showList()
else void showDocument(id)
install()
// A link to the same page only changes the token.
addEventListener('hashchange', () => {
  if (consumeUrlToken() || location.hash.startsWith('#join=')) location.reload()
})
