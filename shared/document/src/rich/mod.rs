//! Reads Tiptap, BlockNote and Lexical rich text as ProseMirror JSON, HTML or Markdown, and appends content
//! to it.
//!
//! ```
//! use rustidocs_document::{TextDocument, rich};
//!
//! let json = r#"{"type":"heading","attrs":{"level":2},"content":[{"type":"text","text":"a < b"}]}"#;
//! let mut text = TextDocument::new(1)?;
//! text.append_rich(&serde_json::from_str(json)?)?;
//! let doc = rich::read(text.document())?.ok_or("no rich text")?;
//! assert_eq!(doc.to_html(), "<h2>a &lt; b</h2>");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Dialects
//!
//! | editor | reads as | accepts |
//! |---|---|---|
//! | Tiptap | y-prosemirror's JSON | StarterKit, tables, images, task lists, and anything it already contains
//! | | BlockNote | y-prosemirror's JSON | the same, plus BlockNote's default blocks. Blocks get new ids | |
//! Lexical | JSON with Tiptap's names | the same as Tiptap, without images and custom nodes |
//!
//! A Yjs document does not include its editor's schema. An editor without the table extension deletes an
//! appended table.
//!
//! # Layout
//!
//! - `node`: ProseMirror JSON. `error`: errors returned when content is rejected.
//! - `prosemirror`, `blocknote`, `lexical`: per-dialect conversion between shared types and nodes.
//! - `schema`: the nodes each dialect accepts. `encode`: encodes new shared types as a Yjs update.
//! - `outline`: a sanitized, dialect-neutral model, rendered by `html` and `markdown`.

mod blocknote;
mod encode;
mod error;
mod html;
mod lexical;
mod markdown;
mod node;
mod outline;
mod prosemirror;
mod schema;

pub use error::RichTextError;
pub use node::RichTextNode;
use shared::protocol::StateVector;

use crate::guard::{Document, EnginePanic, Lists};
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::plain_text;
use crate::text::contents::tree::{self, Tree};
use crate::update::content::{MAP, XML_ELEMENT, XML_TEXT};
use crate::update::parser::{Id, Parent};
use crate::{DocumentKind, META};

const TIPTAP_ROOT: &str = "default";
const LEXICAL_ROOT: &str = "root";
/// The editors' default root names, which are tried first.
const USUAL_ROOTS: [&str; 3] = [TIPTAP_ROOT, "prosemirror", LEXICAL_ROOT];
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
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Dialect {
    Tiptap,
    BlockNote,
    Lexical,
}

/// The root type that holds the rich text.
struct Root<'a> {
    name: &'a str,
    dialect: Dialect,
    shared: tree::TypeNode<'a>,
}

/// Reads a document as a ProseMirror `doc` node. Returns `None` if it is not rich text.
///
/// If there are several rich text roots, only one is read: `default`, `prosemirror`, `root`, or else the
/// first by name. If repeated marks expand to many times the document size, the remaining text is returned
/// without them.
///
/// # Errors
///
/// Returns [`EnginePanic`] if the document is broken, or its encoded state cannot be read back.
pub fn read(document: &Document) -> Result<Option<RichTextNode>, EnginePanic> {
    if document.kind() != DocumentKind::Text
        || (document.non_text_block_count() == 0 && !document.is_broken())
    {
        return Ok(None);
    }
    let bytes = document.encode_since(&StateVector::new())?;
    let lists = Lists::read(document.kind(), &bytes).map_err(|_| EnginePanic)?;
    Ok(Root::find(&lists, &Tree::new(&lists, &bytes)).map(|root| root.read(bytes.len())))
}

/// Returns the update that appends `content`, without applying it.
pub(crate) fn append_update(
    document: &Document,
    content: &RichTextNode,
) -> Result<Option<Vec<u8>>, RichTextError> {
    let bytes = document.encode_since(&StateVector::new())?;
    let lists = Lists::read(document.kind(), &bytes).map_err(|_| EnginePanic)?;
    let tree = Tree::new(&lists, &bytes);
    let root = Root::find(&lists, &tree).or_else(|| Root::empty(TIPTAP_ROOT, &lists, &tree));
    let root = root.ok_or(RichTextError::NotRichText)?;
    schema::check(root.dialect, &root.read(bytes.len()), content)?;

    let blocks = if content.kind == "doc" { content.children() } else { std::slice::from_ref(content) };
    if blocks.is_empty() {
        return Ok(None);
    }
    let first = Id { client: document.client(), clock: document.clock(document.client()) };
    let (group, types) = match root.dialect {
        Dialect::Tiptap => (None, prosemirror::write(blocks)),
        Dialect::BlockNote => {
            let group = root.shared.child_types().last().and_then(|group| group.id);
            (group, prosemirror::write(&blocknote::to_containers(blocks, first)))
        }
        Dialect::Lexical => (None, lexical::write(blocks)),
    };
    let parent = group.map_or(Parent::Root(root.name), Parent::Type);
    Ok(Some(encode::encode_append(first, parent, tree.items.last(parent), &types)))
}

impl<'a> Root<'a> {
    fn find(lists: &Lists<'a>, tree: &Tree<'_, 'a>) -> Option<Root<'a>> {
        let others = lists.roots().into_iter().filter(|name| !USUAL_ROOTS.contains(name));
        let mut names =
            USUAL_ROOTS.into_iter().chain(others.filter(|n| ![META, LEXICAL_V2_ROOT].contains(n)));
        let filled = names.find_map(|name| {
            let shared = tree.root(name);
            Some(Root { name, dialect: Dialect::detect(&shared)?, shared })
        });
        // If all of a root's blocks were deleted, the root's name is the only way to identify the editor.
        let was_used = |name: &&'a str| tree.items.last(Parent::Root(name)).is_some();
        filled.or_else(|| Root::empty(USUAL_ROOTS.into_iter().find(was_used)?, lists, tree))
    }

    /// Returns an empty root, unless the document already contains other text. Maps that store settings are
    /// ignored.
    fn empty(name: &'a str, lists: &Lists<'a>, tree: &Tree<'_, 'a>) -> Option<Root<'a>> {
        let mut others = lists.roots().into_iter().filter(|name| *name != META).map(|name| tree.root(name));
        let has_text = others.any(|root| !root.children.is_empty() || !plain_text::extract(&root).is_empty());
        let dialect = if name == LEXICAL_ROOT { Dialect::Lexical } else { Dialect::Tiptap };
        let shared = tree.root(name);
        let is_map = dialect == Dialect::Tiptap && !shared.attributes.is_empty();
        (!has_text && !is_map).then_some(Root { name, dialect, shared })
    }

    fn read(&self, document_bytes: usize) -> RichTextNode {
        let budget = MARK_BYTES_MIN.saturating_add(document_bytes.saturating_mul(MARK_BYTES_PER_BYTE));
        let budget = ByteBudget::with_limit(budget);
        let blocks = match self.dialect {
            Dialect::Tiptap | Dialect::BlockNote => prosemirror::read(&self.shared, &budget),
            Dialect::Lexical => lexical::read(&self.shared, &budget),
        };
        RichTextNode { content: Some(blocks), ..RichTextNode::new("doc", Vec::new()) }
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

    fn name(self) -> &'static str {
        match self {
            Dialect::Tiptap => "Tiptap",
            Dialect::BlockNote => "BlockNote",
            Dialect::Lexical => "Lexical",
        }
    }
}

#[cfg(test)]
mod tests;
