//! Document data outside the text or sheets. The web and desktop apps do not display it, so it can be listed
//! and removed.
//!
//! This includes the contents of other root types, as well as misplaced data in the document's own roots:
//! keys, formatting and values in `content`, or children of a spreadsheet map.

use serde::Serialize;
use shared::limits::{ROOT_NAME_CHARS_MAX, ROOT_USUAL_BYTES_MAX, UPDATE_CLIENTS_MAX};

use super::DocumentKind;
use super::guard::{Items, Lists};
use super::roots::{ANNOTATIONS, CONTENT, META, OF_SHEET};
use super::update::content::ItemContent;
use super::update::parser::{BlockKind, DeleteRange, Parent, UpdateBlock};
use super::update::{UpdateValidationError, write_deletes};

/// Larger annotations are listed, so that an administrator can remove them.
const ANNOTATIONS_USUAL_BYTES_MAX: usize = 1024 * 1024;

/// A document's additional root types.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, utoipa::ToSchema)]
pub struct OtherRoots {
    /// The roots, largest first.
    pub roots: Vec<OtherRoot>,
    /// Total number of roots.
    pub count: usize,
    /// Approximate total size.
    pub bytes: usize,
    /// True if the document is a spreadsheet or uses `content` for its text. Otherwise, the document belongs
    /// to another application, and these roots are its only data.
    pub has_own_content: bool,
}

/// A root type that contains additional data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, utoipa::ToSchema)]
pub struct OtherRoot {
    /// The root's name, truncated to [`ROOT_NAME_CHARS_MAX`] characters, with control characters removed.
    pub name: String,
    /// Approximate size of its additional data.
    pub bytes: usize,
}

/// A root and its direct child blocks. Deleting them also deletes their descendants.
struct RootBlocks<'l, 'a> {
    root: OtherRoot,
    blocks: Vec<&'l UpdateBlock<'a>>,
}

/// Lists the additional root types in a document. The input is the complete document, encoded as a single
/// update.
///
/// # Errors
///
/// Fails if the bytes are not a valid document.
pub fn list(kind: DocumentKind, document: &[u8]) -> Result<OtherRoots, UpdateValidationError> {
    let lists = Lists::read(kind, document)?;
    let items = lists.items();
    let mut roots: Vec<_> = find(kind, &lists, &items).map(|found| found.root).collect();
    let (count, bytes) = (roots.len(), roots.iter().map(|root| root.bytes).sum());
    roots.sort_by_key(|root| std::cmp::Reverse(root.bytes));
    Ok(OtherRoots { roots, count, bytes, has_own_content: has_own_content(kind, &items) })
}

/// Returns updates that clear the additional roots of a complete document. If a name is given, only the roots
/// listed under that name are cleared. The updates contain only deletions, so they need no client id, and
/// each fits in one message.
///
/// # Errors
///
/// Fails if the bytes are not a valid document.
pub fn removal_updates(
    kind: DocumentKind,
    document: &[u8],
    name: Option<&str>,
) -> Result<Vec<Vec<u8>>, UpdateValidationError> {
    let lists = Lists::read(kind, document)?;
    let items = lists.items();
    let wanted = find(kind, &lists, &items).filter(|found| name.is_none_or(|name| found.root.name == name));
    let mut blocks: Vec<_> = wanted.flat_map(|found| found.blocks).collect();
    blocks.sort_unstable_by_key(|block| block.id);
    Ok(blocks.chunks(UPDATE_CLIENTS_MAX).map(encode_deletion).collect())
}

fn find<'l, 'a>(
    kind: DocumentKind,
    lists: &'l Lists<'a>,
    items: &Items<'l, 'a>,
) -> impl Iterator<Item = RootBlocks<'l, 'a>> {
    let is_text = kind == DocumentKind::Text && has_own_content(kind, items);
    lists.all_roots().into_iter().filter_map(move |name| {
        let root = Parent::Root(name);
        let is_own_text = is_text && name == CONTENT;
        let mut blocks = items.live(root, None);
        blocks.retain(|block| !is_own_text || content(block) != ItemContent::Text);
        if kind == DocumentKind::Text || !OF_SHEET.contains(&name) {
            blocks.extend(lists.keys(root).flat_map(|key| items.live(root, Some(key))));
        }
        let bytes = blocks.iter().map(|block| size(block, lists, items)).sum();
        let usual = match name {
            ANNOTATIONS if kind == DocumentKind::Text => ANNOTATIONS_USUAL_BYTES_MAX,
            _ if is_own_text || name == META => ROOT_USUAL_BYTES_MAX,
            _ => 0,
        };
        (bytes > usual).then(|| RootBlocks { root: OtherRoot { name: display_name(name), bytes }, blocks })
    })
}

fn has_own_content(kind: DocumentKind, items: &Items<'_, '_>) -> bool {
    kind == DocumentKind::Sheet || items.is_text(Parent::Root(CONTENT))
}

/// Returns the size in bytes of a block and its contents. Types nest at most
/// [`shared::limits::UPDATE_NESTING_MAX`] levels deep.
fn size<'a>(block: &UpdateBlock<'a>, lists: &Lists<'a>, items: &Items<'_, 'a>) -> usize {
    let mut bytes = block.bytes.len();
    if let ItemContent::Type(_) = content(block) {
        let parent = Parent::Type(block.id);
        for key in lists.keys(parent).map(Some).chain([None]) {
            bytes +=
                items.live(parent, key).into_iter().map(|block| size(block, lists, items)).sum::<usize>();
        }
    }
    bytes
}

fn content(block: &UpdateBlock<'_>) -> ItemContent {
    if let BlockKind::Item { content, .. } = block.kind { content } else { ItemContent::Deleted }
}

/// Sanitizes a name for display. Names are untrusted, because anyone with write access can set them.
fn display_name(name: &str) -> String {
    let changes_direction = |letter| matches!(letter, '\u{2028}'..='\u{202E}' | '\u{2066}'..='\u{2069}');
    let mut letters = name.chars().filter(|letter| !letter.is_control() && !changes_direction(*letter));
    let mut shown: String = letters.by_ref().take(ROOT_NAME_CHARS_MAX).collect();
    shown.extend(letters.next().map(|_| '…'));
    shown
}

/// Encodes an update that deletes these blocks, which are sorted by id.
fn encode_deletion(blocks: &[&UpdateBlock<'_>]) -> Vec<u8> {
    let deletes: Vec<_> = blocks.iter().map(|block| DeleteRange { id: block.id, len: block.len }).collect();
    let mut update = vec![0];
    write_deletes(&mut update, &deletes);
    update
}

#[cfg(test)]
#[path = "other_roots_tests.rs"]
mod tests;
