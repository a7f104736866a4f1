//! Reads the searchable text of a document, and builds excerpts from it.

use std::fmt;

use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::DocumentSummary;
use rustidocs_document::catalog::search::fold;
use rustidocs_markdown::{find_parse_start, front_matter_len, is_markdown, plain_text};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::task;
use rustidocs_search::words;
use rustidocs_sheet::exchange::csv::unescape_formula;
use shared::limits::SEARCH_TEXT_BYTES_MAX;
use shared::names::DocumentId;

use crate::store::catalog::{CatalogError, Meta};

/// The number of characters to show before the match in a search snippet, and the total length of the
/// snippet.
const EXCERPT_CHARS: (usize, usize) = (40, 140);

/// Maximum number of bytes that are parsed at a time, to limit memory. Many documents are indexed at once.
const PARSED_BYTES_MAX: usize = 256 * 1024;

/// Logs the cause of a failure, which may contain paths, and returns an error for the user.
pub(super) fn search_error(why: impl fmt::Display) -> CatalogError {
    tracing::error!(%why, "the search index failed");
    let advice = "ask an administrator to check the server's free disk space and its log";
    CatalogError::Search(format!("the search index is unavailable: {advice}"))
}

/// Adds a snippet to a search result, showing one of the search terms in context.
pub(super) async fn add_excerpt(
    client: &Client,
    listed: &mut DocumentSummary,
    query: &str,
) -> Result<(), CatalogError> {
    let (text, query) = match text(client, &listed.meta.id).await {
        Err(error) if error.is_corruption() => return Ok(()),
        text => (text?, query.to_owned()),
    };
    let readable = reader_for(&listed.meta);
    listed.excerpt =
        task::spawn_blocking(move || excerpt(&readable(&text), &query)).await.map_err(search_error)?;
    Ok(())
}

/// A function that returns the text that users see, given a document's snapshot.
pub(super) type ReadText = fn(&str) -> String;

/// Returns the function for a document.
pub(super) fn reader_for(meta: &Meta) -> ReadText {
    match meta.kind {
        DocumentKind::Sheet => csv_to_text,
        DocumentKind::Text if is_markdown(&meta.title) => markdown_to_text,
        DocumentKind::Text => str::to_owned,
    }
}

/// Returns a document's text without markup, followed by its properties.
fn markdown_to_text(source: &str) -> String {
    // One document must not be able to stop the indexer.
    let read = |part: &str| std::panic::catch_unwind(|| plain_text(part)).unwrap_or_else(|_| part.to_owned());
    parts(source).map(read).collect::<String>() + &source[..front_matter_len(source).unwrap_or(0)]
}

/// Splits Markdown into parts that are small enough to parse, between blocks if possible.
pub(super) fn parts(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let limit = text.floor_char_boundary(PARSED_BYTES_MAX);
        let block = (limit < text.len()).then(|| find_parse_start(text, limit)).filter(|at| *at > limit / 2);
        let (part, rest) = text.split_at(block.unwrap_or(limit));
        text = rest;
        (!part.is_empty()).then_some(part)
    })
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

pub(super) async fn text(client: &Client, id: &DocumentId) -> Result<String, ClientError> {
    let read = Command::new("GETRANGE").key(id.snapshot_key()).int(0).int(SEARCH_TEXT_BYTES_MAX as i64 - 1);
    match client.call(read).await {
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
            let folded = fold(line);
            let found = words(folded.contains(word).then_some(&folded)?).find(|it| it.starts_with(word))?;
            Some((line, found.as_ptr().addr() - folded.as_ptr().addr()))
        })
    };
    let (line, folded_at) = wanted.into_iter().find_map(found_in)?;
    let mut ends = line.chars().scan(0, |end, letter| {
        *end += if letter.is_ascii() { 1 } else { fold(letter.encode_utf8(&mut [0; 4])).len() };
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
