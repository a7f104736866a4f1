//! Temporary folders.

use std::path::{Path, PathBuf};
use std::thread;

use crate::fs::{create_dir_all, remove_dir_all};
use crate::rng::random_u64;

/// A folder for one test. It is removed when this is dropped. If the test has panicked, it is kept, so that
/// its files can be examined.
#[derive(Debug)]
pub struct TempFolder {
    path: PathBuf,
}

impl TempFolder {
    /// Makes a new, empty folder. `name` becomes a part of its name.
    pub fn new(name: &str) -> TempFolder {
        let path = std::env::temp_dir().join(format!("rustidocs-test-{name}-{:016x}", random_u64()));
        create_dir_all(&path).expect("a temporary folder");
        TempFolder { path }
    }

    /// The path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TempFolder {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("kept: {}", self.path.display());
        } else {
            // This can fail while a process still writes its last file. That is not a failure of the test.
            let _ = remove_dir_all(&self.path);
        }
    }
}
