//! Paths to the workspace binaries, which are built in the same target directory as the running test.

use std::path::PathBuf;

/// The name of the node binary, built from the `cluster` crate.
pub const NODE: &str = "rustidocs-node";

/// The name of the document service binary, built from the `doc-service` crate.
pub const SERVER: &str = "rustidocs-server";

/// The name of the desktop app binary, built from the `desktop-client` crate.
pub const DESKTOP: &str = "rustidocs";

/// The path of one of our binaries, built in the same profile as the running test.
pub fn workspace_binary(name: &str) -> PathBuf {
    let test = std::env::current_exe().expect("failed to locate the test binary");
    let package = match name {
        NODE => "cluster",
        SERVER => "doc-service",
        _ => "desktop-client",
    };
    // The test executable is somewhere below `target/PROFILE`. Cargo makes no promise about the depth.
    let found = test.ancestors().map(|directory| directory.join(name)).find(|path| path.is_file());
    found.unwrap_or_else(|| panic!("{name} is missing: run cargo build -p {package}"))
}

/// Returns the server binary specified by `RUSTIDOCS_OTHER_SERVER`, if any. It replaces redis-server, and
/// also replaces rustidocs-node in clusters. `cargo xtask test --all` uses this to run the service tests
/// against Valkey and a recent Redis version.
pub fn other_server_binary() -> Option<PathBuf> {
    std::env::var_os("RUSTIDOCS_OTHER_SERVER").map(PathBuf::from)
}

/// The path of an installed program, such as `redis-server`.
pub fn installed_binary(name: &str) -> PathBuf {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .map(|folder| folder.join(name))
        .find(|file| file.exists())
        .unwrap_or_else(|| panic!("{name} is not installed: run cargo xtask test --system to install it"))
}
