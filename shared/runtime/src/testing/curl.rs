//! Sends HTTP requests with curl, the same way the guides do.

use std::process::Command;

/// Runs curl with the given arguments and returns the response body. Panics if the request fails.
pub fn curl(arguments: &[&str]) -> Vec<u8> {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--max-time", "60"]);
    let output = curl.args(arguments).output().expect("curl should be installed");
    assert!(output.status.success(), "curl {arguments:?}: {}", String::from_utf8_lossy(&output.stdout));
    output.stdout
}
