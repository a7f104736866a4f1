//! Links to a document, through the document service.

use hyper::{Method, StatusCode};
use rustidocs_document::people::Role;
use serde::Deserialize;
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::DirectoryError;
use super::service::{Answer, ServiceDirectory, done, refused};
use crate::session::notice::sentence;
use crate::session::url::path_segment;

/// Requests of the window about the links to a document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LinkRequest {
    /// Reads the list of links.
    List,
    /// Makes a link.
    Make {
        /// The right of everybody who has the link.
        role: Role,
        /// Time for which it is valid, such as `7d`. `None` means without end.
        expires: Option<&'static str>,
        /// Name that others see, if the link is for one person.
        name: Option<String>,
    },
    /// Revokes the link with this id.
    Revoke(String),
}

/// The links to a document, after a request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Links {
    /// Address of the link that the request made. Nobody can read it again.
    pub made: Option<String>,
    /// All links that are valid now, oldest first.
    pub all: Vec<Link>,
}

/// A link to a document.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Link {
    /// Its id.
    pub id: String,
    /// The right of everybody who has it.
    pub role: Role,
    /// The name that others see, if the link is for one person.
    pub name: Option<String>,
    /// Its end, Unix seconds.
    pub expires: Option<u64>,
}

#[derive(Debug, Deserialize)]
struct Listing {
    links: Vec<Link>,
}

#[derive(Debug, Deserialize)]
struct Made {
    /// Path and fragment of the page.
    address: String,
    #[serde(flatten)]
    link: Link,
}

impl ServiceDirectory {
    /// Carries out a request. Returns all links after it.
    pub(super) async fn links(&self, id: &DocumentId, request: LinkRequest) -> Result<Links, DirectoryError> {
        let path = format!("/links/{}", path_segment(id.as_str()));
        // The list comes first. If it came after the new link and failed, the address would be lost.
        let listing = answered(self.request(Method::GET, &path, None).await?)?;
        let Listing { mut links } = serde_json::from_value(listing).map_err(|_| unreadable())?;
        let mut made = None;
        match request {
            LinkRequest::List => {}
            LinkRequest::Make { role, expires, name } => {
                let wanted = json!({ "role": role, "expires": expires, "name": name });
                let answer = answered(self.request(Method::POST, &path, Some(&wanted)).await?)?;
                let Made { address, link } = serde_json::from_value(answer).map_err(|_| unreadable())?;
                links.push(link);
                made = Some(format!("{}{address}", self.root()));
            }
            LinkRequest::Revoke(link) => {
                let path = format!("{path}?link={}", path_segment(&link));
                answered(self.request(Method::DELETE, &path, None).await?)?;
                links.retain(|kept| kept.id != link);
            }
        }
        Ok(Links { made, all: links })
    }
}

/// Returns the JSON of a successful answer. The service says in words what is wrong with a link.
fn answered((status, value): Answer) -> Result<Value, DirectoryError> {
    match value["error"].as_str() {
        Some(words) if matches!(status, StatusCode::NOT_FOUND | StatusCode::CONFLICT) => {
            Err(DirectoryError::Refused(sentence(words)))
        }
        _ => done((status, value)),
    }
}

fn unreadable() -> DirectoryError {
    refused("The server’s list of links cannot be read.")
}
