//! The connection and save status, as shown to the user.

use rustidocs_document::users::{Access, AccessRole};
use shared::error_code::ErrorCode;

use super::saving::SaveProgress;
use crate::i18n::{msgid, tr, trn};

/// Appended to the message that explains why changes cannot be saved. The web app uses the same wording.
const COPY: &str = msgid("Your latest changes weren’t saved. To keep them, copy them to another document.");

/// The state of a document's connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ConnectionStatus {
    /// The first connection attempt is still in progress.
    #[default]
    Connecting,
    /// Connected and caught up on all remote edits.
    Online,
    /// Disconnected. The session keeps retrying.
    Offline,
}

/// The reason why a server that responds cannot save edits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outage {
    /// Too many servers are down to store enough copies of an edit.
    ServersDown,
    /// Storage has failed in another way.
    Storage,
}

impl Outage {
    /// Returns the outage that the `code` in a health check stands for, if any.
    pub fn from_code(code: &str) -> Option<Outage> {
        let causes = [(ErrorCode::ServersDown, Outage::ServersDown), (ErrorCode::Unhealthy, Outage::Storage)];
        causes.into_iter().find(|(known, _)| known.as_str() == code).map(|(_, outage)| outage)
    }

    fn message(self) -> &'static str {
        match self {
            Outage::ServersDown => tr("Your changes can’t be saved yet because too many servers are down. \
                 They’re stored on this device and will sync automatically."),
            Outage::Storage => tr("Your changes can’t be saved yet because server storage is unavailable. \
                 They’re stored on this device and will sync automatically."),
        }
    }
}

/// A document's user-facing status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentStatus {
    /// The state of the connection.
    pub connection: ConnectionStatus,
    /// Number of local changes not yet *saved* (on disk and on a replica).
    pub unsaved: u64,
    /// The progress of saving local changes.
    pub progress: SaveProgress,
    /// The outage that keeps local changes from being saved, if the server has reported one.
    pub outage: Option<Outage>,
    /// True if the server is rejecting the local changes.
    pub refused: bool,
    /// True if the unsaved changes are also on the local disk. False only if writing them failed.
    pub kept: bool,
    /// True if the document cannot be shown because there is no connection and no local copy.
    pub is_unavailable: bool,
    /// The user's access to the document.
    pub access: Access,
    /// A message explaining why the server rejects the connection or is not trusted.
    pub last_error: Option<String>,
}

/// A label's severity, which determines its icon and color.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    /// Everything is fine.
    Calm,
    /// Work is in progress.
    Busy,
    /// There is a problem the user should know about.
    Concern,
}

impl Default for DocumentStatus {
    /// The state of a document that was just opened.
    fn default() -> DocumentStatus {
        let (connection, unsaved, progress) = Default::default();
        let (access, last_error) = (Access::without_auth(), None);
        DocumentStatus {
            connection,
            unsaved,
            progress,
            outage: None,
            refused: false,
            kept: true,
            is_unavailable: false,
            access,
            last_error,
        }
    }
}

impl DocumentStatus {
    /// Returns true if the user can edit the document.
    pub fn can_write(&self) -> bool {
        self.access.role >= AccessRole::Write
    }

    /// The status bar text.
    pub fn label(&self) -> String {
        let count = self.unsaved;
        let unsaved = || trn!("{count} unsaved change", "{count} unsaved changes", count, count);
        match (self.connection, self.unsaved) {
            (_, 1..) if !self.can_write() => unsaved(),
            (ConnectionStatus::Offline, 0) if self.last_error.is_some() => tr("Not connected").to_owned(),
            (ConnectionStatus::Connecting, 0) => tr("Connecting…").to_owned(),
            (ConnectionStatus::Online, 0) if self.progress == SaveProgress::Settled => {
                tr("All changes saved").to_owned()
            }
            (ConnectionStatus::Online, _) if self.progress != SaveProgress::Late => tr("Saving…").to_owned(),
            (ConnectionStatus::Offline, 0) => tr("Offline").to_owned(),
            _ => unsaved(),
        }
    }

    /// The label's severity.
    pub fn severity(&self) -> Severity {
        match (self.connection, self.unsaved) {
            (ConnectionStatus::Online, 0) if self.progress == SaveProgress::Settled => Severity::Calm,
            (_, 1..) if !self.can_write() => Severity::Concern,
            (ConnectionStatus::Offline, _) => Severity::Concern,
            _ => Severity::Busy,
        }
    }

    /// The banner text, if any.
    pub fn banner(&self) -> Option<String> {
        if self.is_unavailable {
            return self.last_error.clone();
        }
        if !self.can_write() {
            return Some(match (&self.last_error, self.unsaved) {
                (Some(why), 0) => why.clone(),
                (Some(why), _) => format!("{why} {}", tr(COPY)),
                (None, 0) if self.access.role == AccessRole::Comment => {
                    tr("You can comment on this document, but you can’t edit it.").to_owned()
                }
                (None, 0) => tr("You can view this document, but you can’t edit it.").to_owned(),
                (None, _) => {
                    format!("{} {}", tr("You now have view-only access to this document."), tr(COPY))
                }
            });
        }
        if let Some(why) = &self.last_error {
            let kept = tr("Changes are saved on this device and will sync when you reconnect.");
            return Some(if self.kept { format!("{why} {kept}") } else { why.clone() });
        }
        self.editor_banner().map(str::to_owned)
    }

    /// The banner text for a user with write permission.
    fn editor_banner(&self) -> Option<&'static str> {
        if self.refused && self.unsaved > 0 {
            return Some(tr(
                "The server isn’t accepting your latest changes, so no one else can see them. To \
                 keep them, copy them to another document.",
            ));
        }
        if let Some(outage) = self.outage.filter(|_| self.kept && self.unsaved > 0) {
            return Some(outage.message());
        }
        match (self.connection, self.kept || self.unsaved == 0) {
            (ConnectionStatus::Offline, true) => {
                Some(tr("You’re offline. Changes are saved on this device and will sync when you reconnect."))
            }
            (ConnectionStatus::Offline, false) => {
                Some(tr("You’re offline, and your changes can’t be saved to disk. Keep this window open \
                 until you reconnect."))
            }
            (_, false) => {
                Some(tr("Your changes can’t be saved to disk. Keep this window open until they sync."))
            }
            (_, true) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(connection: ConnectionStatus, unsaved: u64) -> DocumentStatus {
        DocumentStatus { connection, unsaved, ..DocumentStatus::default() }
    }

    #[test]
    fn reports_read_only_and_revoked_access() {
        let reader = Access { role: AccessRole::Read, ..Access::without_auth() };
        let reads = DocumentStatus { access: reader, ..status(ConnectionStatus::Online, 0) };
        assert_eq!(reads.banner().unwrap(), "You can view this document, but you can’t edit it.");
        assert_eq!(reads.label(), "All changes saved");
        let wrote = DocumentStatus { unsaved: 2, progress: SaveProgress::UnderWay, ..reads.clone() };
        assert_eq!(wrote.label(), "2 unsaved changes");
        assert!(wrote.banner().unwrap().contains("view-only access to this document. Your latest changes"));
        let last_error = Some("This link was revoked.".to_owned());
        let ended =
            DocumentStatus { connection: ConnectionStatus::Offline, last_error: last_error.clone(), ..reads };
        assert_eq!((ended.label().as_str(), ended.banner()), ("Not connected", last_error.clone()));
        let ended = DocumentStatus { unsaved: 1, ..ended };
        assert!(
            ended.banner().unwrap().starts_with("This link was revoked. Your latest changes weren’t saved.")
        );
        let distrusted = DocumentStatus { last_error, ..status(ConnectionStatus::Offline, 1) };
        assert!(
            distrusted
                .banner()
                .unwrap()
                .ends_with("Changes are saved on this device and will sync when you reconnect.")
        );
    }

    #[test]
    fn saved_status_requires_a_connection_and_no_pending_edits() {
        for connection in [ConnectionStatus::Connecting, ConnectionStatus::Online, ConnectionStatus::Offline]
        {
            for unsaved in [0, 1, 2, 1_000] {
                for progress in [SaveProgress::Settled, SaveProgress::UnderWay, SaveProgress::Late] {
                    let status = DocumentStatus { progress, ..status(connection, unsaved) };
                    let matches_expected = status.label() == "All changes saved";
                    let is = connection == ConnectionStatus::Online
                        && unsaved == 0
                        && progress == SaveProgress::Settled;
                    assert_eq!(matches_expected, is, "{status:?}");
                }
            }
        }
    }

    #[test]
    fn label_shows_unsaved_change_count() {
        assert_eq!(status(ConnectionStatus::Offline, 1).label(), "1 unsaved change");
        assert_eq!(status(ConnectionStatus::Offline, 7).label(), "7 unsaved changes");
        let under_way =
            DocumentStatus { progress: SaveProgress::UnderWay, ..status(ConnectionStatus::Online, 7) };
        assert_eq!(under_way.label(), "Saving…");
        let late = DocumentStatus { progress: SaveProgress::Late, ..under_way };
        assert_eq!(late.label(), "7 unsaved changes");
    }

    #[test]
    fn banner_reports_whether_edits_are_stored_locally() {
        assert_eq!(status(ConnectionStatus::Online, 9).banner(), None);
        assert!(status(ConnectionStatus::Offline, 0).banner().is_some_and(|text| text.contains("are saved")));
        let lost = DocumentStatus { kept: false, ..status(ConnectionStatus::Offline, 3) };
        assert!(lost.banner().is_some_and(|text| text.contains("can’t be saved")));
        let refused = DocumentStatus { refused: true, ..status(ConnectionStatus::Offline, 3) };
        assert!(
            refused.banner().is_some_and(|text| text.contains("copy them") && !text.contains("will sync"))
        );
    }
}
