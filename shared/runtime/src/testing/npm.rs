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
    let lock = File::create(folder.join(".install.lock")).expect("failed to acquire the lock");
    lock.lock().expect("failed to acquire the lock");
    if !done.exists() {
        let installed = Command::new("npm").args(["ci", "--silent"]).current_dir(folder).status();
        assert!(
            installed.expect("npm should be installed").success(),
            "npm ci failed in {}: run it there, because tests do not see your npm and proxy settings",
            folder.display()
        );
    }
}
