//! The `aclfile` format: one user per line.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use rustidocs_runtime::fs;

use super::error::RuleError;
use super::user::{AclUser, RuleContext};

/// Users by name.
pub type UserTable = BTreeMap<Vec<u8>, Arc<AclUser>>;

/// Splits text into lines.
pub fn split_lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| *byte == b'\n')
}

/// Splits a line into words. Quoting is not supported.
pub fn split_words(line: &[u8]) -> impl Iterator<Item = &[u8]> {
    line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty())
}

/// Adds the user described by `NAME RULE…`.
///
/// # Errors
///
/// Fails if the name is missing, a rule is invalid, or the user already exists. The error message explains
/// the cause and never contains a password.
pub fn add_user(table: &mut UserTable, words: &[&[u8]], grammar: RuleContext<'_>) -> Result<(), String> {
    let [name, rules @ ..] = words else { return Err("the user has no name".into()) };
    let shown = String::from_utf8_lossy(name);
    let user = AclUser::new(name, grammar).with_rules(rules, grammar).map_err(|error| match error {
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
/// Fails if the file cannot be read or a line is invalid. The error message identifies the file or line.
pub fn read(path: &Path, grammar: RuleContext<'_>) -> Result<UserTable, String> {
    let file = path.display();
    let text =
        fs::read(path).map_err(|error| format!("Error loading ACLs, opening file '{file}': {error}"))?;
    let mut table = UserTable::new();
    for (number, line) in (1..).zip(split_lines(&text)) {
        let added = match &split_words(line).collect::<Vec<_>>()[..] {
            [] | [[b'#', ..], ..] => Ok(()),
            [b"user", words @ ..] => add_user(&mut table, words, grammar),
            _ => Err("line should start with user keyword".into()),
        };
        added.map_err(|why| format!("{file}:{number}: {why}"))?;
    }
    Ok(table)
}

/// Writes the given users to the file, replacing it atomically. Only the file's owner can read it.
///
/// # Errors
///
/// Fails if an I/O error occurs.
pub fn write(path: &Path, table: &UserTable) -> std::io::Result<()> {
    let text: Vec<u8> =
        table.values().flat_map(|user| user.to_acl_line().into_iter().chain(*b"\n")).collect();
    let new = path.with_extension(format!("new-{:016x}", rustidocs_runtime::rng::random_u64()));
    let written = fs::create_private(&new, &text).and_then(|()| fs::rename(&new, path));
    if written.is_err() {
        // The file may not exist.
        let _removed = fs::remove_file(&new);
    }
    written?;
    fs::sync_dir(path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new(".")))
}
