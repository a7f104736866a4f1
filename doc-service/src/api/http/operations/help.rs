//! `/help`: lists all endpoints, for users and API clients.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::HOST;

use crate::api::http::EmptyQuery;
use crate::service::Service;

/// The help text, with placeholders for the service URL. It is plain text, so browsers do not interpret it.
const TEXT: &str = "\
RustiDocs document service

Edit a document (ID is any name you choose, such as notes or project/42/page):
  {HTTP}/d/ID                                       in a browser
  rustidocs --server {WS} ID                        in the desktop app
  new WebsocketProvider('{WS}/ws', 'ID', doc)       in any Yjs client, with y-websocket
  new HocuspocusProvider({ url: '{WS}/hocuspocus', name: 'ID', document: doc, token })

  Permanent errors close the connection with a code from 4400 to 4499 and a readable reason.

Manage documents:
  GET    /documents                                   list; ?search= &folder= &workspace= &offset= &limit=
                                                      &view=recent, starred or shared
  POST   /documents                                   create: {\"kind\": \"text\" or \"sheet\", \"title\": \"…\"}
  GET    /documents/ID?format=text                    any /content format; info: title and timestamps only
  GET    /documents/ID?format=xlsx                    export a spreadsheet; tsv, csv: one sheet, &sheet=NAME
  POST   /files?title=                                import an xlsx, ods, csv or tsv file as a spreadsheet;
                                                      &id= &workspace= &locale= &encoding= &separator= &decimal= &preview=1
  GET    /documents/ID?format=docx                    export a document; html; bundle (zipped Markdown and images)
  POST   /files?name=plan.docx                        import md, txt, html, docx, or a zip of documents; &lossless=1
  GET    /documents/ID/references                     list backlinks; ?link=TITLE resolves a link
  POST   /pastes/ID                                   convert pasted HTML to Markdown for this document
  PATCH  /documents/ID                                {\"title\": \"…\", \"folder\": \"Projects/2026\"}
  DELETE /documents/ID
  POST   /copies/ID                                   {\"title\": \"…\"}
  PUT    /stars/ID, /recent/ID                        DELETE removes the star
  GET    /roots/ID                                    names and sizes of additional Yjs roots
  DELETE /roots/ID                                    clear those roots; ?name= clears only one

Read and write without Yjs (encode slashes in ID as %2F; see docs/building/http-api.md):
  GET    /documents/ID/values/A1:C9                   ?as=computed, shown or formulas
  PUT    /documents/ID/values/A1                      {\"values\": [[\"tea\", 3, \"=B1*2\"]]}
  POST   /documents/ID/rows                           same body, appended to the sheet's list; returns ids
  GET    /documents/ID/tables                         sheets, tables and their columns
  GET    /documents/ID/tables/NAME/records            ?filter= &from= &limit=; POST adds, PATCH updates, PUT upserts, DELETE ?ids=
  POST   /documents/ID/edits                          [{\"do\": \"append\", \"text\": \"Hello\"}]: editor commands
  GET    /documents/ID/content                        format set by Accept or ?as=text, markdown, bundle, html, docx,
                                                      csv, tsv, xlsx, json, raw or yjs
  PUT    /documents/ID/content                        format set by Content-Type; ?base=ETAG merges text
  GET    /documents/ID/events                         the content, then each change: server-sent events, or a WebSocket
  GET    /documents/ID/conflicts                      values that concurrent edits replaced or deleted
  GET    /documents/ID/comments                       comment threads and their locations
  POST   /documents/ID/comments                       {\"do\": \"add\", \"find\": \"Monday\", \"text\": \"Sure?\"}: docs/using/comments.md
  GET    /changes                                     a WebSocket that sends \"changed\" for the list, ?document=ID or ?content=ID
  GET    /webhooks                                    URLs notified when documents or comments change
  POST   /webhooks                                    create: {\"url\": \"https://…\"}
  DELETE /webhooks/WEBHOOK
  POST   /mcp                                         Model Context Protocol, for AI agents: docs/building/mcp.md
  GET    /openapi.json                                the OpenAPI specification

Version history (encode slashes in ID as %2F; see docs/using/history.md):
  GET    /documents/ID/versions                       newest first; ?before=VERSION
  POST   /documents/ID/versions                       {\"name\": \"…\"}: names the current version
  GET    /documents/ID/versions/VERSION               in any /content format
  POST   /documents/ID/versions/VERSION/restore       as a new edit
  GET    /documents/ID/versions/VERSION/changes       ?since=VERSION; without it, the authors of all content
  POST   /documents/ID/revert                         {\"author\": {\"id\": \"…\"}, \"since\": UNIX_MS}: reverts their edits
  GET    /trash                                       deleted documents, kept for 30 days
  GET    /trash/ID                                    whether a document is in the trash
  POST   /trash/ID/restore
  DELETE /trash/ID                                    delete permanently, including all versions

Permissions, if authentication is enabled (Authorization: Bearer TOKEN, or ?token=TOKEN for WebSockets and events):
  GET    /access?document=ID                          your role: read, comment, write or admin
  GET    /links/ID                                    list a document's share links
  POST   /links/ID                                    create: {\"role\": \"read\", \"name\": \"Ben\", \"expires\": \"7d\"}
  PATCH  /links/ID?link=LINK                          {\"role\": \"write\"}
  DELETE /links/ID?link=LINK                          revoke the link and disconnect its users
  PUT    /sharing/ID                                  {\"owner\": \"MEMBER\", \"workspace\": \"read\", \"people\": {\"MEMBER\": \"write\"}}
  GET    /folders                                     shared folders
  PUT    /folders/PATH                                share, as in /sharing; DELETE stops sharing
  PATCH  /folders/PATH                                rename or move: {\"path\": \"…\"}
  POST   /requests/ID                                 ask the owner for access: {\"role\": \"write\"}
  GET    /inbox                                       DELETE /inbox/ITEM dismisses an item
  POST   /inbox/ITEM/grant                            grant an access request
  DELETE /quarantine                                  confirm access to all repaired documents
  GET    /members                                     users and API clients (docs/using/sharing.md)
  POST   /members                                     {\"name\": \"Ben\", \"role\": \"write\"}, with \"email\" or \"program\": true
  PATCH  /members/MEMBER                              {\"name\": \"…\", \"role\": \"…\", \"suspended\": true}
  DELETE /members/MEMBER                              also revokes their sessions and links; ?new_owner=MEMBER
  GET    /members/MEMBER/usage                        memory and storage; PATCH sets their \"budget\"
  GET    /members/MEMBER/sessions                     DELETE …/sessions/SESSION ends one
  POST   /members/MEMBER/invitations                  to sign in on another device
  POST   /session                                     {\"invitation\": \"TOKEN\"}; DELETE signs out
  POST   /session/link                                {\"email\": \"…\"}: sends a sign-in link
  GET    /audit                                       newest first; ?before=ID&user=MEMBER&document=ID
  GET    /audit/export                                the same as CSV

  GET    /healthz                                     whether edits can be saved, and any problems
  GET    /metrics                                     Prometheus metrics
  GET    /cluster                                     machines, slots, replicas, the last backup
  GET    /licences                                    third-party licenses for the web app

Unknown query parameters are rejected.

For Redis clients, see doc-service/CONTROL.md
";

/// Returns 200 and the list of endpoints.
pub async fn text(State(service): State<Arc<Service>>, _: EmptyQuery, headers: HeaderMap) -> String {
    substitute_urls(TEXT, &headers, service.is_encrypted)
}

/// Replaces `{HTTP}` and `{WS}` with the URL that the client used. Honors headers from a proxy that
/// terminates HTTPS or adds a path prefix.
pub(crate) fn substitute_urls(text: &str, headers: &HeaderMap, is_encrypted: bool) -> String {
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let host = header(HOST.as_str()).unwrap_or("127.0.0.1:8080");
    let is_https =
        header("x-forwarded-proto").map_or(is_encrypted, |it| it.trim_start().starts_with("https"));
    let s = if is_https { "s" } else { "" };
    let prefix = header("x-forwarded-prefix").unwrap_or_default().trim_end_matches('/');
    let rest = format!("{s}://{host}{prefix}");
    text.replace("{HTTP}", &format!("http{rest}")).replace("{WS}", &format!("ws{rest}"))
}

#[cfg(test)]
mod tests {
    use axum::http::{HeaderName, HeaderValue};

    use super::*;

    #[test]
    fn help_uses_client_facing_urls() {
        let host = (HOST, HeaderValue::from_static("docs.example"));
        let proxy =
            |protocol| (HeaderName::from_static("x-forwarded-proto"), HeaderValue::from_static(protocol));
        let written =
            |headers: HeaderMap, is_encrypted| substitute_urls("{HTTP} {WS}", &headers, is_encrypted);
        let (plain, secure) =
            ("http://docs.example ws://docs.example", "https://docs.example wss://docs.example");
        assert_eq!(written(HeaderMap::from_iter([host.clone()]), false), plain);
        assert_eq!(written(HeaderMap::from_iter([host.clone()]), true), secure);
        assert_eq!(written(HeaderMap::from_iter([host.clone(), proxy("https")]), false), secure);
        assert_eq!(written(HeaderMap::from_iter([host, proxy("http")]), true), plain);
    }
}
