//! Comment storage for one server. Each command is queued in a separate file until the service has saved it.
//! Command ids ensure that the service applies each command only once, even if two windows send it.

use std::cell::RefCell;
use std::path::PathBuf;

use hyper::Method;
use rustidocs_document::api::Stored;
use rustidocs_document::users::Author;
use rustidocs_editor::comments::{
    Comment, CommentAction, CommentAnchor, CommentCommand, Thread, ThreadList, ThreadState, ThreadUpdate,
};
use rustidocs_runtime::time::now_ms;
use rustidocs_runtime::{fs, rng};
use serde::{Deserialize, Serialize};
use serde_json::json;
use shared::names::{DocumentId, path_segment};

use super::journal::{StateDir, replace_file};
use super::url::document_path;
use super::{Api, DirectoryError};
use crate::i18n::tr;

/// The directory for pending commands, inside the server's directory.
const UNSENT: &str = "comments.unsent";

/// The file that stores the [guest key](CommentCommand::key), inside the server's directory.
const KEY: &str = "comments.key";

/// Maximum number of pending commands per document.
const UNSENT_MAX: usize = 500;

/// A command that the service has not saved yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingCommand {
    /// The id of the document that the command applies to.
    pub document: String,
    /// The command.
    pub command: CommentCommand,
    /// The reason the service rejected the command. A rejected command is kept until the user retries or
    /// discards it.
    pub refusal: Option<String>,
}

/// Provides access to a server's comments and caches them locally.
#[derive(Debug)]
pub struct CommentStore {
    /// The client for the document service.
    pub api: Api,
    folder: StateDir,
    /// The pending commands, oldest first.
    unsent: RefCell<Vec<PendingCommand>>,
}

impl PendingCommand {
    /// The command's id. Later commands have higher ids.
    pub fn id(&self) -> &str {
        self.command.id.as_deref().unwrap_or_default()
    }

    /// The id of the thread that the command applies to.
    pub fn thread(&self) -> &str {
        self.command.action.thread().unwrap_or(self.id())
    }

    /// Applies this pending command to `threads`: either edits an existing comment or, if the comment is not
    /// there yet, adds it with a timestamp of 0.
    pub fn merge_into(&self, threads: &mut Vec<Thread>) {
        let (id, Some(text)) = (self.id().to_owned(), self.command.action.text()) else { return };
        let author = Author { name: self.command.name.clone(), ..Author::default() };
        let comment = Comment { id: id.clone(), author, text: text.to_owned(), ..Comment::default() };
        match (threads.iter_mut().find(|thread| thread.id == self.thread()), &self.command.action) {
            (Some(thread), CommentAction::Edit { comment: edited, .. }) => {
                if let Some(old) = thread.comments.iter_mut().find(|it| it.id == *edited) {
                    (old.text, old.edited) = (comment.text, true);
                }
            }
            (Some(thread), _) if thread.comments.iter().all(|it| it.id != id) => {
                thread.comments.push(comment)
            }
            (None, CommentAction::Add { anchor: Some(anchor), suggestion, .. }) => threads.push(Thread {
                comments: vec![comment],
                ..new_thread(id, anchor.clone(), suggestion.clone())
            }),
            _ => {}
        }
    }
}

impl CommentStore {
    /// Loads the commands left over from earlier runs.
    pub fn new(folder: StateDir, api: Api) -> CommentStore {
        let files =
            fs::read_dir(folder.root().join(UNSENT)).into_iter().flatten().flatten().map(|it| it.path());
        let whole = files.filter(|path| path.extension().is_some_and(|ending| ending == "json"));
        let mut unsent: Vec<PendingCommand> =
            whole.filter_map(|path| serde_json::from_slice(&fs::read(path).ok()?).ok()).collect();
        unsent.sort_by(|a, b| a.id().cmp(b.id()));
        CommentStore { api, folder, unsent: unsent.into() }
    }

    /// Returns whether any command is waiting to be sent.
    pub fn has_pending(&self) -> bool {
        self.unsent.borrow().iter().any(|it| it.refusal.is_none())
    }

    /// Returns a document's pending commands.
    pub fn pending_commands(&self, document: &DocumentId) -> Vec<PendingCommand> {
        self.unsent.borrow().iter().filter(|it| it.document == document.as_str()).cloned().collect()
    }

    /// Persists a command from the named user.
    ///
    /// # Errors
    ///
    /// Returns an error message if too many commands are pending or the write fails.
    pub fn push(&self, document: &DocumentId, name: &str, action: CommentAction) -> Result<(), String> {
        if self.pending_commands(document).len() >= UNSENT_MAX {
            return Err(tr("Too many unsent comments. Reconnect to add more.").to_owned());
        }
        let id = Some(format!("{:012x}{:016x}", now_ms(), rng::random_u64()));
        let command = CommentCommand { id, name: Some(name.to_owned()), key: Some(self.key()), action };
        let unsent = PendingCommand { document: document.to_string(), command, refusal: None };
        replace_file(&self.path(unsent.id()), json!(unsent).to_string(), true)
            .map_err(|error| tr!("Couldn’t save the comment on this computer: {error}.", error))?;
        self.unsent.borrow_mut().push(unsent);
        Ok(())
    }

    /// Sends the oldest command that has not been rejected, and returns the command with its outcome. Returns
    /// `None` if there is no such command or the service is unavailable.
    pub async fn send_next(&self) -> Option<(PendingCommand, Result<Option<Thread>, String>)> {
        let next = self.unsent.borrow().iter().find(|it| it.refusal.is_none())?.clone();
        let outcome = match self.api.call(Method::POST, &address(&next.document), json!(next.command)).await {
            Ok(ThreadUpdate { thread }) => {
                self.discard(next.id());
                Ok(thread)
            }
            Err(DirectoryError::Unreachable | DirectoryError::Unavailable(_)) => return None,
            Err(refusal) => {
                self.set_rejection(next.id(), Some(refusal.to_string()));
                Err(refusal.to_string())
            }
        };
        Some((next, outcome))
    }

    /// Marks a command as rejected, or clears the mark so it is retried.
    pub fn set_rejection(&self, id: &str, refusal: Option<String>) {
        if let Some(unsent) = self.unsent.borrow_mut().iter_mut().find(|it| it.id() == id) {
            unsent.refusal = refusal;
            // If this fails, the command is resent the next time the app starts.
            let _ = replace_file(&self.path(id), json!(unsent).to_string(), true);
        }
    }

    /// Discards a command.
    pub fn discard(&self, id: &str) {
        self.unsent.borrow_mut().retain(|it| it.id() != id);
        // Another window may have removed it.
        let _ = fs::remove_file(self.path(id));
    }

    /// Fetches and caches a document's threads, unless the `known` change token is still current.
    ///
    /// # Errors
    ///
    /// See [`Api::call`].
    pub async fn read(
        &self,
        document: &DocumentId,
        name: &str,
        known: &str,
    ) -> Result<ThreadList, DirectoryError> {
        let [name, key, known] = [name, &self.key(), known].map(path_segment);
        let path = format!("{}?places=false&name={name}&key={key}&known={known}", address(document.as_str()));
        let (list, file): (ThreadList, _) =
            (self.api.get_all(&path).await?, self.folder.threads_path(document));
        // If caching fails, the app just shows fewer comments when started offline.
        let _ = match &list.page.data[..] {
            _ if list.unchanged => Ok(()),
            [] => fs::remove_file(file),
            threads => replace_file(&file, threads.to_stored().to_string(), false),
        };
        Ok(list)
    }

    /// Removes a document's cached comment threads.
    pub fn forget_threads(&self, document: &DocumentId) {
        // There may be none.
        let _ = fs::remove_file(self.folder.threads_path(document));
    }

    /// Returns a document's cached comment threads.
    pub fn cached_threads(&self, document: &DocumentId) -> Vec<Thread> {
        serde_json::from_slice(&fs::read(self.folder.threads_path(document)).unwrap_or_default())
            .unwrap_or_default()
    }

    /// Returns the secret that identifies a guest's comments, creating it on first use.
    fn key(&self) -> String {
        let file = self.folder.root().join(KEY);
        fs::read(&file).ok().and_then(|key| String::from_utf8(key).ok()).unwrap_or_else(|| {
            let key = format!("{:016x}{:016x}", rng::random_u64(), rng::random_u64());
            // If this fails, a guest can still comment, but cannot edit the comment later.
            let _ = replace_file(&file, &key, true);
            key
        })
    }

    fn path(&self, id: &str) -> PathBuf {
        self.folder.root().join(UNSENT).join(format!("{id}.json"))
    }
}

/// Creates an open thread with no comments yet.
pub fn new_thread(id: String, anchor: CommentAnchor, suggestion: Option<String>) -> Thread {
    let (state, comments) = (ThreadState::Open, Vec::new());
    Thread { id, anchor, suggestion, state, closed_by: None, comments, place: None, for_me: false }
}

fn address(document: &str) -> String {
    format!("{}/comments", document_path(document))
}
