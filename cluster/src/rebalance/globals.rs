//! Gives a new node the functions and users of its cluster. They belong to no slot, so no slot brings them.

use shared::resp::Value;

use super::Arguments;
use super::survey::ask;

/// Copies from the asked node each library and each user whose name `new` does not know.
///
/// # Errors
/// A node refuses a command, or a library or user is not UTF-8.
pub(super) async fn copy(arguments: &Arguments, new: &(String, u16)) -> Result<(), String> {
    let known = list(arguments, new, &["FUNCTION", "LIST"]).await?;
    for library in list(arguments, &arguments.node, &["FUNCTION", "LIST", "WITHCODE"]).await? {
        let name = text(library.field("library_name"))?;
        if known.iter().all(|known| text(known.field("library_name")) != Ok(name)) {
            ask(arguments, new, &["FUNCTION", "LOAD", text(library.field("library_code"))?]).await?;
        }
    }
    let known = list(arguments, new, &["ACL", "USERS"]).await?;
    for line in list(arguments, &arguments.node, &["ACL", "LIST"]).await? {
        // A line is `user NAME RULE…`.
        let words: Vec<_> = text(Some(&line))?.split(' ').skip(1).collect();
        if known.iter().all(|name| name.as_str() != words.first().copied()) {
            ask(arguments, new, &[&["ACL", "SETUSER"], &words[..]].concat()).await?;
        }
    }
    Ok(())
}

async fn list(arguments: &Arguments, node: &(String, u16), words: &[&str]) -> Result<Vec<Value>, String> {
    Ok(ask(arguments, node, words).await?.into_elements().unwrap_or_default())
}

fn text(value: Option<&Value>) -> Result<&str, String> {
    value.and_then(Value::as_str).ok_or_else(|| "a library or a user is not UTF-8: copy it yourself".into())
}
