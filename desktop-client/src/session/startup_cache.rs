//! Caches one server's document list, last open document and personal filters, so the app can resume where
//! the user left off, even offline.

use std::path::Path;

use rustidocs_editor::SavedFilter;
use rustidocs_runtime::fs;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use shared::names::DocumentId;

use super::directory::Meta;
use super::journal::{StateDir, replace_file};
use super::{DocumentEntry, ServerAddress};

const LIST: &str = "list.json";
const LAST: &str = "last.json";
const FILTERS: &str = "filters.json";

/// Maximum number of spreadsheets whose personal filters are stored.
const FILTERED_DOCUMENTS_MAX: usize = 50;

/// The last opened document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastDocument {
    /// The document id.
    pub document: String,
    /// The caret or cell selection. It is stored in the format sent to peers, so it stays valid across remote
    /// edits.
    pub place: Option<Value>,
}

/// The cache files for one server. Caching is best-effort, so errors are logged and otherwise ignored.
#[derive(Debug)]
pub struct StartupCache {
    folder: StateDir,
    /// The list as stored on disk. It is fetched every few seconds but rarely changes.
    list: Vec<DocumentEntry>,
}

impl StartupCache {
    /// Loads the cache. `state` is the state directory shared by all applications.
    pub fn read(state: &Path, server: &ServerAddress) -> StartupCache {
        let mut memory = StartupCache { folder: StateDir::new(state, &server.to_string()), list: Vec::new() };
        let metas: Vec<Meta> = memory.load(LIST).unwrap_or_default();
        memory.list = metas.into_iter().filter_map(Meta::into_entry).collect();
        memory
    }

    /// Returns the document list most recently received from the server.
    pub fn list(&self) -> &[DocumentEntry] {
        &self.list
    }

    /// Returns true if the document can be opened without a connection.
    pub fn is_available_offline(&self, entry: &DocumentEntry) -> bool {
        self.folder.has_local_copy(&entry.id, entry.kind)
    }

    /// Stores a new list.
    pub fn save_list(&mut self, list: &[DocumentEntry]) {
        if self.list != list {
            self.list = list.to_vec();
            self.store(LIST, &list.iter().cloned().map(Meta::from_entry).collect::<Vec<_>>());
        }
    }

    /// The last opened document.
    pub fn last_document(&self) -> Option<LastDocument> {
        self.load(LAST)
    }

    /// Records which document is open.
    pub fn save_last_document(&self, last: &LastDocument) {
        self.store(LAST, last);
    }

    /// Returns the user's personal filters in a spreadsheet.
    pub fn filters(&self, document: &DocumentId) -> Vec<SavedFilter> {
        let all: Vec<(String, Vec<SavedFilter>)> = self.load(FILTERS).unwrap_or_default();
        all.into_iter().find(|(id, _)| *id == document.to_string()).unwrap_or_default().1
    }

    /// Stores the result of [`Self::filters`].
    pub fn save_filters(&self, document: &DocumentId, filters: &[SavedFilter]) {
        let mut all: Vec<(String, Vec<SavedFilter>)> = self.load(FILTERS).unwrap_or_default();
        all.retain(|(id, filters)| *id != document.to_string() && !filters.is_empty());
        all.insert(0, (document.to_string(), filters.to_vec()));
        all.truncate(FILTERED_DOCUMENTS_MAX);
        self.store(FILTERS, &all);
    }

    /// Clears the list and last document when the user has no access to the list.
    pub fn clear_list(&mut self) {
        self.list.clear();
        for name in [LIST, LAST] {
            // The file is missing if nothing was cached.
            let _ = fs::remove_file(self.folder.root().join(name));
        }
    }

    /// Clears the cache and removes local document copies on sign-out. Unsaved edits are kept.
    pub fn clear_all(&mut self) {
        self.clear_list();
        let _ = fs::remove_file(self.folder.root().join(FILTERS));
        self.folder.remove_local_copies();
    }

    fn load<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        serde_json::from_slice(&fs::read(self.folder.root().join(name)).ok()?).ok()
    }

    /// Replaces a file atomically, because another window may be reading it.
    fn store(&self, name: &str, value: &impl Serialize) {
        let write = || replace_file(&self.folder.root().join(name), serde_json::to_vec(value)?, false);
        if let Err(error) = write() {
            tracing::warn!(%error, name, "failed to save app state to disk");
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use rustidocs_document::DocumentKind;

    use super::super::directory::DocumentDetails;
    use super::super::pending::PendingEdits;
    use super::super::testing::TempDir;
    use super::*;

    #[test]
    fn signing_out_clears_cache_but_keeps_unsaved_edits() {
        let state = TempDir::new();
        let read = |server: &str| StartupCache::read(state.path(), &server.parse().unwrap());
        let facts = DocumentDetails { modified: 7, folder: "Trips".into(), ..DocumentDetails::default() };
        let list = [DocumentEntry {
            id: "a/b".parse().unwrap(),
            kind: DocumentKind::Sheet,
            title: "Costs".into(),
            facts,
        }];
        let last = LastDocument { document: "a/b".into(), place: Some(3.into()) };
        let (mut memory, id) = (read("ws://one"), &list[0].id);
        memory.save_list(&list);
        memory.save_last_document(&last);
        // Earlier versions stored a filter as a command.
        let stored = r#"[{"sheet":"s0","do":"table","what":"restore","header":"r0","cols":["c0","c1"],"conditions":[]}]"#;
        let filters: Vec<SavedFilter> = serde_json::from_str(stored).unwrap();
        memory.save_filters(id, &filters);
        memory.save_filters(&"other".parse().unwrap(), &[]);
        assert_eq!(read("ws://one").filters(id), filters);
        memory.folder.write_local_copy(id, DocumentKind::Sheet, b"cells").unwrap();
        let mut pending = PendingEdits::default();
        let (mut journal, _) = memory.folder.open(id, "sheet", &mut pending).unwrap();
        journal.append(pending.push(Bytes::from_static(b"edit"))).unwrap();
        journal.close().unwrap();
        assert_eq!((read("ws://one").list(), read("ws://one").last_document()), (&list[..], Some(last)));
        assert!(read("ws://two").list().is_empty());

        memory.clear_all();
        let memory = read("ws://one");
        assert!(
            memory.list().is_empty() && memory.last_document().is_none() && memory.filters(id).is_empty()
        );
        assert_eq!(
            (
                memory.folder.read_local_copy(id, DocumentKind::Sheet),
                memory.folder.documents_with_orphaned_edits().len()
            ),
            (None, 1)
        );
    }
}
