//! Runs a client from `tests/programs` in its own process.

use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use rustidocs_runtime::testing::{Process, TestDir, npm};

/// Time limit for a client, after which `timeout` kills it and its workers.
const LIFE_SECONDS_MAX: &str = "200";

/// Clients that do not support the latest redis-py.
const ON_REDIS_PY_5: [&str; 2] = ["with_arq.py", "with_limits.py"];

/// A running client process. The process and its workers are killed on drop.
pub(super) struct ClientProcess {
    process: Process,
    /// The client's working directory.
    pub(super) folder: TestDir,
}

impl ClientProcess {
    /// Starts a client. `job` is the name of the client's script, optionally followed by a space and a
    /// variant. `mode` is `node` or `cluster`.
    pub(super) fn start(job: &str, port: u16, mode: &str) -> ClientProcess {
        let (file, variant) = job.split_once(' ').map_or((job, None), |(file, rest)| (file, Some(rest)));
        let programs = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs");
        let (interpreter, source) = if Path::new(file).extension().is_some_and(|end| end == "py") {
            (python(file), programs.join("python").join(file))
        } else {
            npm::install(&programs);
            ("node".into(), programs.join("js").join(file))
        };
        let mut args: Vec<PathBuf> =
            vec![LIFE_SECONDS_MAX.into(), interpreter, source, port.to_string().into(), mode.into()];
        args.extend(variant.map(PathBuf::from));
        let folder = TestDir::new("program");
        let process =
            Process::spawn_with(Path::new("timeout"), &args, &folder.path().join("log"), |command| {
                command.current_dir(folder.path())
            });
        ClientProcess { process, folder }
    }

    /// Waits until the client prints this text.
    pub(super) fn wait_for(&mut self, message: &str) {
        loop {
            let is_running = self.process.is_running();
            if self.process.log().contains(message) {
                return;
            }
            assert!(is_running, "the program exited before printing {message:?}");
            thread::sleep(Duration::from_millis(20));
        }
    }

    /// Waits for the client to finish and returns all its output.
    pub(super) fn finish(mut self) -> String {
        self.wait_for("all well\n");
        self.process.log()
    }
}

impl Drop for ClientProcess {
    fn drop(&mut self) {
        self.process.terminate();
    }
}

/// Returns the Python interpreter that has the packages required by a script.
fn python(file: &str) -> PathBuf {
    let name = if ON_REDIS_PY_5.contains(&file) { "redis-5" } else { "redis-8" };
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../target/programs/{name}/bin/python"));
    assert!(path.exists(), "{} is missing: cargo xtask test --programs installs it", path.display());
    path
}
