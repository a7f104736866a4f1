//! Generates the second part of `docs/COMPATIBILITY.md` from the command and setting tables.
//!
//! `valkey.txt` lists the names in Valkey 9.1, with a reason for each one we may lack. A name drops off the
//! page once the node supports it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use cluster::config::names::{self, ROWS, SupportLevel};
use cluster::server::command::table;
use rustidocs_runtime::testing::{TestDir, TestNode};

use crate::replication::primary;
use crate::support::raw::RawClient;
use crate::support::redis_data::is_valkey;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/COMPATIBILITY.md");

/// The line that precedes the generated part of the page.
const MARK: &str =
    "<!-- The rest is written by cluster/tests/node/conformance/compatibility.rs. Do not edit it. -->\n";

/// Names, each with the reason why it may be missing.
type Names = BTreeMap<&'static str, &'static str>;

/// Reads a section of `valkey.txt`.
fn valkey_section(section: &str) -> Names {
    let lines =
        include_str!("../valkey.txt").lines().skip_while(|line| *line != format!("[{section}]")).skip(1);
    let rows =
        lines.take_while(|line| !line.starts_with('[')).map(|it| it.split_once(": ").unwrap_or((it, "")));
    rows.flat_map(|(names, reason)| names.split_whitespace().map(move |name| (name, reason))).collect()
}

/// The commands and subcommands among these names, excluding HELP and pure containers.
fn countable_commands(names: &[String]) -> BTreeSet<String> {
    let is_container = |name: &str| names.contains(&format!("{name}|help"));
    names.iter().filter(|name| !name.ends_with("|help") && !is_container(name)).cloned().collect()
}

/// The INFO fields, excluding list entries.
fn info_fields(port: u16) -> BTreeSet<String> {
    let text = String::from_utf8(RawClient::connect(port, false).call(&["INFO"]).text).unwrap();
    let fields =
        text.lines().filter_map(|line| line.split_once(':')).filter(|(_, value)| !value.contains('='));
    fields.map(|(field, _)| field.to_owned()).collect()
}

/// A table with one row for each reason.
fn by_reason<'n>(heads: [&str; 2], names: impl Iterator<Item = (String, &'n str)>) -> String {
    let mut rows: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    names.for_each(|(name, reason)| rows.entry(reason).or_default().push(format!("`{name}`")));
    let mut rows: Vec<_> =
        rows.iter().map(|(reason, names)| format!("| {} | {reason} |\n", names.join(", "))).collect();
    rows.sort();
    format!("| {} | {} |\n|---|---|\n{}", heads[0], heads[1], rows.concat())
}

/// The Valkey names that the node lacks.
fn missing(valkey: &Names, has: impl Fn(&str) -> bool) -> Vec<(String, &'static str)> {
    let missing = valkey.iter().filter(|(name, _)| !has(name));
    missing
        .map(|(name, why)| ((*name).to_owned(), if why.is_empty() { "not built yet" } else { why }))
        .collect()
}

fn commands() -> String {
    let (valkey, ours) = (
        valkey_section("commands"),
        countable_commands(&table::row_names().map(str::to_owned).collect::<Vec<_>>()),
    );
    let shown = |name: &str| name.replace('|', " ").to_uppercase();
    let missing = missing(&valkey, |name| ours.contains(name));
    let groups = ours.iter().map(|name| {
        let group = table::find(name.split('|').next().unwrap().as_bytes()).unwrap().spec.group.name();
        (shown(name), if valkey.contains_key(name.as_str()) { group } else { "not in Valkey" })
    });
    format!(
        "\n## Commands\n\nA node has {} of the {} commands and subcommands of Valkey 9.1. `HELP` is not counted.\n\n{}\n{}",
        valkey.len() - missing.len(),
        valkey.len(),
        by_reason(["missing", "reason"], missing.iter().map(|(name, why)| (shown(name), *why))),
        by_reason(["present", "group"], groups),
    )
}

fn settings() -> String {
    let unknown = missing(&valkey_section("settings"), |name| names::index(name).is_some());
    assert!(unknown.is_empty(), "{unknown:?}");
    let table = |head: &str, reason: fn(SupportLevel) -> Option<&'static str>| {
        by_reason([head, "reason"], ROWS.iter().filter_map(|row| Some((row.0.to_owned(), reason(row.4)?))))
    };
    format!(
        "\n## Settings\n\nA node knows the name of every setting of Valkey 9.1. Those that are not listed here work.\n\n{}\n{}\n{}",
        table(
            "only the default is taken; with another value the node does not start",
            |meaning| match meaning {
                SupportLevel::Missing(reason) => Some(reason),
                _ => None,
            }
        ),
        table(
            "the default holds; the start warns of another value, and `CONFIG SET` refuses it",
            |meaning| match meaning {
                SupportLevel::Idle(reason) => Some(reason),
                _ => None,
            }
        ),
        table("any value is taken and has no effect; the log says so", |meaning| match meaning {
            SupportLevel::Tuning(reason) => Some(reason),
            _ => None,
        }),
    )
}

fn info() -> String {
    let (valkey, server) = (valkey_section("info"), primary());
    let ours = info_fields(server.node.port());
    let missing = missing(&valkey, |name| ours.contains(name));
    format!(
        "\n## Fields of INFO\n\nA primary has {} of the {} fields of Valkey 9.1. A field that would always be 0 is left out.\n\n{}",
        valkey.len() - missing.len(),
        valkey.len(),
        by_reason(["missing", "reason"], missing.into_iter()),
    )
}

#[test]
fn page_lists_every_missing_valkey_feature() {
    let page = fs::read_to_string(PAGE).unwrap();
    let due = [page.split_once(MARK).unwrap().0, MARK, &commands(), &settings(), &info()].concat();
    if page != due {
        fs::write(PAGE, due).unwrap();
        panic!("{PAGE} was out of date, and is written anew");
    }
}

#[test]
fn other_server_valkey_has_the_listed_names() {
    assert!(is_valkey(), "run this with `cargo xtask test --other-servers`");
    let folder = TestDir::new("compatibility");
    let valkey = TestNode::redis(folder.path(), &[]);
    let words = |request: &[&str], step: usize| {
        let items = RawClient::connect(valkey.port(), false).call(request).items;
        items.into_iter().step_by(step).map(|item| String::from_utf8(item.text).unwrap()).collect::<Vec<_>>()
    };
    for (section, names) in [
        ("commands", countable_commands(&words(&["COMMAND", "LIST"], 1))),
        ("settings", words(&["CONFIG", "GET", "*"], 2).into_iter().collect()),
        ("info", info_fields(valkey.port())),
    ] {
        let listed: BTreeSet<_> = valkey_section(section).into_keys().map(str::to_owned).collect();
        let different: Vec<_> = names.symmetric_difference(&listed).collect();
        assert!(different.is_empty(), "{section}: {different:?}");
    }
}
