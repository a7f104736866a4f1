//! Paths in the repository.

use std::path::{Path, PathBuf};
use std::{fs, io};

/// The directory containing the workspace's Cargo.toml.
pub(crate) fn root() -> PathBuf {
    let xtask = Path::new(env!("CARGO_MANIFEST_DIR"));
    xtask.parent().unwrap_or(xtask).to_path_buf()
}

/// The build output directory for a profile, `debug` or `release`.
pub(crate) fn profile_dir(profile: &str) -> PathBuf {
    let target = std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root().join("target"), PathBuf::from);
    target.join(profile)
}

/// Returns a function that adds `path` to an error.
pub(crate) fn path_error(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

/// Creates a directory and its parents, and returns its path.
pub(crate) fn ensure_dir(folder: &Path) -> Result<PathBuf, String> {
    fs::create_dir_all(folder).map(|()| folder.to_owned()).map_err(path_error(folder))
}
