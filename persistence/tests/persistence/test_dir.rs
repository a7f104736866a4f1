//! A temporary directory for one test.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// A directory that is removed on drop, unless the test fails.
pub(crate) struct TestDir {
    path: PathBuf,
    kept: bool,
}

impl TestDir {
    pub(crate) fn new() -> TestDir {
        TestDir::new_in(&std::env::temp_dir())
    }

    /// Creates a directory on an in-memory file system, if one is available. Intended for I/O-heavy tests
    /// that simulate data loss from crashes themselves.
    pub(crate) fn in_memory() -> TestDir {
        let memory = Path::new("/dev/shm");
        if memory.is_dir() { TestDir::new_in(memory) } else { TestDir::new() }
    }

    fn new_in(parent: &Path) -> TestDir {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let name = format!("persistence-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let path = parent.join(name);
        std::fs::create_dir_all(&path).unwrap();
        TestDir { path, kept: false }
    }

    /// Wraps an existing directory. The directory's owner is responsible for removing it.
    pub(crate) fn existing(path: PathBuf) -> TestDir {
        TestDir { path, kept: true }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Copies the directory to capture the state it would be in if the process crashed now.
    pub(crate) fn copy(&self) -> TestDir {
        let copy = TestDir::new_in(self.path.parent().unwrap());
        copy_all(&self.path, &copy.path);
        copy
    }
}

impl Drop for TestDir {
    fn drop(&mut self) {
        if !self.kept && !std::thread::panicking() {
            let _ = std::fs::remove_dir_all(&self.path);
        }
    }
}

/// Copies a directory recursively.
pub(crate) fn copy_all(from: &Path, to: &Path) {
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let to = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            std::fs::create_dir_all(&to).unwrap();
            copy_all(&entry.path(), &to);
        } else {
            std::fs::copy(entry.path(), to).unwrap();
        }
    }
}
