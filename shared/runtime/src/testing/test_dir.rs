//! Temporary directories.

use std::path::{Path, PathBuf};
use std::thread;

use crate::fs::{create_dir_all, remove_dir_all};
use crate::rng::random_u64;

/// A per-test directory, removed on drop. If the test panicked, it is kept for inspection.
#[derive(Debug)]
pub struct TestDir {
    path: PathBuf,
}

impl TestDir {
    /// Creates an empty directory whose name includes `name`.
    pub fn new(name: &str) -> TestDir {
        let path = std::env::temp_dir().join(format!("rustidocs-test-{name}-{:016x}", random_u64()));
        create_dir_all(&path).expect("failed to create a temporary directory");
        TestDir { path }
    }

    /// The directory's path.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TestDir {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("kept: {}", self.path.display());
        } else {
            // This can fail if a process is still writing its last file, which is not a test failure.
            let _ = remove_dir_all(&self.path);
        }
    }
}
