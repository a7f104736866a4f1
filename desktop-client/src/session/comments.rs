//! The comments at one server. A command waits in a file of its own until the service has saved it. It has
//! an id, so the service carries it out once, also if two windows send it.

use std::cell::RefCell;
use std::io;
use std::path::{Path, PathBuf};

use hyper::Method;
use rustidocs_document::people::Author;
use rustidocs_editor::comments::{
    ChangedThread, Comment, CommentAction, CommentCommand, Thread, ThreadList, ThreadState,
};
use rustidocs_runtime::time::now_ms;
use rustidocs_runtime::{fs, rng};
use serde::{Deserialize, Serialize};
use serde_json::json;
use shared::names::{DocumentId, path_segment};

use super::journal::Folder;
use super::{Api, DirectoryError};
use crate::i18n::tr;

/// The folder of the commands that wait, in that of their server.
const UNSENT: &str = "comments.unsent";

/// Most commands that wait for one document.
const UNSENT_MAX: usize = 500;

/// A command that the service has not saved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unsent {
    /// The id of its document.
    pub document: String,
    /// The command.
    pub command: CommentCommand,
    /// The reason why the service has refused it. It then stays until the person decides.
    pub refusal: Option<String>,
}

/// The way to the comments of a server, and what this computer keeps of them.
#[derive(Debug)]
pub struct CommentStore {
    /// The service.
    pub api: Api,
    folder: Folder,
    /// The oldest first.
    unsent: RefCell<Vec<Unsent>>,
}

impl Unsent {
    /// The id of the command. Later commands have greater ones.
    pub fn id(&self) -> &str {
        self.command.id.as_deref().unwrap_or_default()
    }

    /// The id of its thread.
    pub fn thread(&self) -> &str {
        self.command.action.thread().unwrap_or(self.id())
    }

    /// Shows its new comment among these threads, unless they have it already. Its time is 0.
    pub fn show_in(&self, threads: &mut Vec<Thread>) {
        let (id, Some(text)) = (self.id().to_owned(), self.command.action.text()) else { return };
        let author = Author { name: self.command.name.clone(), ..Author::default() };
        let comment = Comment { id: id.clone(), author, text: text.to_owned(), ..Comment::default() };
        match (threads.iter_mut().find(|thread| thread.id == self.thread()), &self.command.action) {
            (Some(thread), _) if thread.comments.iter().all(|it| it.id != id) => {
                thread.comments.push(comment)
            }
            (None, CommentAction::Add { anchor: Some(anchor), suggestion, .. }) => threads.push(Thread {
                id,
                anchor: anchor.clone(),
                suggestion: suggestion.clone(),
                state: ThreadState::Open,
                closed_by: None,
                comments: vec![comment],
                place: None,
                for_me: false,
            }),
            _ => {}
        }
    }
}

impl CommentStore {
    /// Reads the commands that earlier windows have left.
    pub fn new(folder: Folder, api: Api) -> CommentStore {
        let files =
            fs::read_dir(folder.root().join(UNSENT)).into_iter().flatten().flatten().map(|it| it.path());
        let whole = files.filter(|path| path.extension().is_some_and(|ending| ending == "json"));
        let mut unsent: Vec<Unsent> =
            whole.filter_map(|path| serde_json::from_slice(&fs::read(path).ok()?).ok()).collect();
        unsent.sort_by(|a, b| a.id().cmp(b.id()));
        CommentStore { api, folder, unsent: unsent.into() }
    }

    /// Returns whether any command is waiting to be sent.
    pub fn has_pending(&self) -> bool {
        self.unsent.borrow().iter().any(|it| it.refusal.is_none())
    }

    /// Returns the commands that wait for a document.
    pub fn unsent(&self, document: &DocumentId) -> Vec<Unsent> {
        self.unsent.borrow().iter().filter(|it| it.document == document.as_str()).cloned().collect()
    }

    /// Puts the command of the person with this name on the disk.
    ///
    /// # Errors
    ///
    /// A sentence, if too many commands wait or the disk refuses.
    pub fn push(&self, document: &DocumentId, name: &str, action: CommentAction) -> Result<(), String> {
        if self.unsent(document).len() >= UNSENT_MAX {
            return Err(tr("Too many comments wait for a connection.").to_owned());
        }
        let id = Some(format!("{:012x}{:016x}", now_ms(), rng::random_u64()));
        let command = CommentCommand { id, name: Some(name.to_owned()), action };
        let unsent = Unsent { document: document.to_string(), command, refusal: None };
        replace(&self.path(unsent.id()), &json!(unsent).to_string(), true)
            .map_err(|error| tr!("The comment cannot be kept on this computer: {error}.", error))?;
        self.unsent.borrow_mut().push(unsent);
        Ok(())
    }

    /// Sends the oldest command that was not refused. Returns it with its outcome. `None` if there is none,
    /// or the service is away.
    pub async fn send_next(&self) -> Option<(Unsent, Result<Option<Thread>, String>)> {
        let next = self.unsent.borrow().iter().find(|it| it.refusal.is_none())?.clone();
        let outcome = match self.api.call(Method::POST, &address(&next.document), json!(next.command)).await {
            Ok(ChangedThread { thread }) => {
                self.discard(next.id());
                Ok(thread)
            }
            Err(DirectoryError::Unreachable | DirectoryError::Unavailable(_)) => return None,
            Err(refusal) => {
                self.set_refusal(next.id(), Some(refusal.to_string()));
                Err(refusal.to_string())
            }
        };
        Some((next, outcome))
    }

    /// Marks a command as refused, or lets it be sent again.
    pub fn set_refusal(&self, id: &str, refusal: Option<String>) {
        if let Some(unsent) = self.unsent.borrow_mut().iter_mut().find(|it| it.id() == id) {
            unsent.refusal = refusal;
            // After a failure, the next window asks the service again.
            let _ = replace(&self.path(id), &json!(unsent).to_string(), true);
        }
    }

    /// Forgets a command.
    pub fn discard(&self, id: &str) {
        self.unsent.borrow_mut().retain(|it| it.id() != id);
        // Another window may have removed it.
        let _ = fs::remove_file(self.path(id));
    }

    /// Asks for the threads of a document, unless they are at the `known` revision, and keeps them.
    ///
    /// # Errors
    ///
    /// As [`Api::call`].
    pub async fn read(
        &self,
        document: &DocumentId,
        name: &str,
        known: &str,
    ) -> Result<ThreadList, DirectoryError> {
        let (name, known) = (path_segment(name), path_segment(known));
        let path = format!("{}?places=false&name={name}&known={known}", address(document.as_str()));
        let (list, file): (ThreadList, _) = (self.api.get(&path).await?, self.folder.threads_path(document));
        // Without the file, a start without a connection shows fewer comments.
        let _ = match &list.threads {
            Some(threads) if threads.is_empty() => fs::remove_file(file),
            Some(threads) => replace(&file, &serde_json::to_string(threads).unwrap_or_default(), false),
            None => Ok(()),
        };
        Ok(list)
    }

    /// Returns the threads of a document as they were read last.
    pub fn kept(&self, document: &DocumentId) -> Vec<Thread> {
        serde_json::from_slice(&fs::read(self.folder.threads_path(document)).unwrap_or_default())
            .unwrap_or_default()
    }

    fn path(&self, id: &str) -> PathBuf {
        self.folder.root().join(UNSENT).join(format!("{id}.json"))
    }
}

fn address(document: &str) -> String {
    format!("/documents/{}/comments", path_segment(document))
}

/// Replaces a file in one step. Only its owner can read it.
fn replace(path: &Path, json: &str, is_durable: bool) -> io::Result<()> {
    let (folder, beside) =
        (path.parent().unwrap_or(path), path.with_extension(rng::random_u64().to_string()));
    fs::create_private_dir(folder)?;
    if is_durable {
        fs::create_private(&beside, json.as_bytes())?;
    } else {
        fs::write(&beside, json).and_then(|()| fs::make_private(&beside))?;
    }
    fs::rename(&beside, path)?;
    if is_durable { fs::sync_dir(folder) } else { Ok(()) }
}
