//! An index of documents by tag and by word, on disk or in memory (`docs/decisions/search-index.md`). It does
//! not store the original text. The caller is responsible for case and accent folding.
//!
//! # Layout
//!
//! - `files`: verifies and cleans up the directory. `query`: filters and ranks. `words`: splits text.
//!
//! # Examples
//!
//! A search returns the documents that contain all query words, in any order. Words match by prefix.
//!
//! ```
//! use rustidocs_search::{Entry, SearchIndex};
//!
//! let mut index = SearchIndex::open(None, 1_000)?;
//! index.set("menu", Some(Entry { text: "tea and cake".into(), ..Entry::default() }))?;
//! index.commit()?;
//! assert_eq!(index.find(&[], "cak, tea", 10)?, ["menu"]);
//! # Ok::<(), rustidocs_search::Error>(())
//! ```

mod files;
mod query;
mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::OnceLock;

use files::IndexDirectory;
pub use query::Recency;
pub use tantivy::TantivyError as Error;
use tantivy::columnar::Column;
use tantivy::indexer::{IndexWriterOptions, LogMergePolicy};
use tantivy::schema::{FAST, Field, IndexRecordOption, STORED, Schema, TextFieldIndexing, TextOptions};
use tantivy::store::StoreReader;
use tantivy::{Index, IndexWriter, Result, SegmentReader, TantivyDocument, Term};
pub use words::words;

/// The text fields, in schema order. The fields of [`Attributes`] follow them.
const ID: Field = Field::from_field_id(0);
const TAG: Field = Field::from_field_id(1);
const TITLE: Field = Field::from_field_id(2);
const TEXT: Field = Field::from_field_id(3);
const ATTRIBUTES: [&str; 5] = ["time", "created", "version", "payer", "bytes"];

/// The number and text size of uncommitted entries at which the index [is full](SearchIndex::is_full).
const PENDING_ENTRIES_MAX: usize = 4_096;
const PENDING_BYTES_MAX: usize = 48 * 1024 * 1024;

/// The numbers that are stored with a document.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Attributes {
    /// The modification time. Among equally relevant documents, the latest comes first.
    pub time: u64,
    /// The creation time. If it changes, the previous document with this id counts as deleted.
    pub created: u64,
    /// Identifies the indexed version.
    pub version: u64,
    /// Identifies the user whose budget the document counts toward.
    pub payer: u64,
    /// The document's size.
    pub bytes: u64,
}

/// A document to index.
#[derive(Debug, Default)]
pub struct Entry {
    /// The numbers to store.
    pub attributes: Attributes,
    /// Exact values to filter by.
    pub tags: Vec<String>,
    /// The title. Any part of a word matches.
    pub title: String,
    /// The content. The start of a word matches.
    pub text: String,
}

/// An index. Its methods block and can be slow. After an error, drop it and open it again.
pub struct SearchIndex {
    /// A line of the caller's own data, which is stored with each commit. Empty in a new index.
    pub checkpoint: String,
    stored_checkpoint: String,
    index: Index,
    /// `None` if the index is only in memory.
    directory: Option<IndexDirectory>,
    segments: Vec<Segment>,
    merged_entries_max: usize,
    /// Uncommitted entries. Filters include them, so listing documents does not wait for the disk.
    pending: BTreeMap<String, Entry>,
    pending_bytes: usize,
    /// The ids whose committed entries are outdated.
    replaced: Vec<Term>,
    /// The segments whose files still hold some version of a deleted document.
    to_erase: BTreeSet<String>,
}

struct Segment {
    reader: SegmentReader,
    ids: StoreReader,
    /// One column for each of [`ATTRIBUTES`].
    columns: Vec<Column<u64>>,
    /// The time and number of each entry, oldest first. Built when a list first needs it.
    by_time: OnceLock<Vec<(u64, u32)>>,
    /// The entries that were replaced or removed since the last commit.
    hidden: BTreeSet<u32>,
}

impl SearchIndex {
    /// Opens the index in a directory, or creates one in memory. A damaged index is replaced with an empty
    /// one. Segments with more than `merged_entries_max` entries do not grow further, which limits the cost
    /// of [erasing](Self::erase) a document.
    ///
    /// # Errors
    ///
    /// Fails if the directory is not writable or is in use.
    pub fn open(path: Option<&Path>, merged_entries_max: usize) -> Result<SearchIndex> {
        let directory = path.map(IndexDirectory::lock).transpose()?;
        let index = files::open(directory.as_ref())?;
        index.tokenizers().register("words", words::WordTokenizer);
        let payload = index.load_metas()?.payload.unwrap_or_default();
        let mut lines = payload.lines().map(str::to_owned);
        let checkpoint = lines.next().unwrap_or_default();
        Ok(SearchIndex {
            stored_checkpoint: checkpoint.clone(),
            checkpoint,
            to_erase: lines.collect(),
            segments: read_segments(&index)?,
            index,
            directory,
            merged_entries_max,
            pending: BTreeMap::new(),
            pending_bytes: 0,
            replaced: Vec::new(),
        })
    }

    /// Removes all documents and their files.
    ///
    /// # Errors
    ///
    /// Fails if the directory is not writable.
    pub fn clear(mut self) -> Result<SearchIndex> {
        self.directory.iter().try_for_each(|directory| std::fs::remove_dir_all(&directory.path))?;
        let path = self.directory.take().map(|directory| directory.path);
        SearchIndex::open(path.as_deref(), self.merged_entries_max)
    }

    /// Adds, replaces or removes a document. Its words become searchable with the next commit.
    ///
    /// # Errors
    ///
    /// Fails if the index cannot be read.
    pub fn set(&mut self, id: &str, entry: Option<Entry>) -> Result<()> {
        let term = Term::from_field_text(ID, id);
        for segment in &mut self.segments {
            for number in segment.postings(&term)? {
                if entry.as_ref().map(|it| it.attributes.created) != Some(segment.attributes(number).created)
                {
                    self.to_erase.insert(segment.reader.segment_id().uuid_string());
                }
                if segment.is_live(number) {
                    segment.hidden.insert(number);
                    self.replaced.push(term.clone());
                }
            }
        }
        self.pending_bytes += entry.as_ref().map_or(0, |it| it.text.len());
        self.pending.remove(id);
        self.pending.extend(entry.map(|entry| (id.to_owned(), entry)));
        Ok(())
    }

    /// Returns false if the index is only in memory.
    pub fn is_on_disk(&self) -> bool {
        self.directory.is_some()
    }

    /// Returns true if the caller must commit before adding more entries.
    pub fn is_full(&self) -> bool {
        self.pending.len() >= PENDING_ENTRIES_MAX || self.pending_bytes >= PENDING_BYTES_MAX
    }

    /// Stores all changes and the checkpoint atomically.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written or a thread cannot be spawned.
    pub fn commit(&mut self) -> Result<()> {
        if self.pending.is_empty() && self.replaced.is_empty() && self.checkpoint == self.stored_checkpoint {
            return Ok(());
        }
        self.stored_checkpoint.clone_from(&self.checkpoint);
        let (mut writer, mut policy) = (self.writer()?, LogMergePolicy::default());
        policy.set_max_docs_before_merge(self.merged_entries_max);
        policy.set_min_layer_size(64);
        writer.set_merge_policy(Box::new(policy));
        self.replaced.drain(..).for_each(|term| _ = writer.delete_term(term));
        for (id, Entry { attributes, tags, title, text }) in std::mem::take(&mut self.pending) {
            let Attributes { time, created, version, payer, bytes } = attributes;
            let mut document = TantivyDocument::new();
            document.add_text(ID, id);
            tags.iter().for_each(|tag| document.add_text(TAG, tag));
            words::suffixes(&title).for_each(|suffix| document.add_text(TITLE, suffix));
            [title, text].iter().for_each(|text| document.add_text(TEXT, text));
            for (field, number) in (TEXT.field_id() + 1..).zip([time, created, version, payer, bytes]) {
                document.add_u64(Field::from_field_id(field), number);
            }
            writer.add_document(document)?;
        }
        self.pending_bytes = 0;
        let mut commit = writer.prepare_commit()?;
        commit.set_payload(&self.to_erase.iter().fold(self.checkpoint.clone(), |all, id| all + "\n" + id));
        commit.commit()?;
        self.reload(writer)
    }

    /// Commits, and rewrites one segment that still holds a deleted document. Returns false if there is none.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Self::commit`].
    pub fn erase(&mut self) -> Result<bool> {
        self.commit()?;
        let mut ids = self.segments.iter().map(|it| it.reader.segment_id());
        let Some(id) = ids.find(|id| self.to_erase.contains(&id.uuid_string())) else {
            self.to_erase.clear();
            return Ok(false);
        };
        let mut writer = self.writer()?;
        writer.set_merge_policy(Box::new(tantivy::indexer::NoMergePolicy));
        writer.merge(&[id]).wait()?;
        self.reload(writer).map(|()| true)
    }

    /// A writer owns threads and a large buffer, so it is not cached.
    fn writer(&self) -> Result<IndexWriter> {
        let options = IndexWriterOptions::builder().num_merge_threads(1);
        let memory = (2 * self.pending_bytes).clamp(16 << 20, 2 * PENDING_BYTES_MAX);
        self.index.writer_with_options(options.memory_budget_per_thread(memory).build())
    }

    fn reload(&mut self, writer: IndexWriter) -> Result<()> {
        writer.wait_merging_threads()?;
        self.segments = read_segments(&self.index)?;
        self.directory.iter().try_for_each(|directory| directory.clean_up(&self.index))
    }
}

fn schema() -> Schema {
    let exact = TextFieldIndexing::default().set_tokenizer("raw").set_fieldnorms(false);
    let words = TextFieldIndexing::default().set_tokenizer("words");
    let [exact, words] = [exact, words.set_index_option(IndexRecordOption::WithFreqs)]
        .map(|indexing| TextOptions::default().set_indexing_options(indexing));
    let mut schema = Schema::builder();
    schema.add_text_field("id", exact.clone() | STORED);
    // Changing the number makes services rebuild indexes that lack a new kind of tag or have other words.
    schema.add_text_field("tag3", exact.clone());
    schema.add_text_field("title", exact);
    schema.add_text_field("text", words);
    ATTRIBUTES.iter().for_each(|name| _ = schema.add_u64_field(name, FAST));
    schema.build()
}

fn read_segments(index: &Index) -> Result<Vec<Segment>> {
    let read = |segment| {
        let reader = SegmentReader::open(segment)?;
        let columns = ATTRIBUTES.iter().map(|name| reader.fast_fields().u64(name)).collect::<Result<_>>()?;
        Ok(Segment {
            ids: reader.get_store_reader(1)?,
            reader,
            columns,
            by_time: OnceLock::new(),
            hidden: BTreeSet::new(),
        })
    };
    index.searchable_segments()?.iter().map(read).collect()
}

#[cfg(test)]
mod tests;
