//! Runs LibreOffice to read and write files in tests.

use std::path::Path;
use std::process::Command;

/// Timeout for one conversion in seconds, including first startup with a new profile.
const SECONDS_MAX: &str = "100";

/// Converts files in a single run. The output and the profile go in the given directory. `filter` is the
/// output extension plus any options, as for `soffice --convert-to`.
pub fn convert(filter: &str, files: &[&Path], folder: &Path) {
    // `timeout` kills every process that soffice spawns.
    let mut soffice = Command::new("timeout");
    let profile = format!("-env:UserInstallation=file://{}/profile", folder.display());
    soffice.args([SECONDS_MAX, "soffice", &profile, "--headless", "--convert-to", filter, "--outdir"]);
    soffice.arg(folder).args(files).current_dir(folder).env("HOME", folder);
    let output = soffice.output().expect("coreutils are installed");
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "soffice (package libreoffice-calc): {}: {printed}", output.status);
}
