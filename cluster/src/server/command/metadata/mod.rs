//! Command metadata for clients: flags, categories, tips, keys, arguments, subcommands.
//!
//! The metadata is defined in `commands.txt`, whose header explains the format. The [`access`] module
//! determines how a request accesses its keys.

pub mod access;

use std::sync::LazyLock;

use crate::command::Args;

static FACTS: LazyLock<Vec<CommandMetadata>> =
    LazyLock::new(|| read(include_str!("commands.txt")).unwrap_or_default());

/// COMMAND metadata for a command or subcommand (`config|get`).
#[derive(Debug, Default)]
pub struct CommandMetadata {
    /// Lowercase name.
    pub name: &'static str,
    /// Number of arguments, including the command and subcommand names. A negative value indicates a minimum.
    pub arity: i64,
    /// The Redis version that introduced the command.
    pub since: &'static str,
    /// The flags reported by COMMAND.
    pub flags: Vec<&'static str>,
    /// Flags for COMMAND DOCS.
    pub doc_flags: Vec<&'static str>,
    /// The Redis version that deprecated the command.
    pub deprecated_since: Option<&'static str>,
    /// ACL categories, including the `@` prefix.
    pub categories: Vec<&'static str>,
    /// Tips for clients and proxies.
    pub tips: Vec<&'static str>,
    /// Key positions.
    pub keys: Vec<KeyMetadata>,
    /// Arguments.
    pub arguments: Vec<Argument>,
    /// One-sentence subcommand summary.
    pub summary: &'static str,
}

/// A key specification, which describes two steps: where to begin the search, and how to find keys from
/// there. Each step consists of a type followed by its parameters.
#[derive(Debug, Default)]
pub struct KeyMetadata {
    /// Access flags for these keys.
    pub flags: Vec<&'static str>,
    /// `index`, `keyword` or `unknown`.
    pub begin: Vec<&'static str>,
    /// `range`, `keynum` or `unknown`.
    pub find: Vec<&'static str>,
}

/// A single argument, a choice between arguments, or a group of arguments.
#[derive(Debug, Default)]
pub struct Argument {
    /// Display name.
    pub name: &'static str,
    /// Argument type.
    pub kind: &'static str,
    /// Index of the [`KeyMetadata`] for this argument.
    pub key: Option<i64>,
    /// The token preceding the argument, or the argument itself if it is a keyword.
    pub token: Option<&'static str>,
    /// The Redis version that introduced the argument.
    pub since: Option<&'static str>,
    /// The Redis version that deprecated the argument.
    pub deprecated_since: Option<&'static str>,
    /// `optional`, `multiple`, `multiple_token`.
    pub flags: Vec<&'static str>,
    /// Arguments of a choice or group.
    pub parts: Vec<Argument>,
}

/// Looks up a command or subcommand by lowercase name.
pub fn lookup(name: &str) -> Option<&'static CommandMetadata> {
    FACTS.binary_search_by(|facts| facts.name.cmp(name)).ok().map(|at| &FACTS[at])
}

/// Returns metadata for all commands and subcommands, sorted by name.
pub fn all() -> &'static [CommandMetadata] {
    &FACTS
}

/// Returns a command's subcommands.
pub fn subcommands(name: &str) -> impl Iterator<Item = &'static CommandMetadata> {
    let first = FACTS.partition_point(|facts| facts.name.bytes().lt(name.bytes().chain(*b"|")));
    FACTS[first..]
        .iter()
        .take_while(move |facts| facts.name.split_once('|').is_some_and(|(it, _)| it == name))
}

/// Returns the request's subcommand and its index in [`subcommands`].
pub fn find_subcommand(name: &str, args: &Args<'_>) -> Option<(usize, &'static CommandMetadata)> {
    subcommands(name).enumerate().find(|(_, facts)| args.is_keyword(1, &facts.name[name.len() + 1..]))
}

/// Returns true if the request's subcommand has this COMMAND flag. If there is no subcommand, checks the
/// command instead.
pub fn has_flag(name: &str, args: &Args<'_>, flag: &str) -> bool {
    let facts = find_subcommand(name, args).map(|(_, facts)| facts).or_else(|| lookup(name));
    facts.is_some_and(|facts| facts.flags.contains(&flag))
}

impl CommandMetadata {
    /// Returns true if the command is in an ACL category. The name is case-insensitive and omits the `@`.
    pub fn is_in_category(&self, category: &[u8]) -> bool {
        self.categories.iter().any(|known| known.as_bytes()[1..].eq_ignore_ascii_case(category))
    }

    /// Returns the first key position, last key position and step, as used by clients that predate Redis 7.
    /// These are only defined for keys at fixed positions.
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
fn read(text: &'static str) -> Option<Vec<CommandMetadata>> {
    let mut all: Vec<CommandMetadata> = Vec::new();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        match line.strip_prefix("  ").map(|line| line.split_once(' ')) {
            None => all.push(parse_command(line)?),
            Some(Some(("keys", words))) => all.last_mut()?.keys.push(parse_keys(words)),
            Some(Some(("takes", words))) => all.last_mut()?.arguments = parse_arguments(&mut Cursor(words))?,
            Some(Some(("does", words))) => all.last_mut()?.summary = words,
            Some(_) => return None,
        }
    }
    Some(all)
}

fn parse_command(line: &'static str) -> Option<CommandMetadata> {
    let mut words = line.split(' ');
    let (name, arity, since) = (words.next()?, words.next()?.parse().ok()?, words.next()?);
    let mut facts = CommandMetadata { name, arity, since, ..CommandMetadata::default() };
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

fn parse_keys(line: &'static str) -> KeyMetadata {
    let mut keys = KeyMetadata::default();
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

/// The unparsed remainder of an argument line.
struct Cursor(&'static str);

impl Cursor {
    /// Consumes the next character if it matches.
    fn skip(&mut self, character: char) -> bool {
        let rest = self.0.strip_prefix(character);
        self.0 = rest.unwrap_or(self.0);
        rest.is_some()
    }

    /// Reads at least one character, up to the next delimiter.
    fn word(&mut self, marks: &[char]) -> &'static str {
        let first = self.0.chars().next().map_or(0, char::len_utf8);
        let end = self.0[first..].find(marks).map_or(self.0.len(), |end| first + end);
        let (word, rest) = self.0.split_at(end);
        self.0 = rest;
        word
    }
}

const MARKS: &[char] = &['!', ':', '#', '=', '@', '^', '?', '+', '&', '(', ')', '[', ']', '|', ' '];

/// Delimiters for the token that follows `!` or `=`. The token itself may be `!` or `=`.
const TOKEN_MARKS: &[char] = &['@', '^', '?', '+', '&', '(', ')', '[', ']', '|', ' '];

const TYPES: &[&str] = &["key", "integer", "double", "pattern", "unix-time"];

/// Parses arguments until the end of the line or the end of the enclosing choice or group.
fn parse_arguments(line: &mut Cursor) -> Option<Vec<Argument>> {
    let mut found = Vec::new();
    loop {
        found.push(parse_argument(line)?);
        if line.0.is_empty() || line.skip(')') || line.skip(']') {
            return Some(found);
        } else if !(line.skip(' ') || line.skip('|')) {
            return None;
        }
    }
}

fn parse_argument(line: &mut Cursor) -> Option<Argument> {
    let start = line.0;
    let mut argument = Argument { name: line.word(MARKS), kind: "string", ..Argument::default() };
    loop {
        if line.skip(':') {
            let kind = line.word(MARKS);
            match TYPES.iter().find(|known| **known == kind) {
                Some(known) => argument.kind = known,
                // The colon is part of the name, as in `ip:port`.
                None => argument.name = &start[..start.len() - line.0.len()],
            }
        } else if line.skip('!') {
            (argument.kind, argument.token) = ("pure-token", Some(parse_token(line)));
        } else if line.skip('=') {
            argument.token = Some(parse_token(line));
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
            (argument.kind, argument.parts) = ("oneof", parse_arguments(line)?);
        } else if line.skip('[') {
            (argument.kind, argument.parts) = ("block", parse_arguments(line)?);
        } else {
            return Some(argument);
        }
    }
}

fn parse_token(line: &mut Cursor) -> &'static str {
    Some(line.word(TOKEN_MARKS)).filter(|token| *token != "\"\"").unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::command::table;

    #[test]
    fn metadata_parses_and_covers_every_command() {
        let all = read(include_str!("commands.txt")).unwrap();
        assert!(all.is_sorted_by(|a, b| a.name < b.name));
        for spec in table::all().filter(|spec| !spec.name.starts_with("test")) {
            let facts = lookup(spec.name).unwrap_or_else(|| panic!("no metadata for {}", spec.name));
            assert_eq!(facts.arity, i64::from(spec.arity), "{}", spec.name);
        }
        for facts in all {
            let (container, member) = facts.name.split_once('|').unwrap_or((facts.name, ""));
            assert!(table::find(container.as_bytes()).is_some(), "{container}");
            assert_eq!(member.is_empty(), facts.summary.is_empty(), "{}", facts.name);
        }
    }

    #[test]
    fn parses_nested_arguments() {
        let line = "key:key#0 ip:port@2.0^7.0? equal!= x(nx!NX|n:integer=\"\")+&";
        let found = parse_arguments(&mut Cursor(line)).unwrap();
        assert_eq!((found[0].kind, found[0].key, found[1].name), ("key", Some(0), "ip:port"));
        assert_eq!((found[1].since, found[1].deprecated_since), (Some("2.0"), Some("7.0")));
        assert_eq!((found[2].kind, found[2].token), ("pure-token", Some("=")));
        assert_eq!((found[3].kind, &*found[3].flags), ("oneof", &["multiple", "multiple_token"][..]));
        assert_eq!((found[3].parts[1].kind, found[3].parts[1].token), ("integer", Some("")));
        assert!(parse_arguments(&mut Cursor("key#first")).is_none());
    }
}
