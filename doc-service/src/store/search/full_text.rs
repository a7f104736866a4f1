//! A workspace's full-text index, built from the readable snapshots on first search.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;

use futures_util::future::try_join_all;
use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::DocumentSummary;
use rustidocs_document::catalog::search::normalize;
use rustidocs_markdown::{is_markdown, plain_text};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::task;
use rustidocs_search::{WordIndex, words};
use rustidocs_sheet::exchange::csv::unescape_formula;
use shared::limits::SEARCH_TEXT_BYTES_MAX;
use shared::names::DocumentId;

use super::metadata_cache::CachedDocument;
use crate::store::catalog::CatalogError;

/// Number of documents read concurrently.
const AT_ONCE: usize = 32;

/// Indexing batch size, in bytes.
const BATCH_BYTES: usize = 32 * 1024 * 1024;

/// The number of characters to show before the match in a search snippet, and the total length of the
/// snippet.
const EXCERPT_CHARS: (usize, usize) = (40, 140);

#[derive(Default)]
pub(super) struct WorkspaceIndex {
    index: Option<Arc<WordIndex>>,
    /// The timestamp of each indexed document, keyed by its number in the index.
    indexed: HashMap<u64, u64>,
}

impl WorkspaceIndex {
    /// Updates the index. Returns the numbers of the documents that match all query words.
    pub(super) async fn find(
        &mut self,
        client: &Client,
        known: &[Arc<CachedDocument>],
        query: String,
    ) -> Result<HashSet<u64>, CatalogError> {
        let index =
            self.index.take().map_or_else(|| WordIndex::new().map(Arc::new), Ok).map_err(search_error)?;
        self.index = Some(index.clone());
        let is_stale = |it: &&Arc<CachedDocument>| {
            !it.meta.damaged && self.indexed.get(&it.number) != Some(&it.meta.modified)
        };
        let stale: Vec<_> = known.iter().filter(is_stale).collect();
        let numbers: HashSet<u64> = known.iter().map(|it| it.number).collect();
        let gone = self.indexed.extract_if(|number, _| !numbers.contains(number));
        let mut texts: Vec<_> = gone.map(|(number, _)| (number, String::new())).collect();
        let mut chunks = stale.chunks(AT_ONCE).peekable();
        while chunks.peek().is_some() || !texts.is_empty() {
            let (mut bytes, mut times) = (0, Vec::new());
            while let Some(chunk) = chunks.next_if(|_| bytes < BATCH_BYTES) {
                for (it, text) in
                    chunk.iter().zip(try_join_all(chunk.iter().map(|it| text(client, &it.meta.id))).await?)
                {
                    bytes += text.len();
                    texts.push((it.number, format!("{}\n{text}", it.meta.title)));
                    times.push((it.number, it.meta.modified));
                }
            }
            let (index, texts) = (index.clone(), std::mem::take(&mut texts));
            let update = move || {
                index.update(&texts.into_iter().map(|(it, text)| (it, normalize(&text))).collect::<Vec<_>>())
            };
            task::spawn_blocking(update).await.map_err(search_error)?.map_err(search_error)?;
            self.indexed.extend(times);
        }
        task::spawn_blocking(move || index.find(&query)).await.map_err(search_error)?.map_err(search_error)
    }
}

impl fmt::Debug for WorkspaceIndex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Words").field("documents", &self.indexed.len()).finish()
    }
}

pub(super) fn search_error(why: impl fmt::Display) -> CatalogError {
    CatalogError::Search(format!("search failed: {why}"))
}

/// Adds a snippet to a search result, showing one of the search terms in context.
pub(super) async fn add_excerpt(
    client: &Client,
    listed: &mut DocumentSummary,
    query: &str,
) -> Result<(), CatalogError> {
    let (text, query) = (text(client, &listed.meta.id).await?, query.to_owned());
    let readable: fn(&str) -> String = match listed.meta.kind {
        DocumentKind::Sheet => csv_to_text,
        DocumentKind::Text if is_markdown(&listed.meta.title) => plain_text,
        DocumentKind::Text => str::to_owned,
    };
    listed.excerpt =
        task::spawn_blocking(move || excerpt(&readable(&text), &query)).await.map_err(search_error)?;
    Ok(())
}

/// Unquotes CSV, and separates its cells with tabs.
fn csv_to_text(csv: &str) -> String {
    let (mut text, mut cell, mut is_quoted) = (String::new(), String::new(), false);
    // If there are multiple sheets, each one starts with `# Name`.
    let csv = csv.strip_prefix("# ").map_or_else(|| csv.to_owned(), |rest| rest.replace("\n\n# ", "\n"));
    let mut chars = csv.chars().peekable();
    while let Some(next) = chars.next() {
        match next {
            '"' if is_quoted && chars.next_if_eq(&'"').is_some() => cell.push('"'),
            '"' => is_quoted = !is_quoted,
            ',' | '\n' if !is_quoted => {
                text.extend([unescape_formula(&cell), if next == ',' { "\t" } else { "\n" }]);
                cell.clear();
            }
            _ => cell.push(next),
        }
    }
    text + unescape_formula(&cell)
}

async fn text(client: &Client, id: &DocumentId) -> Result<String, ClientError> {
    match client
        .call(Command::new("GETRANGE").key(id.snapshot_key()).int(0).int(SEARCH_TEXT_BYTES_MAX as i64 - 1))
        .await
    {
        // Another client stored a value of a different type under this key.
        Err(ClientError::Server(error)) if error.code() == "WRONGTYPE" => Ok(String::new()),
        read => Ok(String::from_utf8_lossy(read?.as_bytes().unwrap_or_default()).into_owned()),
    }
}

/// Returns the context around the longest query word found in the text.
fn excerpt(text: &str, query: &str) -> Option<String> {
    let mut wanted: Vec<&str> = words(query).collect();
    wanted.sort_by_key(|word| std::cmp::Reverse(word.len()));
    let found_in = |word: &str| {
        text.lines().find_map(|line| {
            let folded = normalize(line);
            let found = words(folded.contains(word).then_some(&folded)?).find(|it| it.starts_with(word))?;
            Some((line, found.as_ptr().addr() - folded.as_ptr().addr()))
        })
    };
    let (line, folded_at) = wanted.into_iter().find_map(found_in)?;
    let mut ends = line.chars().scan(0, |end, letter| {
        *end += if letter.is_ascii() { 1 } else { normalize(letter.encode_utf8(&mut [0; 4])).len() };
        Some(*end)
    });
    let start = ends.position(|end| end > folded_at)?.saturating_sub(EXCERPT_CHARS.0);
    let mut letters = line.chars().skip(start);
    let cut: String = letters.by_ref().take(EXCERPT_CHARS.1).collect();
    let cells: Vec<_> = cut.split('\t').map(str::trim).filter(|cell| !cell.is_empty()).collect();
    let dots = |is_cut| if is_cut { "…" } else { "" };
    Some(format!("{}{}{}", dots(start > 0), cells.join(" · "), dots(letters.next().is_some())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excerpt_shows_the_line_containing_the_match() {
        let text = format!("Decafe\n{} Le Café {}", "é".repeat(50), "x".repeat(200));
        let wanted = format!("…{} Le Café {}…", "é".repeat(36), "x".repeat(95));
        assert_eq!((excerpt(&text, "LE CAFE"), excerpt(&text, "TEA")), (Some(wanted), None));
    }
}
