//! An in-memory full-text index (`docs/decisions/search-in-memory.md`). It does not store the original text,
//! and it identifies documents by number. The caller is responsible for case and accent folding.
//!
//! # Examples
//!
//! A search returns the documents that contain all query words, in any order. Words match by prefix.
//!
//! ```
//! let index = rustidocs_search::WordIndex::new()?;
//! index.update(&[(1, "tea and cake".into()), (2, "coffee and cake".into())])?;
//! assert_eq!(Vec::from_iter(index.find("cak, tea")?), [1]);
//! # Ok::<(), rustidocs_search::Error>(())
//! ```

use std::collections::HashSet;
use std::ops::Bound;

pub use tantivy::TantivyError as Error;
use tantivy::collector::DocSetCollector;
use tantivy::indexer::IndexWriterOptions;
use tantivy::query::{BooleanQuery, Query, RangeQuery};
use tantivy::schema::{FAST, Field, INDEXED, STRING, Schema};
use tantivy::{Index, IndexReader, IndexWriter, ReloadPolicy, TantivyDocument, Term};

const NUMBER: &str = "number";

/// Words are truncated to this length, in bytes.
const WORD_BYTES_MAX: usize = 48;

/// A full-text index of multiple documents. Its methods block and can be slow.
pub struct WordIndex {
    index: Index,
    reader: IndexReader,
    number: Field,
    word: Field,
}

impl WordIndex {
    /// Creates an empty index.
    ///
    /// # Errors
    ///
    /// Returns any error from the underlying search library.
    pub fn new() -> Result<WordIndex, Error> {
        let mut schema = Schema::builder();
        let (number, word) =
            (schema.add_u64_field(NUMBER, INDEXED | FAST), schema.add_text_field("word", STRING));
        let index = Index::builder().schema(schema.build()).create_in_ram()?;
        let reader = index.reader_builder().reload_policy(ReloadPolicy::Manual).try_into()?;
        Ok(WordIndex { index, reader, number, word })
    }

    /// Replaces the text of the given documents. An empty string removes a document.
    ///
    /// # Errors
    ///
    /// Fails if a thread cannot be spawned or another update is running.
    pub fn update(&self, texts: &[(u64, String)]) -> Result<(), Error> {
        // A writer owns threads and a large buffer, so it is not cached.
        let options = IndexWriterOptions::builder().num_worker_threads(1).num_merge_threads(1).build();
        let mut writer: IndexWriter = self.index.writer_with_options(options)?;
        for (number, text) in texts {
            writer.delete_term(Term::from_field_u64(self.number, *number));
            let mut document = TantivyDocument::new();
            document.add_u64(self.number, *number);
            words(text)
                .collect::<HashSet<_>>()
                .into_iter()
                .for_each(|word| document.add_text(self.word, word));
            if !text.is_empty() {
                writer.add_document(document)?;
            }
        }
        writer.commit()?;
        writer.wait_merging_threads()?;
        self.reader.reload()
    }

    /// Returns the documents that have a prefix match for every query word.
    ///
    /// # Errors
    ///
    /// Returns any error from the underlying search library.
    pub fn find(&self, query: &str) -> Result<HashSet<u64>, Error> {
        let starting = |word: &str| -> Box<dyn Query> {
            let bound = |text: &str| Bound::Included(Term::from_field_text(self.word, text));
            Box::new(RangeQuery::new(bound(word), bound(&format!("{word}{}", char::MAX))))
        };
        let searcher = self.reader.searcher();
        let found = searcher
            .search(&BooleanQuery::intersection(words(query).map(starting).collect()), &DocSetCollector)?;
        let numbers = searcher.segment_readers().iter().map(|segment| segment.fast_fields().u64(NUMBER));
        let numbers = numbers.collect::<Result<Vec<_>, _>>()?;
        Ok(found
            .into_iter()
            .filter_map(|at| numbers.get(at.segment_ord as usize)?.first(at.doc_id))
            .collect())
    }
}

/// Splits text into words. Text in writing systems that do not use spaces is split into overlapping bigrams.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_unspaced =
        |letter: char| matches!(letter, '\u{e00}'..='\u{109f}' | '\u{2e80}'..='\u{d7ff}' | '\u{20000}'..);
    text.split(|letter: char| !letter.is_alphanumeric()).flat_map(move |run| {
        let mut was_unspaced = true;
        run.char_indices().filter_map(move |(at, letter)| {
            let begins = std::mem::replace(&mut was_unspaced, is_unspaced(letter)) || is_unspaced(letter);
            let rest = begins.then(|| &run[at..])?;
            let alike = rest.chars().take_while(|next| is_unspaced(*next) == is_unspaced(letter));
            let len = alike
                .take(if is_unspaced(letter) { 2 } else { WORD_BYTES_MAX })
                .map(char::len_utf8)
                .sum::<usize>();
            Some(&rest[..rest.floor_char_boundary(len.min(WORD_BYTES_MAX))])
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_index_reflects_updated_text() {
        let index = WordIndex::new().unwrap();
        index
            .update(&[(1, "old words".into()), (2, "明日東京でPDF".into()), (3, "京都と東北".into())])
            .unwrap();
        index.update(&[(1, "new words".into())]).unwrap();
        for (query, wanted) in
            [("old", None), ("words new", Some(1)), ("東京 PDF", Some(2)), ("都", Some(3)), ("", None)]
        {
            assert_eq!(index.find(query).unwrap(), wanted.into_iter().collect(), "{query}");
        }
    }
}
