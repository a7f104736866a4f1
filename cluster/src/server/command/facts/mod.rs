//! Metadata of commands for clients: flags, categories, tips, keys, arguments, subcommands.
//!
//! The metadata are in `commands.txt`. Its first lines explain the format. [`access`]: what a request does
//! with its keys.

pub mod access;

use std::sync::LazyLock;

use crate::command::Args;

static FACTS: LazyLock<Vec<Facts>> = LazyLock::new(|| read(include_str!("commands.txt")).unwrap_or_default());

/// Metadata of a command or a subcommand (`config|get`), for COMMAND.
#[derive(Debug, Default)]
pub struct Facts {
    /// Name in lower case.
    pub name: &'static str,
    /// Number of arguments with the name, or with both names of a subcommand. A negative number is a minimum.
    pub arity: i64,
    /// Redis version that introduced it.
    pub since: &'static str,
    /// Flags as in COMMAND.
    pub flags: Vec<&'static str>,
    /// Flags for COMMAND DOCS.
    pub doc_flags: Vec<&'static str>,
    /// Redis version that deprecated it.
    pub deprecated_since: Option<&'static str>,
    /// ACL categories, with the `@`.
    pub categories: Vec<&'static str>,
    /// Tips for clients and proxies.
    pub tips: Vec<&'static str>,
    /// Positions of its keys.
    pub keys: Vec<KeyFacts>,
    /// Arguments.
    pub arguments: Vec<Argument>,
    /// Summary of a subcommand, one sentence.
    pub summary: &'static str,
}

/// Position of some keys of a command. The two steps are the beginning of the search, and the way to find the
/// keys from there. Each step is its kind, followed by its numbers and words.
#[derive(Debug, Default)]
pub struct KeyFacts {
    /// Kinds of access to these keys.
    pub flags: Vec<&'static str>,
    /// `index`, `keyword` or `unknown`.
    pub begin: Vec<&'static str>,
    /// `range`, `keynum` or `unknown`.
    pub find: Vec<&'static str>,
}

/// One argument, or a choice or group of several.
#[derive(Debug, Default)]
pub struct Argument {
    /// Display name.
    pub name: &'static str,
    /// Its type.
    pub kind: &'static str,
    /// Index of the [`KeyFacts`] for this argument.
    pub key: Option<i64>,
    /// The word before the argument, or the argument itself if it is a fixed word.
    pub token: Option<&'static str>,
    /// Redis version that introduced it.
    pub since: Option<&'static str>,
    /// Redis version that deprecated it.
    pub deprecated_since: Option<&'static str>,
    /// `optional`, `multiple`, `multiple_token`.
    pub flags: Vec<&'static str>,
    /// Arguments of a choice or group.
    pub parts: Vec<Argument>,
}

/// Returns the metadata of the command or subcommand with this name, in lower case.
pub fn of(name: &str) -> Option<&'static Facts> {
    FACTS.binary_search_by(|facts| facts.name.cmp(name)).ok().map(|at| &FACTS[at])
}

/// Returns the metadata of all commands and subcommands, sorted by name.
pub fn all() -> &'static [Facts] {
    &FACTS
}

/// Returns the subcommands of a command.
pub fn members(name: &str) -> impl Iterator<Item = &'static Facts> {
    let first = FACTS.partition_point(|facts| facts.name.bytes().lt(name.bytes().chain([b'|'])));
    FACTS[first..]
        .iter()
        .take_while(move |facts| facts.name.split_once('|').is_some_and(|(it, _)| it == name))
}

/// Returns the subcommand that a request of this command names, with its index among [`members`].
pub fn member(name: &str, args: &Args<'_>) -> Option<(usize, &'static Facts)> {
    members(name).enumerate().find(|(_, facts)| args.is(1, &facts.name[name.len() + 1..]))
}

/// Returns true if the subcommand of a request, or else its command, has this flag of COMMAND.
pub fn has_flag(name: &str, args: &Args<'_>, flag: &str) -> bool {
    let facts = member(name, args).map(|(_, facts)| facts).or_else(|| of(name));
    facts.is_some_and(|facts| facts.flags.contains(&flag))
}

impl Facts {
    /// Returns true if the command is in this ACL category. The name has no `@` and may be in upper or lower
    /// case.
    pub fn is_in(&self, category: &[u8]) -> bool {
        self.categories.iter().any(|known| known.as_bytes()[1..].eq_ignore_ascii_case(category))
    }

    /// Returns first key, last key and step, which clients before Redis 7 use. They exist only for keys at
    /// fixed positions.
    pub fn positions(&self) -> (i64, i64, i64) {
        let number = |words: &[&str], at: usize| words.get(at).and_then(|word| word.parse::<i64>().ok());
        let fixed = self.keys.first().and_then(|keys| {
            let (first, last) = (number(&keys.begin, 1)?, number(&keys.find, 1)?);
            let is_fixed = keys.begin[0] == "index" && keys.find[0] == "range";
            is_fixed.then_some((first, if last < 0 { last } else { first + last }, number(&keys.find, 2)?))
        });
        fixed.unwrap_or_default()
    }
}

/// Parses the metadata. Returns `None` if a line is malformed.
fn read(text: &'static str) -> Option<Vec<Facts>> {
    let mut all: Vec<Facts> = Vec::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        match line.strip_prefix("  ").map(|line| line.split_once(' ')) {
            None => all.push(command(line)?),
            Some(Some(("keys", words))) => all.last_mut()?.keys.push(keys(words)),
            Some(Some(("takes", words))) => all.last_mut()?.arguments = arguments(&mut Cursor(words))?,
            Some(Some(("does", words))) => all.last_mut()?.summary = words,
            Some(_) => return None,
        }
    }
    Some(all)
}

fn command(line: &'static str) -> Option<Facts> {
    let mut words = line.split(' ');
    let (name, arity, since) = (words.next()?, words.next()?.parse().ok()?, words.next()?);
    let mut facts = Facts { name, arity, since, ..Facts::default() };
    for word in words {
        match word.as_bytes().first()? {
            b'@' => facts.categories.push(word),
            b'~' => facts.tips.push(&word[1..]),
            b'!' => facts.doc_flags.push(&word[1..]),
            b'^' => facts.deprecated_since = Some(&word[1..]),
            _ => facts.flags.push(word),
        }
    }
    Some(facts)
}

fn keys(line: &'static str) -> KeyFacts {
    let mut keys = KeyFacts::default();
    for word in line.split(' ') {
        let parts: Vec<_> = word.split(':').collect();
        match parts[0] {
            "index" | "keyword" => keys.begin = parts,
            "unknown" if keys.begin.is_empty() => keys.begin = parts,
            "range" | "keynum" | "unknown" => keys.find = parts,
            _ => keys.flags.push(word),
        }
    }
    keys
}

/// The unread rest of a line of arguments.
struct Cursor(&'static str);

impl Cursor {
    /// Takes the next character if it is this one.
    fn skip(&mut self, character: char) -> bool {
        let rest = self.0.strip_prefix(character);
        self.0 = rest.unwrap_or(self.0);
        rest.is_some()
    }

    /// Reads up to the next mark, but at least one character.
    fn word(&mut self, marks: &[char]) -> &'static str {
        let first = self.0.chars().next().map_or(0, char::len_utf8);
        let end = self.0[first..].find(marks).map_or(self.0.len(), |end| first + end);
        let (word, rest) = self.0.split_at(end);
        self.0 = rest;
        word
    }
}

const MARKS: &[char] = &['!', ':', '#', '=', '@', '^', '?', '+', '&', '(', ')', '[', ']', '|', ' '];

/// Marks that end the word after `!` or `=`. That word may itself be one of these two marks.
const TOKEN_MARKS: &[char] = &['@', '^', '?', '+', '&', '(', ')', '[', ']', '|', ' '];

const TYPES: &[&str] = &["key", "integer", "double", "pattern", "unix-time"];

/// Parses arguments up to the end of the line, or of a choice or group.
fn arguments(line: &mut Cursor) -> Option<Vec<Argument>> {
    let mut found = Vec::new();
    loop {
        found.push(argument(line)?);
        if line.0.is_empty() || line.skip(')') || line.skip(']') {
            return Some(found);
        } else if !(line.skip(' ') || line.skip('|')) {
            return None;
        }
    }
}

fn argument(line: &mut Cursor) -> Option<Argument> {
    let start = line.0;
    let mut argument = Argument { name: line.word(MARKS), kind: "string", ..Argument::default() };
    loop {
        if line.skip(':') {
            let kind = line.word(MARKS);
            match TYPES.iter().find(|known| **known == kind) {
                Some(known) => argument.kind = known,
                // The colon belongs to the name, as in `ip:port`.
                None => argument.name = &start[..start.len() - line.0.len()],
            }
        } else if line.skip('!') {
            (argument.kind, argument.token) = ("pure-token", Some(token(line)));
        } else if line.skip('=') {
            argument.token = Some(token(line));
        } else if line.skip('#') {
            argument.key = Some(line.word(MARKS).parse().ok()?);
        } else if line.skip('@') {
            argument.since = Some(line.word(MARKS));
        } else if line.skip('^') {
            argument.deprecated_since = Some(line.word(MARKS));
        } else if line.skip('?') {
            argument.flags.push("optional");
        } else if line.skip('+') {
            argument.flags.push("multiple");
        } else if line.skip('&') {
            argument.flags.push("multiple_token");
        } else if line.skip('(') {
            (argument.kind, argument.parts) = ("oneof", arguments(line)?);
        } else if line.skip('[') {
            (argument.kind, argument.parts) = ("block", arguments(line)?);
        } else {
            return Some(argument);
        }
    }
}

fn token(line: &mut Cursor) -> &'static str {
    Some(line.word(TOKEN_MARKS)).filter(|token| *token != "\"\"").unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::command::table;

    #[test]
    fn every_line_is_read_and_every_command_is_told_of() {
        let all = read(include_str!("commands.txt")).unwrap();
        assert!(all.is_sorted_by(|a, b| a.name < b.name));
        for spec in table::all().filter(|spec| !spec.name.starts_with("test")) {
            let facts = of(spec.name).unwrap_or_else(|| panic!("nothing is told of {}", spec.name));
            assert_eq!(facts.arity, i64::from(spec.arity), "{}", spec.name);
        }
        for facts in all {
            let (container, member) = facts.name.split_once('|').unwrap_or((facts.name, ""));
            assert!(table::find(container.as_bytes()).is_some(), "{container}");
            assert_eq!(member.is_empty(), facts.summary.is_empty(), "{}", facts.name);
        }
    }

    #[test]
    fn arguments_are_read_with_what_they_are_made_of() {
        let line = "key:key#0 ip:port@2.0^7.0? equal!= x(nx!NX|n:integer=\"\")+&";
        let found = arguments(&mut Cursor(line)).unwrap();
        assert_eq!((found[0].kind, found[0].key, found[1].name), ("key", Some(0), "ip:port"));
        assert_eq!((found[1].since, found[1].deprecated_since), (Some("2.0"), Some("7.0")));
        assert_eq!((found[2].kind, found[2].token), ("pure-token", Some("=")));
        assert_eq!((found[3].kind, &*found[3].flags), ("oneof", &["multiple", "multiple_token"][..]));
        assert_eq!((found[3].parts[1].kind, found[3].parts[1].token), ("integer", Some("")));
        assert!(arguments(&mut Cursor("key#first")).is_none());
    }
}
