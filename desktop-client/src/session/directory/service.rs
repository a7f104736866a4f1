//! The document list, fetched over HTTP from the document service.

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use rustidocs_document::DocumentKind;
use rustidocs_document::users::AccessRole;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use serde::Deserialize;
use serde_json::{Value, json};
use shared::names::{API_PREFIX, DocumentId};

use super::{DirectoryError, DocumentEntry, ListFilter, Listing, Meta};
use crate::i18n::tr;
use crate::session::Body;
use crate::session::connect::connect;
use crate::session::connection::ConnectionError;
use crate::session::error_message::problem_message;
use crate::session::limits::{
    CONNECT_DEADLINE, DIRECTORY_ANSWER_BYTES_MAX, DIRECTORY_DEADLINE, DIRECTORY_DOCUMENTS_MAX, FILE_DEADLINE,
    HEALTH_DEADLINE, SEARCH_DEADLINE,
};
use crate::session::server::ServiceAddress;
use crate::session::status::Outage;
use crate::session::url::{document_path, path_segment};

const DOCUMENTS: &str = "/documents";

/// A client for the document list at `host:port`. Each request opens a new connection, since requests are
/// several seconds apart.
#[derive(Debug)]
pub struct ServiceDirectory(pub ServiceAddress);

/// A response's status and JSON body, which is `Null` if absent.
type JsonResponse = (StatusCode, Value);

/// The document list response. Fields from other versions are ignored.
#[derive(Debug, Deserialize)]
struct ListResponse {
    data: Vec<Value>,
    role: AccessRole,
    may_create: bool,
}

impl ServiceDirectory {
    /// The service returns a readable error message for these requests.
    pub(super) async fn call(&self, method: Method, path: &str, body: Body) -> Result<Bytes, DirectoryError> {
        let deadline = if matches!(body, Body::File(_)) { FILE_DEADLINE } else { SEARCH_DEADLINE };
        let (status, bytes) = self.transfer(method, path, body, deadline).await?;
        if status.is_success() {
            return Ok(bytes);
        }
        let value: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        if matches!(status.as_u16(), 408 | 502..=504) {
            return Err(
                problem_message(&value).map_or(DirectoryError::Unreachable, DirectoryError::Unavailable)
            );
        }
        check_status((status, value)).map(|_| bytes)
    }

    pub(super) async fn list(
        &self,
        wanted: &ListFilter,
        deadline: Duration,
    ) -> Result<Listing, DirectoryError> {
        let (search, view) = (path_segment(&wanted.search), json!(wanted.view));
        let mut path = format!(
            "{DOCUMENTS}?limit={DIRECTORY_DOCUMENTS_MAX}&search={search}&view={}",
            view.as_str().unwrap_or_default()
        );
        path.extend(wanted.folder.as_deref().map(|folder| format!("&folder_id={}", path_segment(folder))));
        let answer = self.exchange(Method::GET, &path, None, deadline).await?;
        if answer.0 == StatusCode::NOT_FOUND {
            return Err(rejection(tr("No RustiDocs server was found at this address.")));
        }
        let ListResponse { data, role, may_create } = serde_json::from_value(check_status(answer)?)
            .map_err(|_| rejection(tr("Couldn’t load the document list.")))?;
        let metas = data.into_iter().filter_map(|value| serde_json::from_value::<Meta>(value).ok());
        let entries = metas.filter_map(Meta::into_entry).take(DIRECTORY_DOCUMENTS_MAX).collect();
        Ok(Listing { entries, role, may_create })
    }

    pub(super) async fn create(
        &self,
        id: Option<DocumentId>,
        kind: DocumentKind,
        title: &str,
        folder: Option<&str>,
    ) -> Result<(DocumentId, DocumentKind), DirectoryError> {
        let wanted = json!({ "id": id.as_ref().map(DocumentId::as_str), "kind": kind, "title": title, "folder_id": folder });
        let answer = self.exchange(Method::POST, DOCUMENTS, Some(&wanted), DIRECTORY_DEADLINE).await?;
        if let (StatusCode::CONFLICT | StatusCode::FORBIDDEN, Some(id)) = (answer.0, id) {
            // A viewer cannot create documents, but can open an existing one.
            let path = document_path(id.as_str());
            match self.exchange(Method::GET, &path, None, DIRECTORY_DEADLINE).await? {
                (StatusCode::NOT_FOUND, _) if answer.0 == StatusCode::FORBIDDEN => {}
                // The document existed a moment ago. Without its kind it cannot be opened, so the caller has
                // to try again.
                (status, _) if status == StatusCode::NOT_FOUND || status.is_server_error() => {
                    return Err(DirectoryError::Unreachable);
                }
                existing => return Ok((id, parse_entry(existing)?.kind)),
            }
        }
        parse_entry(answer).map(|entry| (entry.id, entry.kind))
    }

    pub(super) async fn rename(&self, id: &DocumentId, title: &str) -> Result<(), DirectoryError> {
        let wanted = json!({ "title": title });
        check_status(
            self.exchange(Method::PATCH, &document_path(id.as_str()), Some(&wanted), DIRECTORY_DEADLINE)
                .await?,
        )
        .map(drop)
    }

    pub(super) async fn delete(&self, id: &DocumentId) -> Result<(), DirectoryError> {
        let answer =
            self.exchange(Method::DELETE, &document_path(id.as_str()), None, SEARCH_DEADLINE).await?;
        if answer.0 == StatusCode::NOT_FOUND { Ok(()) } else { check_status(answer).map(drop) }
    }

    pub(super) async fn find(&self, id: &DocumentId) -> Result<Option<DocumentEntry>, DirectoryError> {
        match self.exchange(Method::GET, &document_path(id.as_str()), None, DIRECTORY_DEADLINE).await? {
            (StatusCode::NOT_FOUND | StatusCode::FORBIDDEN, _) => Ok(None),
            (status, _) if status.is_server_error() => Err(DirectoryError::Unreachable),
            answer => parse_entry(answer).map(Some),
        }
    }

    pub(super) async fn outage(&self) -> Option<Outage> {
        // Checking a token may need the storage that is down.
        let anonymous = ServiceDirectory(ServiceAddress { token: None, ..self.0.clone() });
        let (_, bytes) = anonymous.send(Method::GET, "/healthz", Body::Empty, HEALTH_DEADLINE).await.ok()?;
        let health: Value = serde_json::from_slice(&bytes).ok()?;
        Outage::from_code(health["code"].as_str()?)
    }

    async fn exchange(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        deadline: Duration,
    ) -> Result<JsonResponse, DirectoryError> {
        let body = body.cloned().map(Body::Json).unwrap_or_default();
        let (status, bytes) = self.transfer(method, path, body, deadline).await?;
        Ok((status, serde_json::from_slice(&bytes).unwrap_or_default()))
    }

    /// Like [`ServiceDirectory::send`], for a path in the API.
    async fn transfer(
        &self,
        method: Method,
        path: &str,
        body: Body,
        deadline: Duration,
    ) -> Result<(StatusCode, Bytes), DirectoryError> {
        self.send(method, &format!("{API_PREFIX}{path}"), body, deadline).await
    }

    /// Sends a request and reads the response. `deadline` is the timeout for the start of the response. After
    /// that, there is no time limit as long as data keeps arriving.
    async fn send(
        &self,
        method: Method,
        path: &str,
        body: Body,
        deadline: Duration,
    ) -> Result<(StatusCode, Bytes), DirectoryError> {
        let stream = timeout(CONNECT_DEADLINE, connect(&self.0.authority, self.0.encryption.as_ref())).await;
        let stream = match stream {
            Ok(Ok(stream)) => stream,
            Ok(Err(ConnectionError::Rejected(why))) => return Err(DirectoryError::Rejected(why)),
            _ => return Err(DirectoryError::Unreachable),
        };
        let handshake = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await;
        let (mut sender, connection) = handshake.map_err(|_| DirectoryError::Unreachable)?;
        let driver = task::spawn(connection);
        let (media_type, body) = match body {
            Body::Empty => ("application/json", Bytes::new()),
            Body::Json(json) => ("application/json", json.to_string().into()),
            Body::File(bytes) => ("application/octet-stream", bytes),
        };
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.0.prefix))
            .header(HOST, &self.0.authority)
            .header(CONTENT_TYPE, media_type);
        if let Some(token) = &self.0.token {
            request = request.header(AUTHORIZATION, token.authorization());
        }
        let answer = async {
            let request = request.body(Full::new(body)).ok()?;
            let response = timeout(deadline, sender.send_request(request)).await.ok()?.ok()?;
            let status = response.status();
            let (mut body, mut bytes) =
                (Limited::new(response.into_body(), DIRECTORY_ANSWER_BYTES_MAX), Vec::new());
            while let Some(frame) = timeout(DIRECTORY_DEADLINE, body.frame()).await.ok()? {
                bytes.extend_from_slice(&frame.ok()?.into_data().unwrap_or_default());
            }
            Some((status, bytes.into()))
        };
        let answer = answer.await;
        driver.abort();
        answer.ok_or(DirectoryError::Unreachable)
    }
}

/// Parses a single-document response.
fn parse_entry(answer: JsonResponse) -> Result<DocumentEntry, DirectoryError> {
    let meta: Option<Meta> = serde_json::from_value(check_status(answer)?).ok();
    meta.and_then(Meta::into_entry)
        .ok_or_else(|| rejection(tr("This document can’t be opened in this version of RustiDocs.")))
}

fn rejection(message: &str) -> DirectoryError {
    DirectoryError::Rejected(message.to_owned())
}

/// Returns the JSON body of a successful response.
fn check_status((status, value): JsonResponse) -> Result<Value, DirectoryError> {
    if status.is_success() {
        return Ok(value);
    }
    tracing::info!(%status, answer = %value, "directory request rejected");
    let message = problem_message(&value);
    Err(match status.as_u16() {
        401 | 403 => DirectoryError::AccessDenied(
            message.unwrap_or_else(|| tr("You don’t have permission to do this.").into()),
        ),
        502..=504 => rejection(message.as_deref().unwrap_or(tr("Can’t connect to the server."))),
        _ => rejection(message.as_deref().unwrap_or(tr("The server rejected the request."))),
    })
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::net::TcpListener;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Tries to create a spreadsheet on a mock service that responds first with 409, then with `status` and
    /// `info`. Returns the resulting document kind.
    fn create_with_conflict(status: &str, info: &str) -> Result<DocumentKind, DirectoryError> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let authority = listener.local_addr().unwrap().to_string();
            let directory = ServiceDirectory(ServiceAddress { authority, ..ServiceAddress::default() });
            let answers = async {
                let mut streams = Vec::new();
                for (status, body) in [("409 Conflict", ""), (status, info)] {
                    let (mut stream, _) = listener.accept().await.unwrap();
                    let mut request = [0; 4096];
                    assert!(stream.read(&mut request).await.unwrap() > 0);
                    let answer = format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
                    stream.write_all(answer.as_bytes()).await.unwrap();
                    // Keep the connection open, since closing it with unread input could lose the response.
                    streams.push(stream);
                }
                std::future::pending().await
            };
            let id = "plan".parse().unwrap();
            tokio::select! {
                made = directory.create(Some(id), DocumentKind::Sheet, "plan", None) => made.map(|(_, kind)| kind),
                () = answers => unreachable!("it waits for ever"),
            }
        })
    }

    #[test]
    fn fetches_document_kind_from_service() {
        let info = r#"{"id":"plan","kind":"text","title":"Plan","created":1,"modified":1}"#;
        assert_eq!(create_with_conflict("200 OK", info), Ok(DocumentKind::Text));
        for status in ["404 Not Found", "503 Service Unavailable"] {
            assert_eq!(create_with_conflict(status, ""), Err(DirectoryError::Unreachable));
        }
    }

    #[test]
    fn private_document_of_another_member_is_not_mistaken_for_an_outage() {
        let outcome = create_with_conflict("403 Forbidden", "");
        assert!(matches!(outcome, Err(DirectoryError::AccessDenied(_))), "{outcome:?}");
    }
}
