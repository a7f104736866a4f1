//! Generates the screenshots and the animation in `docs/pictures`, using the real apps and servers.

use std::process::Command;

use crate::TaskResult;
use crate::child::Run;
use crate::repository::{profile_dir, root};
use crate::{build, setup, web};

/// The Node.js package that contains the script.
const SCRIPTS: &str = "doc-service/tests/node";

/// Debian packages needed to display the apps, and to capture and compress the screenshots.
const PACKAGES: &[&str] = &[
    "chromium-headless-shell",
    "fonts-inter",
    "gifsicle",
    "imagemagick",
    "pngquant",
    "python3-redis",
    "xdotool",
    "xvfb",
];

/// Installs packages, builds everything, and retakes the named screenshots, or all of them by default.
pub(crate) fn take(names: &[String]) -> TaskResult {
    setup::install_system_packages(setup::Purpose::Run)?;
    setup::install(PACKAGES)?;
    setup::install_node_packages(&root().join(SCRIPTS))?;
    web::build()?;
    build::test_binaries()?;
    let mut node = Command::new("node");
    node.arg("pictures/take.mjs").args(names).current_dir(root().join(SCRIPTS));
    node.env("RUSTIDOCS_BINARIES", profile_dir("debug")).run()?;
    println!("xtask: saved the screenshots to docs/pictures; review them before committing");
    Ok(())
}
