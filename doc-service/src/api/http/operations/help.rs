//! `/help`: all addresses of the service, for people and programs.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::HOST;

use crate::api::http::NoQuery;
use crate::service::Service;

/// The text, with placeholders for the address of the service. It is plain text, so a browser interprets
/// nothing in it.
const TEXT: &str = "\
RustiDocs: the document service

Write in a document (ID is a name of your choice, such as notes or project/42/page):
  {HTTP}/d/ID                                       in a browser
  rustidocs --server {WS} ID                        in the desktop window
  new WebsocketProvider('{WS}/ws', 'ID', doc)       in any Yjs program, with y-websocket
  new HocuspocusProvider({ url: '{WS}/hocuspocus', name: 'ID', document: doc, token })

  What the service cannot take closes the connection for good, with a code of 4400 to 4499 and the reason in words.

Look after documents:
  GET    /documents                                   the list; ?search= &folder= &workspace= &offset= &limit=
                                                      &view=recent, starred or shared
  POST   /documents                                   a new one: {\"kind\": \"text\" or \"sheet\", \"title\": \"…\"}
  GET    /documents/ID?format=text                    any format of /content; info: only its title and times
  GET    /documents/ID?format=xlsx                    a sheet as a file; tsv, csv: one sheet, &sheet=NAME
  POST   /files?title=                                a new sheet from the xlsx, ods, csv or tsv file in the body;
                                                      &id= &workspace= &locale= &encoding= &separator= &decimal= &preview=1
  GET    /documents/ID?format=docx                    a text as a file; html; bundle (Markdown, zipped with its images)
  POST   /files?name=plan.docx                        a new text from md, txt, html or docx; texts from a zip; &lossless=1
  POST   /pastes/ID                                   the HTML in the body as Markdown for this text
  PATCH  /documents/ID                                {\"title\": \"…\", \"folder\": \"Projects/2026\"}
  DELETE /documents/ID
  POST   /copies/ID                                   {\"title\": \"…\"}
  PUT    /stars/ID, /recent/ID                        DELETE takes the star away
  GET    /roots/ID                                    data beside its text or sheets: names and sizes of the Yjs roots
  DELETE /roots/ID                                    that data is removed; ?name= only one root

Read and write without Yjs (a slash in ID is %2F here; docs/API.md):
  GET    /documents/ID/values/A1:C9                   ?as=computed, shown or formulas
  PUT    /documents/ID/values/A1                      {\"values\": [[\"tea\", 3, \"=B1*2\"]]}
  POST   /documents/ID/rows                           the same, after the last row
  POST   /documents/ID/edits                          [{\"do\": \"append\", \"text\": \"Hello\"}]: commands of the editor
  GET    /documents/ID/content                        by Accept, or ?as=text, markdown, bundle, html, docx, csv, tsv, xlsx,
                                                      json, raw or yjs
  PUT    /documents/ID/content                        by Content-Type
  GET    /documents/ID/events                         the content, then each change: server-sent events, or a WebSocket
  GET    /documents/ID/conflicts                      values that concurrent edits replaced or deleted
  GET    /documents/ID/comments                       its threads, with the places of their words or cells
  POST   /documents/ID/comments                       {\"do\": \"add\", \"find\": \"Monday\", \"text\": \"Sure?\"}: docs/COMMENTS.md
  GET    /changes                                     a WebSocket that sends \"changed\" for the list, ?document=ID or ?content=ID
  GET    /webhooks                                    addresses that hear of created, changed and deleted documents
  POST   /webhooks                                    a new one: {\"url\": \"https://…\"}
  DELETE /webhooks/WEBHOOK
  GET    /openapi.json                                all of this for tools

Go back (a slash in ID is %2F here too; docs/VERSIONS.md):
  GET    /documents/ID/versions                       the newest first; ?before=VERSION
  POST   /documents/ID/versions                       {\"name\": \"…\"}: names the current content
  GET    /documents/ID/versions/VERSION               in the formats of the content
  POST   /documents/ID/versions/VERSION/restore       as a new edit
  GET    /documents/ID/versions/VERSION/changes       ?since=VERSION; without it, the authors of all content
  POST   /documents/ID/revert                         {\"author\": {\"id\": \"…\"}, \"since\": UNIX_MS}: takes back their edits
  GET    /trash                                       deleted documents, for 30 days
  POST   /trash/ID/restore
  DELETE /trash/ID                                    for ever, with all its versions

Permissions, where this service asks for tokens (Authorization: Bearer TOKEN, or ?token=TOKEN for WebSockets and events):
  GET    /access?document=ID                          what you may do: read, comment, write or admin
  GET    /links/ID                                    the links to a document
  POST   /links/ID                                    a new one: {\"role\": \"read\", \"name\": \"Ben\", \"expires\": \"7d\"}
  PATCH  /links/ID?link=LINK                          {\"role\": \"write\"}
  DELETE /links/ID?link=LINK                          it is revoked, also for those who are here
  PUT    /sharing/ID                                  {\"owner\": \"MEMBER\", \"workspace\": \"read\", \"people\": {\"MEMBER\": \"write\"}}
  GET    /members                                     people and programs (docs/MEMBERS.md)
  POST   /members                                     {\"name\": \"Ben\", \"role\": \"write\"}, with \"email\" or \"program\": true
  PATCH  /members/MEMBER                              {\"name\": \"…\", \"role\": \"…\"}
  DELETE /members/MEMBER                              its sessions and links end
  POST   /members/MEMBER/invitations                  to sign in on another device
  POST   /session                                     {\"invitation\": \"TOKEN\"}; DELETE signs out
  GET    /audit                                       the newest first; ?before=ID

  GET    /healthz                                     whether every primary saves a write now
  GET    /metrics                                     counters, for Prometheus
  GET    /cluster                                     machines, slots, replicas, the last backup
  GET    /licences                                    of the packages in the page for the browser

A query parameter that is not understood is refused.

With Redis clients: doc-service/CONTROL.md
";

/// Returns 200 and the addresses of this service.
pub async fn text(State(service): State<Arc<Service>>, _: NoQuery, headers: HeaderMap) -> String {
    with_addresses(TEXT, &headers, service.is_encrypted)
}

/// Writes the address by which a client reached the service for `{HTTP}` and `{WS}`. A proxy may speak HTTPS
/// for the service, or serve it under a path, and says so.
pub(crate) fn with_addresses(text: &str, headers: &HeaderMap, is_encrypted: bool) -> String {
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let host = header(HOST.as_str()).unwrap_or("127.0.0.1:8080");
    let is_https = match header("x-forwarded-proto") {
        Some(protocol) => protocol.trim_start().starts_with("https"),
        None => is_encrypted,
    };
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
    fn addresses_are_those_that_the_client_uses() {
        let host = (HOST, HeaderValue::from_static("docs.example"));
        let proxy =
            |protocol| (HeaderName::from_static("x-forwarded-proto"), HeaderValue::from_static(protocol));
        let written =
            |headers: HeaderMap, is_encrypted| with_addresses("{HTTP} {WS}", &headers, is_encrypted);
        let (plain, secure) =
            ("http://docs.example ws://docs.example", "https://docs.example wss://docs.example");
        assert_eq!(written(HeaderMap::from_iter([host.clone()]), false), plain);
        assert_eq!(written(HeaderMap::from_iter([host.clone()]), true), secure);
        assert_eq!(written(HeaderMap::from_iter([host.clone(), proxy("https")]), false), secure);
        assert_eq!(written(HeaderMap::from_iter([host, proxy("http")]), true), plain);
    }
}
