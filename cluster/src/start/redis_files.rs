//! Data files of Redis and Valkey. A node cannot read them, so it does not start beside them.

use std::path::PathBuf;

use shared::rt::fs;

use crate::config::Config;

/// Endings of the files that Redis 7 keeps in `appenddirname`. No file of a store has one of them.
const ENDINGS: [&str; 3] = ["manifest", "aof", "rdb"];

/// Returns a file from which Redis would load data with these settings, if there is one.
pub(super) fn find(config: &Config) -> Option<PathBuf> {
    let parts = fs::read_dir(config.dir.join(&config.appenddirname)).into_iter().flatten().flatten();
    let is_part =
        |path: &PathBuf| path.extension().is_some_and(|end| ENDINGS.iter().any(|known| end == *known));
    let named = [&config.dbfilename, &config.appendfilename].map(|name| config.dir.join(name));
    let has_data = |path: &PathBuf| fs::metadata(path).is_ok_and(|file| !file.is_dir() && file.len() > 0);
    named.into_iter().chain(parts.map(|entry| entry.path()).filter(is_part)).filter(has_data).min()
}
