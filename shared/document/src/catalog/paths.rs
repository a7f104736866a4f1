//! The paths by which links refer to a document (`docs/decisions/links.md`).

use std::cmp::Reverse;

use super::Meta;
use super::search::normalize;

/// Maximum number of former paths per document. The oldest is dropped first.
const FORMER_PATHS_MAX: usize = 20;

/// Returns a hash (FNV-1a) of each segment of a path, ignoring case, accents and the extension. Former
/// paths are stored in this form, so that sharing a document does not display its earlier titles.
pub fn path_keys(path: &str) -> Vec<String> {
    let path = normalize(path);
    let stem = [".MD", ".MARKDOWN", ".HTML", ".HTM", ".DOCX"].iter().find_map(|it| path.strip_suffix(it));
    let segments = stem.unwrap_or(&path).split('/').map(str::trim).filter(|it| !["", ".", ".."].contains(it));
    let mix = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    segments.map(|it| format!("{:x}", it.bytes().fold(0xcbf2_9ce4_8422_2325, mix))).collect()
}

impl Meta {
    /// The folder and the title, such as `/Projects/Plan`.
    pub fn path(&self) -> String {
        format!("/{}/{}", self.folder, self.title).replacen("//", "/", 1)
    }

    /// Returns the [`path_keys`] of the current path, the former paths, and `/d/ID`.
    pub fn paths(&self) -> impl Iterator<Item = Vec<String>> {
        let former = self.former_paths.split_whitespace().map(|it| it.split('/').map(String::from).collect());
        [path_keys(&self.path())].into_iter().chain(former).chain([path_keys(&format!("d/{}", self.id))])
    }

    /// Returns the value of [`Meta::former_paths`] after a rename or a move.
    pub fn paths_after_move(&self) -> String {
        let current = path_keys(&self.path()).join("/");
        let older = self.former_paths.split_whitespace().filter(|it| *it != current);
        older.take(FORMER_PATHS_MAX - 1).fold(current.clone(), |all, path| all + " " + path)
    }

    /// Returns the document that a link in this one refers to, given the link's decoded path. As in Obsidian,
    /// the end of a path is enough, and the nearest match wins. Paths starting with `./` or `../` are exact.
    pub fn resolve_link<'m>(
        &self,
        link: &str,
        candidates: impl IntoIterator<Item = &'m Meta>,
    ) -> Option<&'m Meta> {
        let (keys, levels_up) = (path_keys(link), link.split('/').filter(|it| *it == "..").count());
        let mut folders: Vec<_> = self.paths().map(|it| it[..it.len().saturating_sub(1)].to_vec()).collect();
        // `/d` is not a folder, and a title can contain slashes.
        folders.pop();
        folders[0] = path_keys(&self.folder);
        let rank = |is_current: bool, path: Vec<String>| {
            let parent = path.strip_suffix(&keys[..]).filter(|_| !keys.is_empty())?;
            let base = folders.iter().position(|it| it[..it.len().saturating_sub(levels_up)] == *parent);
            let base = if link.starts_with('/') { parent.is_empty().then_some(0) } else { base };
            let shared =
                folders.iter().map(|it| it.iter().zip(parent).take_while(|(a, b)| a == b).count()).max();
            let is_match = base.is_some() || levels_up == 0 && !link.starts_with("./");
            is_match.then_some((base.map(Reverse), shared, is_current, Reverse(parent.len())))
        };
        let ranked = candidates.into_iter().filter_map(|meta| {
            let best = meta.paths().enumerate().filter_map(|(at, path)| rank(at == 0, path)).max()?;
            // Of two namesakes, one that was imported together with this document wins, and then the older.
            let age = (meta.created == self.created, Reverse(meta.created));
            Some(((best, link.ends_with(&meta.title), age, meta.id.as_str()), meta))
        });
        ranked.max_by_key(|(rank, _)| *rank).map(|(_, meta)| meta)
    }
}
