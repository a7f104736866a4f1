//! The author under whom a client's edits are published.

use bytes::Bytes;
use rustidocs_document::people::Author;
use rustidocs_document::people::person::Person;
use serde::Deserialize;
use shared::protocol::awareness;

/// The author of a client's edits.
#[derive(Debug, Default)]
pub struct Authorship {
    author: Author,
    /// True if the name comes from the token, so that the client cannot choose another one.
    is_named: bool,
    encoded: Bytes,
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
    /// Starts with what the token says.
    pub fn new(author: Author) -> Authorship {
        Authorship { is_named: author.name.is_some(), encoded: author.encode().into(), author }
    }

    /// The author as JSON, or nothing.
    pub fn encoded(&self) -> Bytes {
        self.encoded.clone()
    }

    /// Takes the name from the client's own awareness update, unless its token has one.
    pub fn announce(&mut self, update: &[u8]) {
        if !self.is_named
            && let Ok([report]) = awareness::decode(update).as_deref()
            && let Ok(State { user }) = serde_json::from_str(report.state)
            && self.author.name.as_ref() != Some(&user.name)
        {
            self.author.name = Some(Person::new(&user.name, None).name);
            self.encoded = self.author.encode().into();
        }
    }
}

#[cfg(test)]
mod tests {
    use shared::protocol::awareness::Report;

    use super::*;

    #[test]
    fn a_client_chooses_only_the_name_that_its_token_leaves_open() {
        let state = r#"{"user":{"id":"boss","name":"Boss"}}"#;
        for (name, wanted) in [(None, "Boss"), (Some("Ben".to_owned()), "Ben")] {
            let mut authorship = Authorship::new(Author { name, ..Author::default() });
            authorship.announce(&awareness::encode(&[Report { client: 5, clock: 1, state }]));
            assert_eq!(authorship.encoded(), format!(r#"{{"name":"{wanted}"}}"#));
        }
    }
}
