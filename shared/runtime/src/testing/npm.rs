//! Node.js packages for tests.

use std::path::Path;
use std::process::Command;

use crate::fs::File;

/// Installs the packages in a directory's lock file, unless already installed.
pub fn install(folder: &Path) {
    let done = folder.join("node_modules/.package-lock.json");
    if done.exists() {
        return;
    }
    // Tests run as parallel processes, so one installs while the others wait.
    let lock = File::create(folder.join(".install.lock")).expect("a lock");
    lock.lock().expect("a lock");
    if !done.exists() {
        let installed = Command::new("npm").args(["ci", "--silent"]).current_dir(folder).status();
        assert!(installed.expect("npm is installed").success(), "npm ci in {}", folder.display());
    }
}
