//! The state of connection and saving, in words for the person.

use rustidocs_document::people::{Access, Role};

use super::saving::Progress;
use crate::i18n::{msgid, tr, trn};

/// What follows the reason why unsaved changes cannot be saved. The page in the browser says the same.
const COPY: &str = msgid("Your last changes are not saved. Copy what you need into another document.");

/// The state of a document's connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Connection {
    /// The first attempt to connect has not ended yet.
    #[default]
    Connecting,
    /// The document is connected, and all edits that others made meanwhile have arrived.
    Online,
    /// There is no connection. The session tries again.
    Offline,
}

/// The state of a document, for the person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// The state of the connection.
    pub connection: Connection,
    /// Number of the window's changes that are not *saved* (on disk and on a replica) yet.
    pub unsaved: u64,
    /// The progress of saving them.
    pub progress: Progress,
    /// True if the server refuses them.
    pub refused: bool,
    /// True if a file on this computer has the unsaved changes too. It is false only if the disk refuses
    /// them.
    pub kept: bool,
    /// True if there is neither a connection nor a local copy, so that the document cannot be shown.
    pub is_unavailable: bool,
    /// The person's right to the document.
    pub access: Access,
    /// The reason why the server refuses the connection, or is not trusted, as a sentence.
    pub trouble: Option<String>,
}

/// The importance of a label. It decides about icon and colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    /// Everything is in order.
    Calm,
    /// Work is in progress.
    Busy,
    /// There is a problem that the person should know.
    Concern,
}

impl Default for Status {
    /// The state of a document that was just opened.
    fn default() -> Status {
        let (connection, unsaved, progress) = Default::default();
        let (access, trouble) = (Access::of_everybody(), None);
        Status {
            connection,
            unsaved,
            progress,
            refused: false,
            kept: true,
            is_unavailable: false,
            access,
            trouble,
        }
    }
}

impl Status {
    /// Returns true if the person may edit the document.
    pub fn may_write(&self) -> bool {
        self.access.role >= Role::Write
    }

    /// The text of the status bar.
    pub fn label(&self) -> String {
        let count = self.unsaved;
        let unsaved = || trn!("{count} change not saved", "{count} changes not saved", count, count);
        match (self.connection, self.unsaved) {
            (_, 1..) if !self.may_write() => unsaved(),
            (Connection::Offline, 0) if self.trouble.is_some() => tr("Not connected").to_owned(),
            (Connection::Connecting, 0) => tr("Connecting…").to_owned(),
            (Connection::Online, 0) if self.progress == Progress::Settled => {
                tr("All changes saved").to_owned()
            }
            (Connection::Online, _) if self.progress != Progress::Late => tr("Saving…").to_owned(),
            (Connection::Offline, 0) => tr("Offline").to_owned(),
            _ => unsaved(),
        }
    }

    /// The importance of the label.
    pub fn severity(&self) -> Severity {
        match (self.connection, self.unsaved) {
            (Connection::Online, 0) if self.progress == Progress::Settled => Severity::Calm,
            (_, 1..) if !self.may_write() => Severity::Concern,
            (Connection::Offline, _) => Severity::Concern,
            _ => Severity::Busy,
        }
    }

    /// The text of the banner. `None` if there is nothing to say.
    pub fn banner(&self) -> Option<String> {
        if self.is_unavailable {
            return self.trouble.clone();
        }
        if !self.may_write() {
            return Some(match (&self.trouble, self.unsaved) {
                (Some(why), 0) => why.clone(),
                (Some(why), _) => format!("{why} {}", tr(COPY)),
                (None, 0) if self.access.role == Role::Comment => {
                    tr("You can comment on this document, but not change it.").to_owned()
                }
                (None, 0) => tr("You can read this document, but not change it.").to_owned(),
                (None, _) => format!("{} {}", tr("You may only read this document now."), tr(COPY)),
            });
        }
        if let Some(why) = &self.trouble {
            let kept = tr("Your edits are kept, and merge when there is a connection.");
            return Some(if self.kept { format!("{why} {kept}") } else { why.clone() });
        }
        self.usual_banner().map(str::to_owned)
    }

    /// The text of the banner for a person who may write.
    fn usual_banner(&self) -> Option<&'static str> {
        if self.refused && self.unsaved > 0 {
            return Some(tr(
                "The server does not take your last changes, and nobody else sees them. Copy what you need into another document.",
            ));
        }
        match (self.connection, self.kept || self.unsaved == 0) {
            (Connection::Offline, true) => {
                Some(tr("You are offline. Your edits are kept and will merge when the connection is back."))
            }
            (Connection::Offline, false) => Some(tr(
                "You are offline and this computer’s disk refuses to keep your edits. Leave the window open until the connection is back.",
            )),
            (_, false) => Some(tr("This computer’s disk refuses to keep your edits until they are saved.")),
            (_, true) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(connection: Connection, unsaved: u64) -> Status {
        Status { connection, unsaved, ..Status::default() }
    }

    #[test]
    fn a_reader_is_told_and_so_is_everybody_whose_right_has_ended() {
        let reader = Access { role: Role::Read, ..Access::of_everybody() };
        let reads = Status { access: reader, ..status(Connection::Online, 0) };
        assert_eq!(reads.banner().unwrap(), "You can read this document, but not change it.");
        assert_eq!(reads.label(), "All changes saved");
        let wrote = Status { unsaved: 2, progress: Progress::UnderWay, ..reads.clone() };
        assert_eq!(wrote.label(), "2 changes not saved");
        assert!(wrote.banner().unwrap().contains("only read this document now. Your last changes"));
        let trouble = Some("This link was revoked.".to_owned());
        let ended = Status { connection: Connection::Offline, trouble: trouble.clone(), ..reads };
        assert_eq!((ended.label().as_str(), ended.banner()), ("Not connected", trouble.clone()));
        let ended = Status { unsaved: 1, ..ended };
        assert!(
            ended.banner().unwrap().starts_with("This link was revoked. Your last changes are not saved.")
        );
        let distrusted = Status { trouble, ..status(Connection::Offline, 1) };
        assert!(
            distrusted
                .banner()
                .unwrap()
                .ends_with("Your edits are kept, and merge when there is a connection.")
        );
    }

    #[test]
    fn all_changes_saved_is_said_only_online_and_with_nothing_pending() {
        for connection in [Connection::Connecting, Connection::Online, Connection::Offline] {
            for unsaved in [0, 1, 2, 1_000] {
                for progress in [Progress::Settled, Progress::UnderWay, Progress::Late] {
                    let status = Status { progress, ..status(connection, unsaved) };
                    let said = status.label() == "All changes saved";
                    let is =
                        connection == Connection::Online && unsaved == 0 && progress == Progress::Settled;
                    assert_eq!(said, is, "{status:?}");
                }
            }
        }
    }

    #[test]
    fn the_label_counts_in_plain_words() {
        assert_eq!(status(Connection::Offline, 1).label(), "1 change not saved");
        assert_eq!(status(Connection::Offline, 7).label(), "7 changes not saved");
        let under_way = Status { progress: Progress::UnderWay, ..status(Connection::Online, 7) };
        assert_eq!(under_way.label(), "Saving…");
        let late = Status { progress: Progress::Late, ..under_way };
        assert_eq!(late.label(), "7 changes not saved");
    }

    #[test]
    fn the_banner_promises_to_keep_edits_only_when_they_are_kept() {
        assert_eq!(status(Connection::Online, 9).banner(), None);
        assert!(status(Connection::Offline, 0).banner().is_some_and(|text| text.contains("are kept")));
        let lost = Status { kept: false, ..status(Connection::Offline, 3) };
        assert!(lost.banner().is_some_and(|text| text.contains("refuses")));
        let refused = Status { refused: true, ..status(Connection::Offline, 3) };
        assert!(refused.banner().is_some_and(|text| text.contains("Copy") && !text.contains("will merge")));
    }
}
