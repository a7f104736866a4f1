//! The list of documents and the last open document of one server, kept for the next start. With them the
//! window starts where the person left it, also without a connection.

use std::path::Path;

use rustidocs_runtime::{fs, rng};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::directory::Meta;
use super::journal::Folder;
use super::{Entry, Server};

const LIST: &str = "list.json";
const LAST: &str = "last.json";

/// The document that was open last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Last {
    /// Its id.
    pub document: String,
    /// The caret or the selected cells, in the form that the others get. So it follows their edits.
    pub place: Option<Value>,
}

/// The kept files of one server. They are a comfort: a failure is only logged.
#[derive(Debug)]
pub struct Memory {
    folder: Folder,
    /// The list as it is on disk. It is read every few seconds, and seldom changes.
    list: Vec<Entry>,
}

impl Memory {
    /// Reads what is kept. `state` is the folder for the state of all programs.
    pub fn read(state: &Path, server: &Server) -> Memory {
        let mut memory = Memory { folder: Folder::new(state, &server.to_string()), list: Vec::new() };
        let metas: Vec<Meta> = memory.recall(LIST).unwrap_or_default();
        memory.list = metas.into_iter().filter_map(Meta::entry).collect();
        memory
    }

    /// The documents as the server last listed them.
    pub fn list(&self) -> &[Entry] {
        &self.list
    }

    /// Returns true if the document can be opened without a connection.
    pub fn is_available_offline(&self, entry: &Entry) -> bool {
        self.folder.has_copy(&entry.id, entry.kind)
    }

    /// Keeps a new list.
    pub fn keep_list(&mut self, list: &[Entry]) {
        if self.list != list {
            self.list = list.to_vec();
            self.keep(LIST, &list.iter().cloned().map(Meta::of).collect::<Vec<_>>());
        }
    }

    /// The document that was open last.
    pub fn last(&self) -> Option<Last> {
        self.recall(LAST)
    }

    /// Keeps the open document.
    pub fn keep_last(&self, last: &Last) {
        self.keep(LAST, last);
    }

    /// Removes the list and the last document, because the person has no right to the list.
    pub fn forget_list(&mut self) {
        self.list.clear();
        for name in [LIST, LAST] {
            // It is missing if nothing was kept.
            let _ = fs::remove_file(self.folder.root().join(name));
        }
    }

    /// Removes the copies of documents too, because the person has signed out. Unsaved edits stay.
    pub fn forget_all(&mut self) {
        self.forget_list();
        self.folder.forget_copies();
    }

    fn recall<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        serde_json::from_slice(&fs::read(self.folder.root().join(name)).ok()?).ok()
    }

    /// Replaces a file at once, because another window may read it.
    fn keep(&self, name: &str, value: &impl Serialize) {
        let root = self.folder.root();
        let beside = root.join(format!("{name}.{:016x}", rng::random_u64()));
        let write = || {
            fs::create_private_dir(root)?;
            fs::write(&beside, serde_json::to_vec(value)?)?;
            fs::make_private(&beside)?;
            fs::rename(&beside, root.join(name))
        };
        if let Err(error) = write() {
            tracing::warn!(%error, name, "a file is not kept for the next start");
            let _ = fs::remove_file(&beside);
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use rustidocs_document::Kind;

    use super::super::directory::Facts;
    use super::super::pending::Pending;
    use super::super::testing::TempFolder;
    use super::*;

    #[test]
    fn each_server_has_its_own_list_and_signing_out_leaves_only_unsaved_edits() {
        let state = TempFolder::new();
        let read = |server: &str| Memory::read(state.path(), &server.parse().unwrap());
        let facts = Facts { modified: 7, folder: "Trips".into(), ..Facts::default() };
        let list = [Entry { id: "a/b".parse().unwrap(), kind: Kind::Sheet, title: "Costs".into(), facts }];
        let last = Last { document: "a/b".into(), place: Some(3.into()) };
        let (mut memory, id) = (read("ws://one"), &list[0].id);
        memory.keep_list(&list);
        memory.keep_last(&last);
        memory.folder.write_copy(id, Kind::Sheet, b"cells").unwrap();
        let mut pending = Pending::default();
        let (mut journal, _) = memory.folder.open(id, "sheet", &mut pending).unwrap();
        journal.append(pending.push(Bytes::from_static(b"edit"))).unwrap();
        journal.close().unwrap();
        assert_eq!((read("ws://one").list(), read("ws://one").last()), (&list[..], Some(last)));
        assert!(read("ws://two").list().is_empty());

        memory.forget_all();
        let memory = read("ws://one");
        assert!(memory.list().is_empty() && memory.last().is_none());
        assert_eq!((memory.folder.copy(id, Kind::Sheet), memory.folder.documents_left().len()), (None, 1));
    }
}
