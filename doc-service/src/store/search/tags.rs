//! The tags by which an index selects documents. They only find candidates, and never grant access.

use crate::auth::scope::root_document;
use crate::store::catalog::Meta;

/// Prefixes of [`Tag::SharedFolder`] and [`Tag::LinksTo`].
pub(super) const SHARED_FOLDER: &str = "inherits:";
pub(super) const LINKS_TO: &str = "links:";

/// A property of a document.
#[derive(Debug, Clone, Copy)]
pub enum Tag<'a> {
    /// Everyone in the workspace has access.
    Everyone,
    /// This member owns it.
    Owner(&'a str),
    /// It is shared with this member.
    SharedWith(&'a str),
    /// It inherits from the shared folder with this id.
    SharedFolder(&'a str),
    /// It is in this folder or in a subfolder.
    Folder(&'a str),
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
    /// It is in a folder of templates.
    Template,
    /// It could not be read when it was indexed.
    Damaged,
}

impl Tag<'_> {
    pub(super) fn name(self) -> String {
        let (prefix, value) = match self {
            Tag::Everyone => ("everyone", ""),
            Tag::Owner(id) => ("owner:", id),
            Tag::SharedWith(id) => ("shared:", id),
            Tag::SharedFolder(id) => (SHARED_FOLDER, id),
            Tag::Folder(path) => ("folder:", path),
            Tag::Payer(id) => ("payer:", id),
            Tag::Subdocument => ("subdocument", ""),
            Tag::Root(id) => ("root:", id),
            Tag::Id(id) => ("id:", id),
            Tag::Below(prefix) => ("below:", prefix),
            Tag::Named(key) => ("named:", key),
            Tag::LinksTo(key) => (LINKS_TO, key),
            Tag::Template => ("template", ""),
            Tag::Damaged => ("damaged", ""),
        };
        [prefix, value].concat()
    }
}

/// Returns a document's tags.
pub(super) fn for_document(meta: &Meta, payer: &str) -> Vec<String> {
    let root = root_document(&meta.id);
    let mut tags = vec![Tag::Owner(&meta.sharing.owner), Tag::Payer(payer), Tag::Folder(&meta.folder)];
    tags.extend(meta.folder.match_indices('/').map(|(at, _)| Tag::Folder(&meta.folder[..at])));
    tags.extend(meta.id.as_str().match_indices('/').map(|(at, _)| Tag::Below(&meta.id.as_str()[..at])));
    tags.extend(meta.sharing.people.keys().map(|id| Tag::SharedWith(id)));
    tags.extend(meta.shared_folders.iter().map(|id| Tag::SharedFolder(id)));
    tags.extend(meta.damaged.then_some(Tag::Damaged));
    tags.extend(
        meta.folder.split('/').any(|it| it.eq_ignore_ascii_case("templates")).then_some(Tag::Template),
    );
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
