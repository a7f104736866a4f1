//! Attribution of a client's published edits.

use bytes::Bytes;
use rustidocs_document::users::Author;
use rustidocs_document::users::collaborator::{Collaborator, without_guest_mark};
use serde::Deserialize;
use shared::protocol::awareness;

/// The author of a client's edits.
#[derive(Debug, Default)]
pub struct Authorship {
    author: Author,
    /// True if the name comes from the token, so the client cannot override it.
    is_named: bool,
    pub(super) encoded: Bytes,
}

#[derive(Deserialize)]
struct State {
    user: User,
}

#[derive(Deserialize)]
struct User {
    name: String,
}

impl Authorship {
    /// Uses the author from the token as the initial value.
    pub fn new(author: Author) -> Authorship {
        Authorship { is_named: author.name.is_some(), encoded: author.encode().into(), author }
    }

    /// Returns true if the author uses a share link.
    pub fn is_guest(&self) -> bool {
        self.author.link.is_some()
    }

    /// Takes the author name from the client's own awareness update, unless the token specifies a name.
    pub fn update_from_awareness(&mut self, update: &[u8]) {
        if !self.is_named
            && let Ok([report]) = awareness::decode(update).as_deref()
            && let Ok(State { user }) = serde_json::from_str(report.state)
            && let name = without_guest_mark(&user.name)
            && self.author.name.as_deref() != Some(name)
        {
            self.author.name = Some(Collaborator::new(name, None).name);
            self.encoded = self.author.encode().into();
        }
    }
}

#[cfg(test)]
mod tests {
    use shared::protocol::awareness::AwarenessEntry;

    use super::*;

    #[test]
    fn name_in_token_overrides_name_sent_by_client() {
        let state = r#"{"user":{"id":"boss","name":"Boss"}}"#;
        for (name, wanted) in [(None, "Boss"), (Some("Ben".to_owned()), "Ben")] {
            let mut authorship = Authorship::new(Author { name, ..Author::default() });
            authorship.update_from_awareness(&awareness::encode(&[AwarenessEntry {
                client: 5,
                clock: 1,
                state,
            }]));
            assert_eq!(authorship.encoded.clone(), format!(r#"{{"name":"{wanted}"}}"#));
        }
    }
}
