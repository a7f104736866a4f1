//! Checks the service against its own `/openapi.json` with schemathesis, and against the third-party editors
//! and clients in `doc-service/tests/peers`. Both need packages from PyPI.

use std::net::TcpStream;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, thread};

use crate::bench::free_port;
use crate::child::{Service, run_to_completion};
use crate::repository::{profile_dir, root};
use crate::{TaskResult, build, setup};

const SCHEMATHESIS: &str = "schemathesis==4.32.5";

const START_DEADLINE: Duration = Duration::from_secs(20);

/// Installs schemathesis into `target/` and runs it against a fresh service with token auth.
pub(crate) fn test() -> TaskResult {
    let (python, folder) = (root().join("target/python"), root().join("target/openapi"));
    if !python.exists() {
        run_to_completion(command("python3", &["-m", "venv", &python.to_string_lossy()]))?;
    }
    run_to_completion(command(python.join("bin/pip"), &["install", "--quiet", SCHEMATHESIS]))?;
    build::binaries(&["rustidocs-server", "rustidocs-node"])?;
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let (server, address) =
        (profile_dir("debug").join("rustidocs-server"), format!("127.0.0.1:{}", free_port()?));
    let [data, secret] = ["data", "secret"].map(|name| folder.join(name).to_string_lossy().into_owned());
    let options = ["--data", &data, "--secret-file", &secret, "--listen", &address, "--log", "warn"];
    let mut service = Service::start("the service", &server, &options)?;
    let deadline = Instant::now() + START_DEADLINE;
    while TcpStream::connect(&address).is_err() || !folder.join("secret").exists() {
        if Instant::now() > deadline {
            return Err(service.exit_reason().unwrap_or("the service failed to start".to_owned()));
        }
        thread::sleep(Duration::from_millis(50));
    }
    let token =
        command(&server, &["token", "--everything", "--role", "admin", "--secret-file", &secret]).output();
    let token = token.map_err(|error| format!("failed to create a token: {error}"))?.stdout;
    let header = format!("Authorization: Bearer {}", String::from_utf8_lossy(&token).trim());
    // Most random ids do not match any document, so create the two documents listed in the settings.
    for body in [r#"{"kind":"sheet","id":"shop"}"#, r#"{"kind":"text","id":"plan"}"#] {
        let mut create =
            command("curl", &["--fail", "--silent", "--noproxy", "*", "-H", &header, "--json", body]);
        create.args(["--output", "/dev/null", &format!("http://{address}/documents")]);
        run_to_completion(create)?;
    }
    let mut run = command(python.join("bin/schemathesis"), &["--config-file"]);
    run.arg(root().join("xtask/schemathesis.toml")).env("no_proxy", "*").current_dir(&folder);
    run.args(["run", &format!("http://{address}/openapi.json"), "--header", &header]);
    run_to_completion(run)
}

/// Installs the third-party peers, and runs their tests.
pub(crate) fn test_peers() -> TaskResult {
    let (python, peers) = (root().join("target/peers"), root().join("doc-service/tests/peers"));
    setup::install_node_packages(&peers)?;
    run_to_completion(command("python3", &["-m", "venv", &python.to_string_lossy()]))?;
    build::test_binaries()?;
    let server = profile_dir("debug").join("rustidocs-server");
    for arguments in
        [&["-m", "pip", "install", "-qr", "requirements.txt"][..], &["run.py", &server.to_string_lossy()]]
    {
        let mut step = command(python.join("bin/python"), arguments);
        step.current_dir(&peers);
        run_to_completion(step)?;
    }
    Ok(())
}

fn command(program: impl AsRef<std::ffi::OsStr>, arguments: &[&str]) -> Command {
    let mut command = Command::new(program);
    command.args(arguments);
    command
}
