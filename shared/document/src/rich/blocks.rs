//! Inserts and replaces blocks.

use std::ops::Range;

use super::encode::{self, NewChild};
use super::losses::LossCheck;
use super::view::{RichTextView, is_code, is_inline};
use super::{
    Dialect, RichFormat, RichTextError, RichTextNode, Root, RootChoice, blocknote, has_text, lexical,
    prosemirror, rewrite, schema, with_roots,
};
use crate::history::writer::UpdateWriter;
use crate::text::contents::plain_text;
use crate::text::contents::tree::{Tree, TypeNode};
use crate::update::parser::{Id, Parent};
use crate::{Document, META};

/// The insertion point for new blocks. Ranges are character offsets in the [`RichTextView`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Placement {
    /// After the last block.
    End,
    /// In place of all blocks. If only words differ, only they are replaced.
    All,
    /// After the block that contains this text.
    After(Range<usize>),
    /// In place of the block that contains this text. A plain paragraph only replaces the block's text, so
    /// that its type and attributes are kept.
    Instead(Range<usize>),
}

struct BlockWriter<'t, 'a> {
    tree: &'t Tree<'t, 'a>,
    root: &'t Root<'a>,
    is_blank: bool,
    /// True if no old block remains, so that new blocks can keep their ids.
    is_all: bool,
    losses: LossCheck,
    first: Id,
    out: UpdateWriter,
}

/// Returns the update that writes `content`, a `doc` or one block, without applying it.
pub(crate) fn write_update(
    document: &Document,
    choice: &RootChoice,
    placement: Placement,
    content: &RichTextNode,
    format: RichFormat,
) -> Result<Vec<u8>, RichTextError> {
    with_roots(document, |tree, mut roots, lists| {
        let is_other_content = roots.is_empty() && has_text(lists, tree);
        let mut ends = None;
        if let Placement::After(range) | Placement::Instead(range) = &placement {
            let view = RichTextView::from_roots(tree, &roots)?;
            let types = view.end_types(range).ok_or_else(several_blocks)?;
            roots.retain(|root| path_to(&root.shared, types[0]).is_some());
            if !roots.iter().any(|it| choice.root.as_ref().is_none_or(|name| name == it.name)) {
                return Err(several_blocks());
            }
            ends = Some((view, types));
        }
        let root = choose_root(tree, roots, choice, is_other_content)?;
        let old = root.read(&super::mark_budget(tree))?;
        if placement == Placement::All
            && let Some(update) =
                rewrite::replace_words(document.next_id(), tree, &root, &old, content, format)
        {
            return Ok(update);
        }
        schema::check(root.dialect, &old, content)?;
        let is_blank = old
            .descendants()
            .all(|it| ["doc", "blockGroup", "blockContainer", "paragraph"].contains(&&*it.kind));
        let blocks = if content.kind == "doc" { content.children() } else { std::slice::from_ref(content) };
        let (first, is_all) = (document.next_id(), placement == Placement::All);
        let losses = LossCheck { dialect: root.dialect, format };
        // Writing nothing is an explicit request to delete everything.
        if is_all && !blocks.is_empty() {
            losses.check_children(&root.shared)?;
        }
        let out = UpdateWriter::new(first);
        let mut writer = BlockWriter { tree, root: &root, is_blank, is_all, losses, first, out };
        match ends.map(|(view, ends)| (view, ends.map(|id| path_to(&root.shared, id)))) {
            None => writer.write_top_level(blocks, is_all),
            Some((view, [Some(path), Some(other)])) if path.len() > 1 && path[0].id == other[0].id => {
                let replaces = matches!(placement, Placement::Instead(_));
                // Unchanged words keep their formatting, authors and comments, if that is possible.
                if let Some((text, range)) =
                    bare_text(blocks).filter(|_| replaces).zip(view.block_range(path[0]))
                    && let Ok(update) = view.replace_update(first, &[(&[range], &text)])
                {
                    return Ok(update);
                }
                writer.write_at(&path, blocks, replaces)?;
            }
            Some(_) => return Err(several_blocks()),
        }
        Ok(writer.out.finish())
    })
}

fn choose_root<'a>(
    tree: &Tree<'_, 'a>,
    mut roots: Vec<Root<'a>>,
    RootChoice { root: name, editor }: &'a RootChoice,
    is_other_content: bool,
) -> Result<Root<'a>, RichTextError> {
    roots.retain(|root| name.as_ref().is_none_or(|name| name == root.name));
    if let [one, other, ..] = &roots[..] {
        let names = format!("{:.40} and {:.40}", one.name, other.name);
        return Err(RichTextError::invalid(format!("There is rich text in {names}. Specify the `root`.")));
    }
    if let Some(root) = roots.pop() {
        if editor.is_some_and(|it| it != root.dialect) {
            return Err(RichTextError::invalid(format!("This is a {} document.", root.dialect.name())));
        }
        return Ok(root);
    }
    if is_other_content && (name.is_none() || tree.root(crate::text::CONTENT).has_text()) {
        return Err(RichTextError::NotRichText);
    }
    let unknown = "There is no rich text here yet. Specify the `editor`: tiptap, blocknote or lexical.";
    let dialect =
        editor.or_else(|| Dialect::by_root(name.as_ref()?)).ok_or(RichTextError::invalid(unknown))?;
    let name = name.as_deref().unwrap_or(dialect.default_root());
    let shared = tree.root(name);
    let is_free =
        name != META && (shared.is_empty() || dialect == Dialect::Lexical && shared.children.is_empty());
    is_free.then_some(Root { name, dialect, shared }).ok_or(RichTextError::NotRichText)
}

impl<'a> BlockWriter<'_, 'a> {
    fn write_top_level(&mut self, blocks: &[RichTextNode], replaces: bool) {
        // Editors need at least one block.
        let blank = [RichTextNode::new("paragraph", Vec::new())];
        let mut types = self.convert(if replaces && blocks.is_empty() { &blank } else { blocks });
        let mut parent = &self.root.shared;
        if self.root.dialect == Dialect::BlockNote
            && let Some(group) = parent.child_types().next()
        {
            (parent, types) = (group, children(types));
        }
        // An editor that opens an empty document gives it a blank paragraph, which should not stay on top.
        if !replaces && self.is_blank {
            let parent = self.parent(parent);
            let next = self.tree.items.all(parent, None).first().map(|it| it.id);
            return encode::insert(&mut self.out, parent, (None, next), &types);
        }
        self.fill(parent, &types, replaces);
    }

    /// Writes after or in place of a block. `path` leads from the block to the root.
    fn write_at(
        &mut self,
        path: &[&TypeNode<'a>],
        blocks: &[RichTextNode],
        replaces: bool,
    ) -> Result<(), RichTextError> {
        let (dialect, is_blocknote) = (self.root.dialect, self.root.dialect == Dialect::BlockNote);
        if replaces
            && (!is_code(path[0]) || bare_text(blocks).is_some())
            && matches!(blocks, [one] if one.kind == "paragraph" && one.attrs.is_none())
        {
            self.losses.check_children(path[0])?;
            let line =
                if dialect == Dialect::Lexical { lexical::write(blocks) } else { prosemirror::write(blocks) };
            self.fill(path[0], &children(line), true);
            return Ok(());
        }
        let (mut types, top) =
            (self.convert(blocks), path.len().saturating_sub(2 + usize::from(is_blocknote)));
        let is_item = |it: &&TypeNode<'_>| {
            ["blockContainer", "listItem", "list_item", "taskItem", "listitem"]
                .contains(&it.lexical_type().unwrap_or(it.name))
        };
        // The items of a matching list join the existing list.
        let item = path[..=top].iter().position(is_item);
        let item = item.filter(|at| is_blocknote || types.iter().all(|new| is_same_list(new, path[at + 1])));
        if item.is_some() || is_blocknote {
            types = children(types);
        }
        let mut at = item.unwrap_or(top);
        // Lexical stores a nested list in the item after its parent.
        let next = path[at + 1].child_types().skip_while(|it| it.id != path[at].id).nth(1);
        let nested =
            next.filter(|it| item.is_some() && it.child_types().any(|it| it.lexical_type() == Some("list")));
        if replaces && (nested.is_some() || plain_text::extract(path[at]) != plain_text::extract(path[0])) {
            let reason =
                "This would also replace the blocks around or below the text. Send a single paragraph.";
            return Err(RichTextError::invalid(reason));
        }
        if replaces && !types.is_empty() {
            self.losses.check(path[at])?;
        }
        while replaces && types.is_empty() && path[at + 1].children.len() == 1 {
            if at == top {
                self.write_top_level(&[], true);
                return Ok(());
            }
            at += 1;
        }
        let parent = self.parent(path[at + 1]);
        let ids = self.tree.items.all(parent, None).into_iter().map(|it| it.id);
        let mut rest = ids.skip_while(|id| Some(*id) != nested.unwrap_or(path[at]).id);
        encode::insert(&mut self.out, parent, (rest.next(), rest.next()), &types);
        path[at].id.filter(|_| replaces).inspect(|id| self.out.delete_range(*id, 1));
        Ok(())
    }

    /// Appends children to a type, or replaces its children.
    fn fill(&mut self, node: &TypeNode<'a>, children: &[NewChild], replaces: bool) {
        let parent = self.parent(node);
        if replaces {
            self.tree.items.live(parent, None).iter().for_each(|it| self.out.delete_range(it.id, it.len));
        }
        encode::insert(&mut self.out, parent, (self.tree.items.last(parent), None), children);
    }

    /// Converts blocks to shared types. BlockNote's are wrapped in a group.
    fn convert(&self, blocks: &[RichTextNode]) -> Vec<NewChild> {
        match self.root.dialect {
            Dialect::BlockNote if !blocks.is_empty() => prosemirror::write(&[RichTextNode::new(
                "blockGroup",
                blocknote::to_containers(blocks, self.first, self.is_all),
            )]),
            Dialect::Tiptap | Dialect::BlockNote => prosemirror::write(blocks),
            Dialect::Lexical => lexical::write(blocks),
        }
    }

    fn parent(&self, node: &TypeNode<'a>) -> Parent<'a> {
        node.id.map_or(Parent::Root(self.root.name), Parent::Type)
    }
}

/// Returns the blocks that contain a type, from the innermost one to `node`.
pub(super) fn path_to<'t, 'a>(node: &'t TypeNode<'a>, id: Id) -> Option<Vec<&'t TypeNode<'a>>> {
    let mut path =
        if node.id == Some(id) { Vec::new() } else { node.child_types().find_map(|it| path_to(it, id))? };
    path.extend((!path.is_empty() || !is_inline(node)).then_some(node));
    Some(path)
}

/// Returns the text of a single paragraph without any formatting.
fn bare_text(blocks: &[RichTextNode]) -> Option<String> {
    let [block] = blocks else { return None };
    let is_bare = block.children().iter().all(|it| it.text.is_some() && it.marks.is_empty());
    (is_bare && block.kind == "paragraph" && block.attrs.is_none()).then(|| block.text_content())
}

fn is_same_list(new: &NewChild, old: &TypeNode<'_>) -> bool {
    let NewChild::Type { name, attributes, .. } = new else { return false };
    let list_type = attributes.iter().find(|(key, _)| key == "__listType").and_then(|(_, it)| it.as_str());
    name == old.name && list_type == old.string("__listType")
}

fn children(types: Vec<NewChild>) -> Vec<NewChild> {
    let unwrap = |it| if let NewChild::Type { children, .. } = it { children } else { Vec::new() };
    types.into_iter().flat_map(unwrap).collect()
}

fn several_blocks() -> RichTextError {
    RichTextError::invalid("The search text must be inside one block of this root.")
}
