//! Reads Tiptap, BlockNote and Lexical rich text as ProseMirror JSON, HTML or Markdown, and edits it.
//!
//! ```
//! use rustidocs_document::{TextDocument, rich};
//!
//! let target = rich::RootChoice { root: None, editor: Some(rich::Dialect::Tiptap) };
//! let mut text = TextDocument::new(1)?;
//! let heading = rich::RichTextNode::from_markdown("## a < b")?;
//! text.write_rich(&target, rich::Placement::End, &heading, rich::RichFormat::Markdown)?;
//! let doc = rich::read(text.document(), None)?.ok_or("no rich text")?;
//! assert_eq!(doc.to_html(), "<h2>a &lt; b</h2>");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Dialects
//!
//! | editor | reads as | accepts |
//! |---|---|---|
//! | Tiptap | y-prosemirror's JSON | StarterKit, tables, images, task lists, and what it already contains |
//! | BlockNote | y-prosemirror's JSON | the same, plus BlockNote's default blocks. Blocks get new ids |
//! | Lexical | JSON with Tiptap's names | the same as Tiptap, without images and custom nodes |
//!
//! A Yjs document does not include its editor's schema. An editor without the table extension deletes an
//! appended table.
//!
//! # Layout
//!
//! - `node`: ProseMirror JSON. `error`: errors returned when content is rejected.
//! - `prosemirror`, `blocknote`, `lexical`: per-dialect conversion between shared types and nodes.
//! - `schema`: the nodes each dialect accepts. `encode`: encodes new shared types as a Yjs update.
//! - `parse`: reads HTML and Markdown. `blocks`: inserts and replaces blocks. `view`: edits text in place.
//! - `rewrite`: applies a whole document as changed words. `losses`: what each format cannot represent.
//! - `rows`: inserts table rows. `formatted_text`: edits a Y.Text with formats and embeds, as in Quill.
//! - `unused_formats`: deletes the links and other formats that an edit has left without text.
//! - `outline`: a sanitized, dialect-neutral model, rendered by `html` and `markdown`.

mod blocknote;
mod blocks;
mod encode;
mod error;
mod formatted_text;
mod html;
mod lexical;
mod losses;
mod markdown;
mod node;
mod outline;
mod parse;
mod prosemirror;
mod rewrite;
mod rows;
mod schema;
mod unused_formats;
mod view;

pub use blocks::Placement;
pub(crate) use blocks::write_update;
pub use error::RichTextError;
pub(crate) use formatted_text::formatted_text_update;
pub use losses::RichFormat;
pub use node::RichTextNode;
pub use rows::RowPlacement;
pub(crate) use rows::insert_row_update;
use serde::{Deserialize, Serialize};
use shared::protocol::StateVector;
pub(crate) use unused_formats::unused_formats_update;
use utoipa::ToSchema;
pub use view::RichTextView;

use crate::guard::{Document, EnginePanic, Lists};
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::plain_text;
use crate::text::contents::tree::{self, Tree, TreeItem};
use crate::update::content::{MAP, XML_ELEMENT, XML_TEXT};
use crate::update::parser::Parent;
use crate::{DocumentKind, META};

const TIPTAP_ROOT: &str = "default";
const BLOCKNOTE_ROOT: &str = "prosemirror";
const LEXICAL_ROOT: &str = "root";
/// The editors' default root names, in the order of [`Dialect`]. They are tried first.
const USUAL_ROOTS: [&str; 3] = [TIPTAP_ROOT, BLOCKNOTE_ROOT, LEXICAL_ROOT];
/// The root used by Lexical's experimental v2 binding. It resembles Tiptap's but has different nodes.
const LEXICAL_V2_ROOT: &str = "root-v2";

/// Base byte budget for marks when reading a document. Every text run repeats its marks, so a small malicious
/// document could otherwise exhaust memory.
const MARK_BYTES_MIN: usize = 4 * 1024 * 1024;
/// The number of bytes added to the mark budget for each byte in the document.
const MARK_BYTES_PER_BYTE: usize = 8;
/// Per-mark overhead in bytes, excluding name and attributes.
const MARK_BYTES: usize = 64;

/// An editor's scheme for storing nodes in Yjs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Dialect {
    /// Tiptap, or another editor that uses y-prosemirror.
    Tiptap,
    /// BlockNote.
    BlockNote,
    /// Lexical.
    Lexical,
}

/// Selects the rich text to write to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RootChoice {
    /// The name of the Yjs root type. Defaults to the only one with rich text, or to the editor's default.
    pub root: Option<String>,
    /// The editor. Required if the root is still empty.
    pub editor: Option<Dialect>,
}

/// The root type that holds the rich text.
struct Root<'a> {
    name: &'a str,
    dialect: Dialect,
    shared: tree::TypeNode<'a>,
}

/// Reads a document as a ProseMirror `doc` node. Returns `None` if it is not rich text.
///
/// Unless `root` is given, the first of these is read: `default`, `prosemirror`, `root`, the others by name.
/// If repeated marks expand to many times the document size, the remaining text is returned without them.
///
/// # Errors
///
/// Fails if the document is broken, or has content that would be missing from the result.
pub fn read(document: &Document, root: Option<&str>) -> Result<Option<RichTextNode>, RichTextError> {
    if document.kind() != DocumentKind::Text
        || (document.non_text_block_count() == 0 && !document.is_broken())
    {
        return Ok(None);
    }
    with_roots(document, |tree, roots, _| {
        let found = roots.iter().find(|it| root.is_none_or(|name| name == it.name));
        found.map(|root| root.read(&mark_budget(tree))).transpose()
    })
}

/// Like [`read`], but joins the blocks of all roots.
///
/// # Errors
///
/// Fails if any root cannot be read.
pub fn read_all(document: &Document) -> Result<Option<RichTextNode>, RichTextError> {
    with_roots(document, |tree, roots, _| {
        let budget = mark_budget(tree);
        let docs = roots.iter().map(|root| root.read(&budget)).collect::<Result<Vec<_>, _>>()?;
        Ok((!docs.is_empty()).then(|| RichTextNode::new("doc", docs)))
    })
}

fn mark_budget(tree: &Tree<'_, '_>) -> ByteBudget {
    ByteBudget::with_limit(
        MARK_BYTES_MIN.saturating_add(tree.bytes.len().saturating_mul(MARK_BYTES_PER_BYTE)),
    )
}

/// Runs a function on the rich text roots of a document.
fn with_roots<T>(
    document: &Document,
    work: impl for<'a> FnOnce(&Tree<'_, 'a>, Vec<Root<'a>>, &Lists<'a>) -> Result<T, RichTextError>,
) -> Result<T, RichTextError> {
    let bytes = document.encode_since(&StateVector::new())?;
    let lists = Lists::read(document.kind(), &bytes).map_err(|_| EnginePanic)?;
    let tree = Tree::new(&lists, &bytes);
    let others = lists.roots().into_iter().filter(|name| !USUAL_ROOTS.contains(name) && *name != META);
    let filled = USUAL_ROOTS.into_iter().chain(others).filter_map(|name| {
        let shared = tree.root(name);
        Some(Root { name, dialect: Dialect::detect(&shared)?, shared })
    });
    let mut roots: Vec<_> = filled.collect();
    if roots.is_empty() && !has_text(&lists, &tree) {
        // If all of a root's blocks were deleted, the root's name is the only way to identify the editor.
        let used = USUAL_ROOTS.into_iter().filter(|name| tree.items.last(Parent::Root(name)).is_some());
        roots.extend(used.filter_map(|name| {
            Some(Root { name, dialect: Dialect::by_root(name)?, shared: tree.root(name) })
        }));
    }
    work(&tree, roots, &lists)
}

/// Returns true if any root has content. Maps that store settings are ignored.
fn has_text<'a>(lists: &Lists<'a>, tree: &Tree<'_, 'a>) -> bool {
    let mut roots = lists.roots().into_iter().filter(|name| *name != META).map(|name| tree.root(name));
    roots.any(|root| !root.children.is_empty() || !plain_text::extract(&root).is_empty())
}

impl Root<'_> {
    fn check_readable(&self) -> Result<(), RichTextError> {
        fn is_prosemirror(node: &tree::TypeNode<'_>) -> bool {
            node.children.iter().all(|item| match item {
                TreeItem::Letters(_) | TreeItem::Format(..) => node.kind == XML_TEXT,
                TreeItem::Type(child) => {
                    node.kind != XML_TEXT
                        && matches!(child.kind, XML_ELEMENT | XML_TEXT)
                        && is_prosemirror(child)
                }
                _ => false,
            })
        }
        let is_known = self.dialect == Dialect::Lexical || is_prosemirror(&self.shared);
        (is_known && self.name != LEXICAL_V2_ROOT).then_some(()).ok_or(RichTextError::Unreadable)
    }

    fn read(&self, budget: &ByteBudget) -> Result<RichTextNode, RichTextError> {
        self.check_readable()?;
        let blocks = match self.dialect {
            Dialect::Tiptap | Dialect::BlockNote => prosemirror::read(&self.shared, budget),
            Dialect::Lexical => lexical::read(&self.shared, budget),
        };
        Ok(RichTextNode { content: Some(blocks), ..RichTextNode::new("doc", Vec::new()) })
    }
}

impl Dialect {
    fn detect(root: &tree::TypeNode<'_>) -> Option<Dialect> {
        if root.child_types().any(|block| block.kind != MAP && block.lexical_type().is_some()) {
            return Some(Dialect::Lexical);
        }
        let xml = root.child_types().filter(|block| matches!(block.kind, XML_ELEMENT | XML_TEXT));
        if xml.count() < root.children.len() || !root.child_types().any(|block| block.kind == XML_ELEMENT) {
            return None;
        }
        let has_groups = root.child_types().all(|block| block.name == "blockGroup");
        Some(if has_groups { Dialect::BlockNote } else { Dialect::Tiptap })
    }

    /// Returns the editor that a root's name implies. BlockNote shares its default with y-prosemirror.
    fn by_root(name: &str) -> Option<Dialect> {
        [Dialect::Tiptap, Dialect::Lexical].into_iter().find(|dialect| dialect.default_root() == name)
    }

    fn default_root(self) -> &'static str {
        USUAL_ROOTS[self as usize]
    }

    fn name(self) -> &'static str {
        match self {
            Dialect::Tiptap => "Tiptap",
            Dialect::BlockNote => "BlockNote",
            Dialect::Lexical => "Lexical",
        }
    }
}

#[cfg(test)]
mod preservation_tests;
#[cfg(test)]
mod tests;
