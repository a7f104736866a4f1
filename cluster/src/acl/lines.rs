//! Users as text, one on each line: the format of `aclfile`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use rustidocs_runtime::fs;

use super::error::RuleError;
use super::user::{Grammar, User};

/// Users by name.
pub type UserTable = BTreeMap<Vec<u8>, Arc<User>>;

/// Returns the lines of a text.
pub fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| *byte == b'\n')
}

/// Returns the words of a line. There are no quotes.
pub fn words(line: &[u8]) -> impl Iterator<Item = &[u8]> {
    line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty())
}

/// Adds the user of the words `NAME RULE…`.
///
/// # Errors
///
/// There is no name, a rule is invalid, or the table has the user already. The text says which, and holds no
/// password.
pub fn add(table: &mut UserTable, words: &[&[u8]], grammar: Grammar<'_>) -> Result<(), String> {
    let [name, rules @ ..] = words else { return Err("the user has no name".into()) };
    let shown = String::from_utf8_lossy(name);
    let user = User::new(name, grammar).with(rules, grammar).map_err(|error| match error {
        RuleError::Rule(rule, reason) if rule.starts_with(['+', '-', '~', '%', '&']) => {
            format!("Error in the rule '{rule}' of user '{shown}': {reason}")
        }
        RuleError::Rule(_, reason) => format!("Error in a rule of user '{shown}': {reason}"),
        error => error.to_string(),
    })?;
    match table.insert(name.to_vec(), Arc::new(user)) {
        Some(_) => Err(format!("Duplicate user '{shown}' found")),
        None => Ok(()),
    }
}

/// Reads a file with lines of the form `user NAME RULE…`. A line that begins with `#` is a comment.
///
/// # Errors
///
/// The file cannot be read, or a line is invalid. The text names it.
pub fn read(path: &Path, grammar: Grammar<'_>) -> Result<UserTable, String> {
    let file = path.display();
    let text =
        fs::read(path).map_err(|error| format!("Error loading ACLs, opening file '{file}': {error}"))?;
    let mut table = UserTable::new();
    for (number, line) in (1..).zip(lines(&text)) {
        let added = match &words(line).collect::<Vec<_>>()[..] {
            [] | [[b'#', ..], ..] => Ok(()),
            [b"user", words @ ..] => add(&mut table, words, grammar),
            _ => Err("line should start with user keyword".into()),
        };
        added.map_err(|why| format!("{file}:{number}: {why}"))?;
    }
    Ok(table)
}

/// Replaces a file by one with these users, in one step. Only its owner may read it.
///
/// # Errors
///
/// Those of the disk.
pub fn write(path: &Path, table: &UserTable) -> std::io::Result<()> {
    let text: Vec<u8> = table.values().flat_map(|user| user.line().into_iter().chain([b'\n'])).collect();
    let new = path.with_extension(format!("new-{:016x}", rustidocs_runtime::rng::random_u64()));
    let written = fs::create_private(&new, &text).and_then(|()| fs::rename(&new, path));
    if written.is_err() {
        // It may not exist.
        let _removed = fs::remove_file(&new);
    }
    written?;
    fs::sync_dir(path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new(".")))
}
