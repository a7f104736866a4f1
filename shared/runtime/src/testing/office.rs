//! Runs LibreOffice to read and write files in tests.

use std::path::Path;
use std::process::Command;

/// Timeout for a conversion, in seconds. It includes the time LibreOffice needs to start with a new profile.
const SECONDS_MAX: &str = "100";

/// Converts files with a single LibreOffice invocation. The output files and the user profile are written to
/// the given directory. `filter` is the output extension plus any options, in the format accepted by
/// `soffice --convert-to`.
pub fn convert(filter: &str, files: &[&Path], folder: &Path) {
    // `timeout` kills every process that soffice spawns.
    let mut soffice = Command::new("timeout");
    let profile = format!("-env:UserInstallation=file://{}/profile", folder.display());
    soffice.args([SECONDS_MAX, "soffice", &profile, "--headless", "--convert-to", filter, "--outdir"]);
    soffice.arg(folder).args(files).current_dir(folder).env("HOME", folder);
    let output = soffice.output().expect("coreutils should be installed");
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success(),
        "soffice (package libreoffice-calc) failed: {}: {printed}",
        output.status
    );
}
