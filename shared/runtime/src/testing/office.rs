//! LibreOffice, which reads and writes files for tests.

use std::path::Path;
use std::process::Command;

/// Time limit for one conversion, seconds. It includes the first start with a new profile.
const SECONDS_MAX: &str = "100";

/// Converts files, all in one start. The new files go into the folder, which also gets the profile. `filter`
/// is the ending of the new files, and perhaps options, as for `soffice --convert-to`.
pub fn convert(filter: &str, files: &[&Path], folder: &Path) {
    // `timeout` ends all processes that soffice starts.
    let mut soffice = Command::new("timeout");
    let profile = format!("-env:UserInstallation=file://{}/profile", folder.display());
    soffice.args([SECONDS_MAX, "soffice", &profile, "--headless", "--convert-to", filter, "--outdir"]);
    soffice.arg(folder).args(files).current_dir(folder).env("HOME", folder);
    let output = soffice.output().expect("coreutils are installed");
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "soffice (package libreoffice-calc): {}: {printed}", output.status);
}
