//! Generates the screenshots in `docs/pictures` by opening a service with sample documents in Chromium.

use std::fs;
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::process::Command;

use crate::TaskResult;
use crate::child::{Service, run_to_completion};
use crate::repository::{profile_dir, root};
use crate::run::{NODE, SERVICE, wait_until_listening};
use crate::{build, setup, web};

/// The screenshot directory in the repository.
const FOLDER: &str = "docs/pictures";

/// The directory of the script that populates the documents.
const SCRIPTS: &str = "doc-service/tests/node";

/// Installs packages, builds the service, and retakes all screenshots.
pub(crate) fn take() -> TaskResult {
    setup::packages(setup::Purpose::Test)?;
    setup::install_node_packages(&root().join(SCRIPTS))?;
    web::build()?;
    build::binaries(&[NODE, SERVICE])?;
    let data = root().join(".local/pictures");
    if data.exists() {
        fs::remove_dir_all(&data).map_err(|error| format!("{}: {error}", data.display()))?;
    }
    for folder in [&data, &root().join(FOLDER)] {
        fs::create_dir_all(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    }
    let port = free_port()?;
    let listen = format!("127.0.0.1:{port}");
    let (program, secret) = (profile_dir("debug").join(SERVICE), data.join("secret"));
    let (documents, secret) = (data.to_string_lossy(), secret.to_string_lossy());
    let arguments = ["--listen", &listen, "--data", &documents, "--secret-file", &secret];
    let mut service = Service::start("the document service", &program, &arguments)?;
    wait_until_listening(&mut service, port)?;
    let mut node = Command::new("node");
    node.args(["pictures.mjs", &listen, &token(&program, &secret)?]);
    node.arg(root().join(FOLDER)).current_dir(root().join(SCRIPTS));
    run_to_completion(node)?;
    println!("xtask: saved screenshots to {FOLDER}; review them before committing");
    Ok(())
}

fn free_port() -> Result<u16, String> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
    let address = listener.and_then(|listener| listener.local_addr());
    address.map(|address| address.port()).map_err(|error| format!("no free port: {error}"))
}

/// A full-access token, valid while the screenshots are taken.
fn token(program: &Path, secret: &str) -> Result<String, String> {
    let mut command = Command::new(program);
    command.args(["token", "--everything", "--role", "admin", "--expires", "1h", "--secret-file", secret]);
    let output = command.output().map_err(|error| format!("{}: {error}", program.display()))?;
    if !output.status.success() {
        return Err(format!("failed to create a token: {}", String::from_utf8_lossy(&output.stderr).trim()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
