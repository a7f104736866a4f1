//! The tags by which an index selects documents. They only find candidates, and never grant access.

use crate::auth::folders::{FolderTree, Place};
use crate::auth::scope::root_document;
use crate::store::catalog::Meta;

/// Prefixes of [`Tag::Within`] and [`Tag::LinksTo`].
pub(super) const WITHIN: &str = "within:";
pub(super) const LINKS_TO: &str = "links:";

/// A property of a document.
#[derive(Debug, Clone, Copy)]
pub enum Tag<'a> {
    /// Everyone in the workspace has access.
    Everyone,
    /// This member owns it. The id is empty if the team does.
    Owner(&'a str),
    /// It is shared with this member.
    SharedWith(&'a str),
    /// It is in the folder with this id or in a subfolder. The tag also names the folder's parent, so that
    /// an index can tell which of its entries a move has made obsolete.
    Within(&'a FolderTree, &'a str),
    /// It counts toward this member's budget.
    Payer(&'a str),
    /// It is a subdocument.
    Subdocument,
    /// It is a subdocument of this top-level document.
    Root(&'a str),
    /// It has this id. Only the text index has this tag.
    Id(&'a str),
    /// Its id starts with this prefix and a slash.
    Below(&'a str),
    /// One of its paths ends in this key.
    Named(&'a str),
    /// It has a link whose path ends in this key. Only the text index has this tag.
    LinksTo(&'a str),
    /// It is quarantined.
    Quarantined,
    /// It could not be read when it was indexed.
    Damaged,
}

impl Tag<'_> {
    pub(super) fn name(self) -> String {
        let (prefix, value) = match self {
            Tag::Everyone => ("everyone", ""),
            Tag::Owner(id) => ("owner:", id),
            Tag::SharedWith(id) => ("shared:", id),
            Tag::Within(tree, id) => {
                let parent = match tree.get(id).map(|folder| &folder.parent) {
                    Some(Place::Folder(id) | Place::Private(id)) => id,
                    Some(Place::Team(_)) => "team",
                    None => "",
                };
                return format!("{WITHIN}{id} {parent}");
            }
            Tag::Payer(id) => ("payer:", id),
            Tag::Subdocument => ("subdocument", ""),
            Tag::Root(id) => ("root:", id),
            Tag::Id(id) => ("id:", id),
            Tag::Below(prefix) => ("below:", prefix),
            Tag::Named(key) => ("named:", key),
            Tag::LinksTo(key) => (LINKS_TO, key),
            Tag::Quarantined => ("quarantined", ""),
            Tag::Damaged => ("damaged", ""),
        };
        [prefix, value].concat()
    }
}

/// Returns the tags for a document's folder and its parents.
pub(super) fn for_folders(meta: &Meta, tree: &FolderTree) -> Vec<String> {
    let parents = tree.lineage(&meta.folder_id).skip(1).map(|(id, _)| id);
    let own = Some(meta.folder_id.as_str()).filter(|id| !id.is_empty());
    own.into_iter().chain(parents).map(|id| Tag::Within(tree, id).name()).collect()
}

/// Returns a document's other tags.
pub(super) fn for_document(meta: &Meta, payer: &str, tree: &FolderTree) -> Vec<String> {
    let root = root_document(&meta.id);
    let owner = tree.root(&Place::containing(meta));
    let mut tags = vec![Tag::Owner(owner.member().unwrap_or_default()), Tag::Payer(payer)];
    tags.extend(meta.id.as_str().match_indices('/').map(|(at, _)| Tag::Below(&meta.id.as_str()[..at])));
    tags.extend(meta.sharing.people.keys().map(|id| Tag::SharedWith(id)));
    tags.extend(meta.quarantined.then_some(Tag::Quarantined));
    tags.extend(meta.damaged.then_some(Tag::Damaged));
    if root == meta.id {
        tags.extend(meta.sharing.workspace.map(|_| Tag::Everyone));
    } else {
        tags.extend([Tag::Subdocument, Tag::Root(root.as_str())]);
    }
    tags.into_iter().map(Tag::name).chain(for_paths(meta.paths(), |key| Tag::Named(key))).collect()
}

/// Returns a tag for the last key of each path.
pub(super) fn for_paths(
    paths: impl IntoIterator<Item = Vec<String>>,
    tag: fn(&str) -> Tag<'_>,
) -> Vec<String> {
    paths.into_iter().filter_map(|keys| Some(tag(keys.last()?).name())).collect()
}
