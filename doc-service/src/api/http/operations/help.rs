//! `/help`: a short introduction, followed by the operations in the OpenAPI description.

use std::sync::{Arc, LazyLock};

use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::HOST;

use super::openapi;
use crate::api::http::EmptyQuery;
use crate::service::Service;

/// The start of the help text, with placeholders for the service URL.
const INTRODUCTION: &str = "\
RustiDocs document service

Edit a document (ID is any name you choose, such as notes or project/42/page):
  {HTTP}/d/ID                                       in a browser
  rustidocs --server {WS} ID                        in the desktop app
  new WebsocketProvider('{WS}/ws', 'ID', doc)       in any Yjs client, with y-websocket
  new HocuspocusProvider({ url: '{WS}/hocuspocus', name: 'ID', document: doc, token })

  Permanent errors close the connection with a code from 4400 to 4499 and a readable reason.

Other clients:
  {HTTP}/mcp                                        AI agents: docs/building/mcp.md
  {WS}/api/v1/changes                               change notifications, over a WebSocket
  For Redis clients, see doc-service/CONTROL.md. For third-party licenses, see {HTTP}/licences

HTTP API (docs/building/http-api.md):
  Parameters and bodies are described in {HTTP}/api/v1/openapi.json
  Encode slashes in ids as %2F. Unknown query parameters are rejected.
  If authentication is enabled, send Authorization: Bearer TOKEN, or ?token=TOKEN for WebSockets and events.
";

/// Returns the help text. It is plain text, so browsers do not interpret it.
pub async fn text(State(service): State<Arc<Service>>, _: EmptyQuery, headers: HeaderMap) -> String {
    static OPERATIONS: LazyLock<String> = LazyLock::new(list_operations);
    substitute_urls(INTRODUCTION, &headers, service.is_encrypted) + OPERATIONS.as_str()
}

/// Lists the operations by tag, each with the first sentence of its summary.
fn list_operations() -> String {
    let mut api = openapi::description();
    let mut text = String::new();
    for tag in api.tags.take().unwrap_or_default() {
        text += &format!("\n{}:\n", tag.description.unwrap_or_default());
        for (path, item) in &mut api.paths.paths {
            for (method, operation) in openapi::operations(item) {
                if operation.tags.iter().flatten().any(|name| *name == tag.name) {
                    let summary = operation.summary.as_deref().unwrap_or_default().replace('\n', " ");
                    let sentence = summary.split(". ").next().unwrap_or_default().trim_end_matches('.');
                    text += &format!("  {method:6} {path}\n         {sentence}.\n");
                }
            }
        }
    }
    text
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
