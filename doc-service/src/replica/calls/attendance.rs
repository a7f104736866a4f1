//! Shows API clients among a document's collaborators while they work on it.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_document::users::Author;
use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_document::users::presence::SheetCursor;
use rustidocs_runtime::time::{Duration, Instant, now_ms};
use shared::protocol::state_vector::ClientId;

use super::call::named_author;
use crate::replica::presence::Collaborators;

/// The API clients that are visible to a document's users.
#[derive(Default)]
pub(super) struct Attendance {
    people: Collaborators,
    /// The visible clients, with the time at which they leave.
    shown: BTreeMap<Collaborator, (ClientId, Instant)>,
}

impl Attendance {
    /// Shows an API client for at least this long, along with its position.
    pub(super) fn show(&mut self, author: &Author, cursor: Option<SheetCursor>, duration: Duration) {
        let entry = self.shown.entry(collaborator(author));
        let (client, until) =
            entry.or_insert_with_key(|person| (self.people.join(person.clone()), Instant::now()));
        *until = (Instant::now() + duration).max(*until);
        self.people.update(*client, |present| present.cursor = cursor.or(present.cursor.take()));
    }

    /// Includes all clients in the next announcement.
    pub(super) fn reannounce(&mut self) {
        self.people.reannounce();
    }

    /// Removes expired clients. Returns the awareness update, if one is due.
    pub(super) fn announcement(&mut self) -> Option<Bytes> {
        let gone = self.shown.extract_if(.., |_, (_, until)| *until <= Instant::now());
        for (_, (client, _)) in gone {
            self.people.leave(client);
        }
        self.people.announcement(now_ms()).map(Bytes::from)
    }
}

/// Builds the collaborator entry for an API client. The entry includes the account, so a member who also has
/// the document open is only listed once.
fn collaborator(author: &Author) -> Collaborator {
    let author = named_author(author.clone());
    Collaborator::new(&author.shown_name(""), None).with_identity(author.id.as_deref(), None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_has_same_identity_in_api_and_browser() {
        let author = Author { id: Some("ana".into()), link: None, name: Some("Ana".into()) };
        let browser = Collaborator::new("Ana", None).with_identity(Some("ana"), Some("laptop"));
        assert_eq!(collaborator(&author).key(), browser.key());
    }
}
