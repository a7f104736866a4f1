//! Checks that a crate has no large import cycles, and that no file imports from a higher layer.
//!
//! A name used through a `use` declaration or a path counts as an import from the file that defines it. A
//! re-export (`pub use`) is not an import. Tests are ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::Peekable;

/// Maximum number of files in an import cycle. Larger cycles are hard to understand, because each file
/// depends on all the others.
const CIRCLE_FILES_MAX: usize = 10;

/// A crate's modules by layer, from the bottom up. No module imports from a higher layer.
type Layers = &'static [&'static [&'static str]];

/// The crates whose modules are organized into layers.
const FLOORS: &[(&str, Layers)] = &[("cluster", NODE_FLOORS), ("doc-service", SERVICE_FLOORS)];

const NODE_FLOORS: Layers = &[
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

const SERVICE_FLOORS: Layers = &[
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

/// The segments of a path.
type Path<'t> = Vec<&'t str>;

/// A source file in a crate.
struct File<'t> {
    name: &'t str,
    module: Path<'t>,
    /// Imported paths, by local name.
    uses: BTreeMap<&'t str, Path<'t>>,
    /// Names re-exported with `pub use`.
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
type ImportEdges<'t> = BTreeMap<(usize, usize), BTreeSet<&'t str>>;

/// Checks all crates. Each file is given as a repository path and its contents.
pub(super) fn check(files: &[(String, String)], faults: &mut Vec<String>) {
    let mut crates: BTreeMap<&str, Vec<(&str, &str)>> = BTreeMap::new();
    for (name, text) in files {
        if let Some((root, _)) = name.split_once("/src/").filter(|_| !is_test(name)) {
            crates.entry(root).or_default().push((name.as_str(), text.as_str()));
        }
    }
    for (root, files) in crates {
        let all = Crate::from_files(&files);
        let arrows = all.import_edges();
        all.check_cycles(&arrows, faults);
        if let Some((_, floors)) = FLOORS.iter().find(|(name, _)| *name == root) {
            all.check_layers(floors, &arrows, faults);
        }
    }
}

fn is_test(name: &str) -> bool {
    let ends = ["/tests.rs", "_tests.rs", "_test.rs"].iter().any(|end| name.ends_with(end));
    ends || name.contains("/tests/") || name.contains("/testing/")
}

impl<'t> Crate<'t> {
    fn from_files(files: &[(&'t str, &'t str)]) -> Crate<'t> {
        let files: Vec<File<'t>> = files.iter().map(|&(name, text)| File::parse(name, text)).collect();
        let by_module = files.iter().enumerate().map(|(at, file)| (file.module.clone(), at)).collect();
        Crate { files, by_module }
    }

    fn import_edges(&self) -> ImportEdges<'t> {
        let mut arrows = ImportEdges::new();
        for (from, file) in self.files.iter().enumerate() {
            let named = |name: &str| file.paths.iter().any(|path| path.as_slice() == [name]);
            let uses = file.uses.iter().filter(|(name, _)| !file.hands_on.contains(*name) || named(name));
            let uses = uses.filter_map(|(_, path)| self.absolute_path(file, path));
            let paths = file.paths.iter().filter(|path| path.len() > 1).filter_map(|path| {
                let mut whole = file.uses.get(path[0]).cloned().unwrap_or_default();
                whole.extend(&path[usize::from(!whole.is_empty())..]);
                self.absolute_path(file, &whole)
            });
            for path in uses.chain(paths) {
                if let Some((to, name)) = self.find_definition(path)
                    && to != from
                {
                    arrows.entry((from, to)).or_default().insert(name);
                }
            }
        }
        arrows
    }

    /// Resolves a path relative to the crate root. Returns `None` if it points to another crate.
    fn absolute_path(&self, file: &File<'t>, path: &[&'t str]) -> Option<Path<'t>> {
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

    /// Returns the name of the item that a path refers to and the file that defines it, or `None` if the path
    /// refers to a module.
    fn find_definition(&self, mut path: Path<'t>) -> Option<(usize, &'t str)> {
        loop {
            let depth = (0..=path.len()).rev().find(|&depth| self.by_module.contains_key(&path[..depth]))?;
            let (file, name) = (self.by_module[&path[..depth]], *path.get(depth)?);
            let owner = &self.files[file];
            let next = owner.uses.get(name).filter(|_| owner.hands_on.contains(name));
            match next.and_then(|next| self.absolute_path(owner, next)) {
                Some(next) if !path.starts_with(&next) => path.splice(..=depth, next),
                _ => return Some((file, name)),
            };
        }
    }

    fn check_cycles(&self, arrows: &ImportEdges<'t>, faults: &mut Vec<String>) {
        let reached: Vec<BTreeSet<usize>> =
            (0..self.files.len()).map(|from| reachable_files(arrows, from)).collect();
        let mut reported = BTreeSet::new();
        for from in 0..self.files.len() {
            let circle: BTreeSet<usize> =
                reached[from].iter().copied().filter(|&other| reached[other].contains(&from)).collect();
            if circle.len() <= CIRCLE_FILES_MAX || !reported.insert(circle.clone()) {
                continue;
            }
            let inside = arrows.iter().filter(|((from, to), _)| circle.contains(from) && circle.contains(to));
            let lines: Vec<String> = inside.map(|(&arrow, names)| self.describe_edge(arrow, names)).collect();
            faults.push(format!(
                "{} files form an import cycle (the limit is {CIRCLE_FILES_MAX}):\n{}",
                circle.len(),
                lines.join("\n")
            ));
        }
    }

    fn check_layers(&self, floors: Layers, arrows: &ImportEdges<'t>, faults: &mut Vec<String>) {
        let floor = |file: &File<'t>| {
            let Some(module) = file.module.first() else { return Some(floors.len()) };
            floors.iter().position(|floor| floor.contains(module))
        };
        for file in self.files.iter().filter(|file| floor(file).is_none()) {
            faults.push(format!(
                "{}: not assigned to a layer (see FLOORS in xtask/src/tidy/imports.rs)",
                file.name
            ));
        }
        for (&(from, to), names) in arrows {
            if floor(&self.files[from]) < floor(&self.files[to]) {
                faults.push(format!("import from a higher layer:{}", self.describe_edge((from, to), names)));
            }
        }
    }

    fn describe_edge(&self, (from, to): (usize, usize), names: &BTreeSet<&str>) -> String {
        let names: Vec<&str> = names.iter().copied().collect();
        format!("  {} imports {} from {}", self.files[from].name, names.join(", "), self.files[to].name)
    }
}

/// All files that a file imports from, directly or transitively.
fn reachable_files(arrows: &ImportEdges<'_>, from: usize) -> BTreeSet<usize> {
    let (mut reached, mut next) = (BTreeSet::new(), vec![from]);
    while let Some(file) = next.pop() {
        let new = arrows.range((file, 0)..=(file, usize::MAX)).map(|((_, to), _)| *to);
        next.extend(new.filter(|&to| reached.insert(to)));
    }
    reached
}

impl<'t> File<'t> {
    fn parse(name: &'t str, text: &'t str) -> File<'t> {
        let inside = name.split_once("/src/").map_or(name, |(_, inside)| inside).trim_end_matches(".rs");
        let mut module: Path<'t> = inside.split('/').collect();
        module.pop_if(|last| matches!(*last, "mod" | "lib" | "main"));
        let mut file =
            File { name, module, uses: BTreeMap::new(), hands_on: BTreeSet::new(), paths: BTreeSet::new() };
        file.read(text);
        file
    }

    fn read(&mut self, text: &'t str) {
        let tokens = tokenize(strip_tests(text));
        let mut tokens = tokens.iter().copied().peekable();
        let mut is_pub = false;
        while let Some(word) = tokens.next() {
            match word {
                // Ignore `use<'_>` bounds in types.
                "use" if tokens.peek() != Some(&"<") => {
                    let mut found = Vec::new();
                    read_use(&mut tokens, &mut Vec::new(), &mut found);
                    for (name, path) in found {
                        self.uses.insert(name, path);
                        if is_pub {
                            self.hands_on.insert(name);
                        }
                    }
                }
                "." => drop(tokens.next()),
                _ if is_identifier(word) => {
                    let mut path = vec![word];
                    while tokens.next_if_eq(&"::").is_some() {
                        path.extend(tokens.next_if(|word| is_identifier(word)));
                    }
                    self.paths.insert(path);
                }
                _ => {}
            }
            // `pub(crate) use` is tokenized as `pub`, `(`, `crate`, `)`, `use`.
            is_pub = word == "pub" || is_pub && matches!(word, "(" | "crate" | "super" | "in" | ")");
        }
    }
}

/// Parses one `use` tree, up to the delimiter that follows it.
fn read_use<'t>(
    tokens: &mut Peekable<impl Iterator<Item = &'t str>>,
    path: &mut Path<'t>,
    found: &mut Vec<(&'t str, Path<'t>)>,
) {
    let depth = path.len();
    let mut name = None;
    while let Some(word) = tokens.next_if(|word| !matches!(*word, "," | "}" | ";")) {
        match word {
            "::" => {}
            "as" => name = tokens.next(),
            "{" => {
                while tokens.peek().is_some_and(|word| !matches!(*word, "}" | ";")) {
                    read_use(tokens, path, found);
                    tokens.next_if_eq(&",");
                }
                tokens.next();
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
fn strip_tests(text: &str) -> &str {
    let is_test = |line: &str| line.starts_with("#[cfg(") && line.contains("test");
    let lines = text.split_inclusive('\n').take_while(|line| !is_test(line));
    &text[..lines.map(str::len).sum()]
}

fn is_identifier(word: &str) -> bool {
    word.starts_with(|first: char| first.is_alphabetic() || first == '_')
}

/// Tokenizes source code, skipping comments and strings.
fn tokenize(mut text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    while let Some(first) = text.chars().next() {
        let behind = |end: &str| text[1..].find(end).map_or(text.len(), |at| 1 + at + end.len());
        let letters =
            text.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(text.len());
        let raw = ["r\"", "r#\"", "br\"", "br#\""].iter().find(|begin| text.starts_with(**begin));
        let (len, is_word) = match first {
            '/' if text.starts_with("//") => (behind("\n"), false),
            '/' if text.starts_with("/*") => (behind("*/"), false),
            '"' => (string_literal_len(text), false),
            '\'' => (char_literal_len(text), false),
            _ if raw.is_some_and(|begin| begin.contains('#')) => (behind("\"#"), false),
            'r' if raw.is_some() => (2 + text[2..].find('"').map_or(0, |at| at + 1), false),
            _ if letters > 0 => (letters, true),
            ':' if text.starts_with("::") => (2, true),
            _ => (first.len_utf8(), !first.is_whitespace()),
        };
        let (word, rest) = text.split_at(len.min(text.len()));
        tokens.extend(is_word.then_some(word));
        text = rest;
    }
    tokens
}

/// Length of a string literal, including quotes.
fn string_literal_len(text: &str) -> usize {
    let mut escaped = false;
    let end = text.char_indices().skip(1).find(|(_, letter)| {
        let ends = *letter == '"' && !escaped;
        escaped = *letter == '\\' && !escaped;
        ends
    });
    end.map_or(text.len(), |(at, _)| at + 1)
}

/// Length of a character literal including quotes, or of a lifetime's leading quote.
fn char_literal_len(text: &str) -> usize {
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

    fn violations(files: &[(&str, &str)]) -> Vec<String> {
        let files: Vec<_> =
            files.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
        let mut faults = Vec::new();
        check(&files, &mut faults);
        faults
    }

    /// Generates a set of files whose imports form a cycle.
    fn import_cycle(count: usize) -> Vec<(String, String)> {
        let name = |number| format!("shared/src/f{number}.rs");
        (0..count).map(|at| (name(at), format!("use crate::f{}::Name;", (at + 1) % count))).collect()
    }

    #[test]
    fn error_for_a_large_import_cycle_lists_the_imports() {
        for (count, is_fault) in [(CIRCLE_FILES_MAX, false), (CIRCLE_FILES_MAX + 1, true)] {
            let mut faults = Vec::new();
            check(&import_cycle(count), &mut faults);
            assert_eq!(faults.len(), usize::from(is_fault), "{faults:?}");
            assert!(
                faults
                    .iter()
                    .all(|fault| fault.contains("shared/src/f3.rs imports Name from shared/src/f4.rs"))
            );
        }
    }

    #[test]
    fn key_commands_cannot_import_the_node_module() {
        let node = ("cluster/src/node/mod.rs", "pub struct Node;");
        let above = |text| violations(&[node, ("cluster/src/command/list.rs", text)]).len();
        assert_eq!(above("use crate::node::Node;"), 1);
        assert_eq!(above("use crate::{keyspace, node::{self, Other}};\nfn f(node: &node::Node) {}"), 1);
        assert_eq!(above("fn f(node: &crate::node::Node) {}"), 1);
        assert_eq!(above("fn f(node: &super::super::node::Node) {}"), 1);
        assert_eq!(above("//! [`crate::node::Node`]\nconst A: &str = \"crate::node::Node\";"), 0);
        assert_eq!(above("#[cfg(test)]\nmod tests { use crate::node::Node; }"), 0);
        assert_eq!(
            violations(&[("cluster/src/attic.rs", "")]).len(),
            1,
            "a module outside every layer should be reported"
        );
    }

    #[test]
    fn room_module_cannot_import_the_service() {
        let service = ("doc-service/src/service.rs", "pub struct Service;");
        assert_eq!(
            violations(&[service, ("doc-service/src/room/state.rs", "use crate::service::Service;")]).len(),
            1
        );
        assert!(
            violations(&[service, ("doc-service/src/api/http/mod.rs", "use crate::service::Service;")])
                .is_empty()
        );
    }

    #[test]
    fn reexport_resolves_to_the_defining_file() {
        let files = [
            ("cluster/src/server/mod.rs", "pub use self::blocked::BlockReason;"),
            ("cluster/src/server/blocked.rs", "pub struct BlockReason;"),
            ("cluster/src/config.rs", "use crate::server::BlockReason;"),
        ];
        let faults = violations(&files);
        assert_eq!(faults.len(), 1);
        assert!(
            faults[0]
                .ends_with("cluster/src/config.rs imports BlockReason from cluster/src/server/blocked.rs"),
            "{faults:?}"
        );
    }

    #[test]
    fn tokenizer_skips_strings_chars_and_comments() {
        let text = "a::b /* c */ \"d \\\" e\" 'f' '\\'' &'g r#\"h \" i\"# b\"j\" // k\nl";
        assert_eq!(tokenize(text), ["a", "::", "b", "&", "g", "b", "l"]);
    }
}
