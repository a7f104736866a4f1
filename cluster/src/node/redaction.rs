//! Redacts requests shown to other clients in MONITOR and the command logs.

use crate::command::{Args, CommandSpec, flag};

const REDACTED: &[u8] = b"(redacted)";

/// Settings whose values are credentials.
const SECRET_SETTINGS: [&str; 8] = [
    "masterauth",
    "masteruser",
    "metrics-token",
    "primaryauth",
    "primaryuser",
    "requirepass",
    "tls-client-key-file-pass",
    "tls-key-file-pass",
];

/// Returns a request's arguments with credentials redacted.
pub fn redacted_args<'a>(spec: &CommandSpec, args: &Args<'a>) -> Vec<&'a [u8]> {
    let mut argv: Vec<_> = args.from(0).collect();
    if spec.has(flag::SECRET) {
        let secrets = argv.iter_mut().enumerate().filter(|(index, _)| is_secret(spec.name, args, *index));
        secrets.for_each(|(_, word)| *word = REDACTED);
    }
    argv
}

/// True if the argument at `index` may be a credential.
fn is_secret(command: &str, args: &Args<'_>, index: usize) -> bool {
    let follows = |word: &str, distance: usize| index > distance && args.is_keyword(index - distance, word);
    match command {
        "hello" => follows("auth", 1) || follows("auth", 2),
        "migrate" => follows("auth", 1) || follows("auth2", 1) || follows("auth2", 2),
        "config" => !args.is_keyword(1, "get") && SECRET_SETTINGS.iter().any(|name| follows(name, 1)),
        "acl" => index > 1,
        _ => index > 0,
    }
}
