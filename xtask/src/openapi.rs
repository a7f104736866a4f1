//! Checks the service against its own `/openapi.json` with schemathesis, and against the third-party editors
//! and clients in `doc-service/tests/peers`. Both need packages from PyPI.

use std::fs;
use std::process::Command;

use crate::bench::free_port;
use crate::child::{Run, Service, command, wait_until};
use crate::repository::{ensure_dir, profile_dir, root};
use crate::{TaskResult, build, seed, setup};

const SCHEMATHESIS: &str = "schemathesis==4.32.5";

/// Installs schemathesis into `target/` and runs it against a fresh service with token auth.
pub(crate) fn test() -> TaskResult {
    let (python, folder) = (root().join("target/python"), root().join("target/openapi"));
    if !python.exists() {
        command("python3 -m venv").arg(&python).run()?;
    }
    Command::new(python.join("bin/pip")).args(["install", "--quiet", SCHEMATHESIS]).run()?;
    build::binaries(&["rustidocs-server", "rustidocs-node"])?;
    let _ = fs::remove_dir_all(&folder);
    ensure_dir(&folder)?;
    let port = free_port()?;
    let (server, address) = (profile_dir("debug").join("rustidocs-server"), format!("127.0.0.1:{port}"));
    let [data, secret] = ["data", "secret"].map(|name| folder.join(name).to_string_lossy().into_owned());
    let options = ["--data", &data, "--secret-file", &secret, "--listen", &address, "--log", "warn"];
    let mut service = Service::start("the service", &server, &options)?;
    service.wait_until_listening(port)?;
    wait_until("the service has created its secret", || Ok(folder.join("secret").exists()))?;
    let token = ["token", "--everything", "--role", "admin", "--secret-file", &secret];
    let header = format!("Authorization: Bearer {}", Command::new(&server).args(token).read()?.trim());
    // Most random ids do not match any document, so create the two documents listed in the settings.
    for body in [r#"{"kind":"sheet","id":"shop"}"#, r#"{"kind":"text","id":"plan"}"#] {
        let mut create = command("curl --fail --silent --noproxy * --output /dev/null");
        create.args(["-H", &header, "--json", body, &format!("http://{address}/api/v1/documents")]).run()?;
    }
    let mut run = Command::new(python.join("bin/schemathesis"));
    run.arg("--config-file").arg(root().join("xtask/schemathesis.toml"));
    run.env("no_proxy", "*").current_dir(&folder);
    let url = format!("http://{address}");
    run.args(["run", &format!("{url}/api/v1/openapi.json"), "--url", &url, "--header", &header]);
    run.args(["--seed", &seed::fresh()?.to_string()]).run()
}

/// Installs the third-party peers, and runs their tests.
pub(crate) fn test_peers() -> TaskResult {
    let (python, peers) = (root().join("target/peers"), root().join("doc-service/tests/peers"));
    setup::install_node_packages(&peers)?;
    command("python3 -m venv").arg(&python).run()?;
    build::test_binaries()?;
    let server = profile_dir("debug").join("rustidocs-server");
    let run = |arguments: &[&str]| {
        Command::new(python.join("bin/python")).args(arguments).current_dir(&peers).run()
    };
    run(&["-m", "pip", "install", "-qr", "requirements.txt"])?;
    run(&["run.py", &server.to_string_lossy()])
}
