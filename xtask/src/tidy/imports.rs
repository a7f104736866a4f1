//! Checks imports between the files of a crate: no large circles, and none from a floor above.
//!
//! A file imports a name from the file that defines it. The name can stand in a `use` or in a path. A file
//! that only passes a name on (`pub use`) does not import it. Tests do not count.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::Peekable;

/// Most files in a circle. In a larger one, nobody can read one file without all others.
const CIRCLE_FILES_MAX: usize = 10;

/// The modules of a crate, floor by floor from the ground up. No module imports from a floor above its own.
type Floors = &'static [&'static [&'static str]];

/// The crates with floors.
const FLOORS: &[(&str, Floors)] = &[("cluster", NODE_FLOORS), ("doc-service", SERVICE_FLOORS)];

const NODE_FLOORS: Floors = &[
    &["config", "glob", "keyspace", "peer", "rdb", "system", "tls", "topology"],
    &["engine"],
    &["acl", "command", "pubsub"],
    &["bus", "log"],
    &["node"],
    &["commit", "proxy", "replication", "slot_migration"],
    &["server"],
    &["start"],
    &["machine", "process", "rebalance", "repair"],
];

const SERVICE_FLOORS: Floors = &[
    &["runtime"],
    &["auth"],
    &["store"],
    &["config"],
    &["room"],
    &["local_node", "service"],
    &["replica"],
    &["api"],
    &["cli"],
    &["start"],
];

/// The names of a path.
type Path<'t> = Vec<&'t str>;

/// A file of a crate.
struct File<'t> {
    name: &'t str,
    module: Path<'t>,
    /// Paths from `use`, by their names in this file.
    uses: BTreeMap<&'t str, Path<'t>>,
    /// Names from `pub use`.
    hands_on: BTreeSet<&'t str>,
    /// Other paths and names in the code.
    paths: BTreeSet<Path<'t>>,
}

/// The files of one crate and their imports.
struct Crate<'t> {
    files: Vec<File<'t>>,
    by_module: BTreeMap<Path<'t>, usize>,
}

/// Imports from one file to another, with the imported names.
type Arrows<'t> = BTreeMap<(usize, usize), BTreeSet<&'t str>>;

/// Checks all crates. Each file has its path in the repository, and its text.
pub(super) fn check(files: &[(String, String)], faults: &mut Vec<String>) {
    let mut crates: BTreeMap<&str, Vec<(&str, &str)>> = BTreeMap::new();
    for (name, text) in files {
        if let Some((root, _)) = name.split_once("/src/").filter(|_| !is_test(name)) {
            crates.entry(root).or_default().push((name.as_str(), text.as_str()));
        }
    }
    for (root, files) in crates {
        let all = Crate::of(&files);
        let arrows = all.arrows();
        all.check_circles(&arrows, faults);
        if let Some((_, floors)) = FLOORS.iter().find(|(name, _)| *name == root) {
            all.check_floors(floors, &arrows, faults);
        }
    }
}

fn is_test(name: &str) -> bool {
    let ends = ["/tests.rs", "_tests.rs", "_test.rs"].iter().any(|end| name.ends_with(end));
    ends || name.contains("/tests/") || name.contains("/testing/")
}

impl<'t> Crate<'t> {
    fn of(files: &[(&'t str, &'t str)]) -> Crate<'t> {
        let files: Vec<File<'t>> = files.iter().map(|&(name, text)| File::of(name, text)).collect();
        let by_module = files.iter().enumerate().map(|(at, file)| (file.module.clone(), at)).collect();
        Crate { files, by_module }
    }

    fn arrows(&self) -> Arrows<'t> {
        let mut arrows = Arrows::new();
        for (from, file) in self.files.iter().enumerate() {
            let named = |name: &str| file.paths.iter().any(|path| path.as_slice() == [name]);
            let uses = file.uses.iter().filter(|(name, _)| !file.hands_on.contains(*name) || named(name));
            let uses = uses.filter_map(|(_, path)| self.absolute(file, path));
            let paths = file.paths.iter().filter(|path| path.len() > 1).filter_map(|path| {
                let mut whole = file.uses.get(path[0]).cloned().unwrap_or_default();
                whole.extend(&path[usize::from(!whole.is_empty())..]);
                self.absolute(file, &whole)
            });
            for path in uses.chain(paths) {
                if let Some((to, name)) = self.definer(path)
                    && to != from
                {
                    arrows.entry((from, to)).or_default().insert(name);
                }
            }
        }
        arrows
    }

    /// The path from the root of the crate. `None` if it leads to another crate.
    fn absolute(&self, file: &File<'t>, path: &[&'t str]) -> Option<Path<'t>> {
        let mut module = file.module.clone();
        let mut rest = path;
        while let Some((first, behind)) = rest.split_first() {
            match *first {
                "crate" => module.clear(),
                "self" => {}
                "super" => drop(module.pop()),
                _ => break,
            }
            rest = behind;
        }
        let whole: Path<'t> = module.iter().chain(rest).copied().collect();
        let is_child = rest.first().is_some_and(|_| self.by_module.contains_key(&whole[..module.len() + 1]));
        (rest.len() < path.len() || is_child).then_some(whole)
    }

    /// The file that defines the name of a path, and that name. `None` for a module.
    fn definer(&self, mut path: Path<'t>) -> Option<(usize, &'t str)> {
        loop {
            let depth = (0..=path.len()).rev().find(|&depth| self.by_module.contains_key(&path[..depth]))?;
            let (file, name) = (self.by_module[&path[..depth]], *path.get(depth)?);
            let owner = &self.files[file];
            let next = owner.uses.get(name).filter(|_| owner.hands_on.contains(name));
            match next.and_then(|next| self.absolute(owner, next)) {
                Some(next) if !path.starts_with(&next) => path.splice(..=depth, next),
                _ => return Some((file, name)),
            };
        }
    }

    fn check_circles(&self, arrows: &Arrows<'t>, faults: &mut Vec<String>) {
        let reached: Vec<BTreeSet<usize>> = (0..self.files.len()).map(|from| reach(arrows, from)).collect();
        let mut told = BTreeSet::new();
        for from in 0..self.files.len() {
            let circle: BTreeSet<usize> =
                reached[from].iter().copied().filter(|&other| reached[other].contains(&from)).collect();
            if circle.len() <= CIRCLE_FILES_MAX || !told.insert(circle.clone()) {
                continue;
            }
            let inside = arrows.iter().filter(|((from, to), _)| circle.contains(from) && circle.contains(to));
            let lines: Vec<String> = inside.map(|(&arrow, names)| self.told(arrow, names)).collect();
            faults.push(format!(
                "{} files import each other in a circle; {CIRCLE_FILES_MAX} are the most:\n{}",
                circle.len(),
                lines.join("\n")
            ));
        }
    }

    fn check_floors(&self, floors: Floors, arrows: &Arrows<'t>, faults: &mut Vec<String>) {
        let floor = |file: &File<'t>| {
            let Some(module) = file.module.first() else { return Some(floors.len()) };
            floors.iter().position(|floor| floor.contains(module))
        };
        for file in self.files.iter().filter(|file| floor(file).is_none()) {
            faults.push(format!("{}: stands on no floor (FLOORS in xtask/src/tidy/imports.rs)", file.name));
        }
        for (&(from, to), names) in arrows {
            if floor(&self.files[from]) < floor(&self.files[to]) {
                faults.push(format!("an import from a floor above:{}", self.told((from, to), names)));
            }
        }
    }

    fn told(&self, (from, to): (usize, usize), names: &BTreeSet<&str>) -> String {
        let names: Vec<&str> = names.iter().copied().collect();
        format!("  {} takes {} from {}", self.files[from].name, names.join(", "), self.files[to].name)
    }
}

/// All files from which a file imports, directly or not.
fn reach(arrows: &Arrows<'_>, from: usize) -> BTreeSet<usize> {
    let (mut reached, mut next) = (BTreeSet::new(), vec![from]);
    while let Some(file) = next.pop() {
        let new = arrows.range((file, 0)..=(file, usize::MAX)).map(|((_, to), _)| *to);
        next.extend(new.filter(|&to| reached.insert(to)));
    }
    reached
}

impl<'t> File<'t> {
    fn of(name: &'t str, text: &'t str) -> File<'t> {
        let inside = name.split_once("/src/").map_or(name, |(_, inside)| inside).trim_end_matches(".rs");
        let mut module: Path<'t> = inside.split('/').collect();
        module.pop_if(|last| matches!(*last, "mod" | "lib" | "main"));
        let mut file =
            File { name, module, uses: BTreeMap::new(), hands_on: BTreeSet::new(), paths: BTreeSet::new() };
        file.read(text);
        file
    }

    fn read(&mut self, text: &'t str) {
        let words = words(product(text));
        let mut words = words.iter().copied().peekable();
        let mut is_pub = false;
        while let Some(word) = words.next() {
            match word {
                // Not the `use<'_>` of a type.
                "use" if words.peek() != Some(&"<") => {
                    let mut found = Vec::new();
                    read_use(&mut words, &mut Vec::new(), &mut found);
                    for (name, path) in found {
                        self.uses.insert(name, path);
                        if is_pub {
                            self.hands_on.insert(name);
                        }
                    }
                }
                "." => drop(words.next()),
                _ if is_name(word) => {
                    let mut path = vec![word];
                    while words.next_if_eq(&"::").is_some() {
                        path.extend(words.next_if(|word| is_name(word)));
                    }
                    self.paths.insert(path);
                }
                _ => {}
            }
            // `pub(crate) use` is read as `pub`, `(`, `crate`, `)`, `use`.
            is_pub = word == "pub" || is_pub && matches!(word, "(" | "crate" | "super" | "in" | ")");
        }
    }
}

/// Reads one tree of a `use`, up to the sign behind it.
fn read_use<'t>(
    words: &mut Peekable<impl Iterator<Item = &'t str>>,
    path: &mut Path<'t>,
    found: &mut Vec<(&'t str, Path<'t>)>,
) {
    let depth = path.len();
    let mut name = None;
    while let Some(word) = words.next_if(|word| !matches!(*word, "," | "}" | ";")) {
        match word {
            "::" => {}
            "as" => name = words.next(),
            "{" => {
                while words.peek().is_some_and(|word| !matches!(*word, "}" | ";")) {
                    read_use(words, path, found);
                    words.next_if_eq(&",");
                }
                words.next();
                return path.truncate(depth);
            }
            _ => path.push(word),
        }
    }
    path.pop_if(|last| *last == "self");
    if let Some(last) = path.last() {
        found.push((name.unwrap_or(last), path.clone()));
    }
    path.truncate(depth);
}

/// The part of a file before its tests.
fn product(text: &str) -> &str {
    let is_test = |line: &str| line.starts_with("#[cfg(") && line.contains("test");
    let lines = text.split_inclusive('\n').take_while(|line| !is_test(line));
    &text[..lines.map(str::len).sum()]
}

fn is_name(word: &str) -> bool {
    word.starts_with(|first: char| first.is_alphabetic() || first == '_')
}

/// The words and signs of a program, without comments and strings.
fn words(mut text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    while let Some(first) = text.chars().next() {
        let behind = |end: &str| text[1..].find(end).map_or(text.len(), |at| 1 + at + end.len());
        let letters =
            text.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(text.len());
        let raw = ["r\"", "r#\"", "br\"", "br#\""].iter().find(|begin| text.starts_with(**begin));
        let (len, is_word) = match first {
            '/' if text.starts_with("//") => (behind("\n"), false),
            '/' if text.starts_with("/*") => (behind("*/"), false),
            '"' => (text_len(text), false),
            '\'' => (letter_len(text), false),
            _ if raw.is_some_and(|begin| begin.contains('#')) => (behind("\"#"), false),
            'r' if raw.is_some() => (2 + text[2..].find('"').map_or(0, |at| at + 1), false),
            _ if letters > 0 => (letters, true),
            ':' if text.starts_with("::") => (2, true),
            _ => (first.len_utf8(), !first.is_whitespace()),
        };
        let (word, rest) = text.split_at(len.min(text.len()));
        words.extend(is_word.then_some(word));
        text = rest;
    }
    words
}

/// Length of a string with its quotes.
fn text_len(text: &str) -> usize {
    let mut escaped = false;
    let end = text.char_indices().skip(1).find(|(_, letter)| {
        let ends = *letter == '"' && !escaped;
        escaped = *letter == '\\' && !escaped;
        ends
    });
    end.map_or(text.len(), |(at, _)| at + 1)
}

/// Length of a character with its quotes, or of the quote before a lifetime.
fn letter_len(text: &str) -> usize {
    let mut letters = text.char_indices().skip(1);
    match (letters.next(), letters.next()) {
        (Some((_, '\\')), Some((at, escaped))) => {
            let from = at + escaped.len_utf8();
            text[from..].find('\'').map_or(text.len(), |end| from + end + 1)
        }
        (Some(_), Some((at, '\''))) => at + 1,
        _ => 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn faults(files: &[(&str, &str)]) -> Vec<String> {
        let files: Vec<_> =
            files.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
        let mut faults = Vec::new();
        check(&files, &mut faults);
        faults
    }

    /// Files of a crate of which each imports from the next, and the last from the first.
    fn circle(count: usize) -> Vec<(String, String)> {
        let name = |number| format!("shared/src/f{number}.rs");
        (0..count).map(|at| (name(at), format!("use crate::f{}::Name;", (at + 1) % count))).collect()
    }

    #[test]
    fn a_circle_of_too_many_files_is_told_with_what_ties_it() {
        for (count, is_fault) in [(CIRCLE_FILES_MAX, false), (CIRCLE_FILES_MAX + 1, true)] {
            let mut faults = Vec::new();
            check(&circle(count), &mut faults);
            assert_eq!(faults.len(), usize::from(is_fault), "{faults:?}");
            assert!(
                faults
                    .iter()
                    .all(|fault| fault.contains("shared/src/f3.rs takes Name from shared/src/f4.rs"))
            );
        }
    }

    #[test]
    fn commands_on_keys_do_not_know_the_node() {
        let node = ("cluster/src/node/mod.rs", "pub struct Node;");
        let above = |text| faults(&[node, ("cluster/src/command/list.rs", text)]).len();
        assert_eq!(above("use crate::node::Node;"), 1);
        assert_eq!(above("use crate::{keyspace, node::{self, Other}};\nfn f(node: &node::Node) {}"), 1);
        assert_eq!(above("fn f(node: &crate::node::Node) {}"), 1);
        assert_eq!(above("fn f(node: &super::super::node::Node) {}"), 1);
        assert_eq!(above("//! [`crate::node::Node`]\nconst A: &str = \"crate::node::Node\";"), 0);
        assert_eq!(above("#[cfg(test)]\nmod tests { use crate::node::Node; }"), 0);
        assert_eq!(faults(&[("cluster/src/attic.rs", "")]).len(), 1, "it stands on no floor");
    }

    #[test]
    fn a_room_does_not_know_the_service() {
        let service = ("doc-service/src/service.rs", "pub struct Service;");
        assert_eq!(
            faults(&[service, ("doc-service/src/room/state.rs", "use crate::service::Service;")]).len(),
            1
        );
        assert!(
            faults(&[service, ("doc-service/src/api/http/mod.rs", "use crate::service::Service;")])
                .is_empty()
        );
    }

    #[test]
    fn a_name_that_is_handed_on_comes_from_who_defines_it() {
        let files = [
            ("cluster/src/server/mod.rs", "pub use self::blocked::BlockedOn;"),
            ("cluster/src/server/blocked.rs", "pub struct BlockedOn;"),
            ("cluster/src/config.rs", "use crate::server::BlockedOn;"),
        ];
        let faults = faults(&files);
        assert_eq!(faults.len(), 1);
        assert!(
            faults[0].ends_with("cluster/src/config.rs takes BlockedOn from cluster/src/server/blocked.rs"),
            "{faults:?}"
        );
    }

    #[test]
    fn words_are_read_without_texts_letters_and_comments() {
        let text = "a::b /* c */ \"d \\\" e\" 'f' '\\'' &'g r#\"h \" i\"# b\"j\" // k\nl";
        assert_eq!(words(text), ["a", "::", "b", "&", "g", "b", "l"]);
    }
}
