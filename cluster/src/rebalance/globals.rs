//! Copies the cluster's functions and users to a new node. They are not part of any slot, so slot migration
//! does not transfer them.

use shared::resp::Value;

use super::RebalanceArgs;
use super::overview::send_command;

/// Copies libraries and users from the seed node, skipping names that already exist on `new`.
///
/// # Errors
/// Fails if a node rejects a command, or a library or user is not valid UTF-8.
pub(super) async fn copy(arguments: &RebalanceArgs, new: &(String, u16)) -> Result<(), String> {
    let known = list(arguments, new, &["FUNCTION", "LIST"]).await?;
    for library in list(arguments, &arguments.node, &["FUNCTION", "LIST", "WITHCODE"]).await? {
        let name = text(library.field("library_name"))?;
        if known.iter().all(|known| text(known.field("library_name")) != Ok(name)) {
            send_command(arguments, new, &["FUNCTION", "LOAD", text(library.field("library_code"))?]).await?;
        }
    }
    let known = list(arguments, new, &["ACL", "USERS"]).await?;
    for line in list(arguments, &arguments.node, &["ACL", "LIST"]).await? {
        // Each line is `user NAME RULE…`.
        let argv: Vec<_> = text(Some(&line))?.split(' ').skip(1).collect();
        if known.iter().all(|name| name.as_str() != argv.first().copied()) {
            send_command(arguments, new, &[&["ACL", "SETUSER"], &argv[..]].concat()).await?;
        }
    }
    Ok(())
}

async fn list(arguments: &RebalanceArgs, node: &(String, u16), argv: &[&str]) -> Result<Vec<Value>, String> {
    Ok(send_command(arguments, node, argv).await?.into_elements().unwrap_or_default())
}

fn text(value: Option<&Value>) -> Result<&str, String> {
    value
        .and_then(Value::as_str)
        .ok_or_else(|| "a function library or ACL user is not valid UTF-8: copy it manually".into())
}
