//! Data in a document that is not its text or its sheets. Page and window do not show it, so it is listed
//! and can be removed.
//!
//! It is what other root types hold, and what lies at a wrong place in the document's own ones: keys, formats
//! and values in `content`, or children of a map of a sheet.

use serde::Serialize;
use shared::limits::{ROOT_NAME_CHARS_MAX, ROOT_USUAL_BYTES_MAX, ROOTS_LISTED_MAX, UPDATE_CLIENTS_MAX};
use shared::protocol::lib0::write_number;

use super::Kind;
use super::guard::{Items, Lists};
use super::roots::{CONTENT, META, OF_SHEET};
use super::update::BadUpdate;
use super::update::content::Content;
use super::update::walk::{Block, BlockKind, Parent};

/// The other roots of a document.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, utoipa::ToSchema)]
pub struct OtherRoots {
    /// The largest ones, at most [`ROOTS_LISTED_MAX`], the largest first.
    pub roots: Vec<OtherRoot>,
    /// Number of all of them.
    pub count: usize,
    /// Approximate size of all of them.
    pub bytes: usize,
    /// True if the document is a sheet, or was written as a text in `content`. Otherwise it belongs to
    /// another program, and these roots are all that it has.
    pub has_own_content: bool,
}

/// One root type with other data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, utoipa::ToSchema)]
pub struct OtherRoot {
    /// Its name, cut to [`ROOT_NAME_CHARS_MAX`] characters and without control characters.
    pub name: String,
    /// Approximate size of the other data in it.
    pub bytes: usize,
}

/// A root with the blocks that are directly in it. Deleting them also deletes what is nested in them.
struct Found<'l, 'a> {
    root: OtherRoot,
    blocks: Vec<&'l Block<'a>>,
}

/// Lists the other roots of a whole document, given as one update.
///
/// # Errors
///
/// The bytes are no valid document.
pub fn list(kind: Kind, document: &[u8]) -> Result<OtherRoots, BadUpdate> {
    let lists = Lists::read(kind, document)?;
    let items = lists.items();
    let mut roots: Vec<_> = find(kind, &lists, &items).map(|found| found.root).collect();
    let (count, bytes) = (roots.len(), roots.iter().map(|root| root.bytes).sum());
    roots.sort_by_key(|root| std::cmp::Reverse(root.bytes));
    roots.truncate(ROOTS_LISTED_MAX);
    Ok(OtherRoots { roots, count, bytes, has_own_content: has_own_content(kind, &items) })
}

/// Returns the updates that empty all other roots of a whole document, or only those that are listed with
/// this name. They have nothing but deletions, so they need no client id, and each fits into a message.
///
/// # Errors
///
/// The bytes are no valid document.
pub fn removal(kind: Kind, document: &[u8], name: Option<&str>) -> Result<Vec<Vec<u8>>, BadUpdate> {
    let lists = Lists::read(kind, document)?;
    let items = lists.items();
    let wanted = find(kind, &lists, &items).filter(|found| name.is_none_or(|name| found.root.name == name));
    let mut blocks: Vec<_> = wanted.flat_map(|found| found.blocks).collect();
    blocks.sort_unstable_by_key(|block| block.id);
    Ok(blocks.chunks(UPDATE_CLIENTS_MAX).map(deletion).collect())
}

fn find<'l, 'a>(
    kind: Kind,
    lists: &'l Lists<'a>,
    items: &Items<'l, 'a>,
) -> impl Iterator<Item = Found<'l, 'a>> {
    let is_text = kind == Kind::Text && has_own_content(kind, items);
    lists.roots().into_iter().filter_map(move |name| {
        let root = Parent::Root(name);
        let is_own_text = is_text && name == CONTENT;
        let mut blocks = items.of(root, None);
        blocks.retain(|block| !is_own_text || content(block) != Content::Text);
        if kind == Kind::Text || !OF_SHEET.contains(&name) {
            blocks.extend(lists.keys(root).flat_map(|key| items.of(root, Some(key))));
        }
        let bytes = blocks.iter().map(|block| size(block, lists, items)).sum();
        let usual = if is_own_text || name == META { ROOT_USUAL_BYTES_MAX } else { 0 };
        (bytes > usual).then(|| Found { root: OtherRoot { name: shown(name), bytes }, blocks })
    })
}

fn has_own_content(kind: Kind, items: &Items<'_, '_>) -> bool {
    kind == Kind::Sheet || items.is_text(Parent::Root(CONTENT))
}

/// Returns the bytes of a block and of everything in it. Types are nested at most
/// [`shared::limits::UPDATE_NESTING_MAX`] levels deep.
fn size<'a>(block: &Block<'a>, lists: &Lists<'a>, items: &Items<'_, 'a>) -> usize {
    let mut bytes = block.bytes().len();
    if let Content::Type(_) = content(block) {
        let parent = Parent::Type(block.id);
        for key in lists.keys(parent).map(Some).chain([None]) {
            bytes += items.of(parent, key).into_iter().map(|block| size(block, lists, items)).sum::<usize>();
        }
    }
    bytes
}

fn content(block: &Block<'_>) -> Content {
    if let BlockKind::Item { content, .. } = block.kind { content } else { Content::Deleted }
}

/// Makes a name fit for a sentence. Anybody who may write can choose it.
fn shown(name: &str) -> String {
    let changes_direction = |letter| matches!(letter, '\u{2028}'..='\u{202E}' | '\u{2066}'..='\u{2069}');
    let mut letters = name.chars().filter(|letter| !letter.is_control() && !changes_direction(*letter));
    let mut shown: String = letters.by_ref().take(ROOT_NAME_CHARS_MAX).collect();
    shown.extend(letters.next().map(|_| '…'));
    shown
}

/// Writes an update that deletes these blocks. They are sorted by their ids.
fn deletion(blocks: &[&Block<'_>]) -> Vec<u8> {
    let clients = || blocks.chunk_by(|a, b| a.id.client == b.id.client);
    let mut numbers = vec![0, clients().count() as u64];
    for blocks in clients() {
        numbers.extend([blocks[0].id.client, blocks.len() as u64]);
        numbers.extend(blocks.iter().flat_map(|block| [block.id.clock, block.len]).map(u64::from));
    }
    let mut update = Vec::new();
    numbers.into_iter().for_each(|number| write_number(&mut update, number));
    update
}

#[cfg(test)]
#[path = "other_roots_tests.rs"]
mod tests;
