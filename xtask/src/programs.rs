//! Programs of the Redis world, which `cluster/tests/programs` runs on our node.

use std::fs;
use std::process::Command;

use crate::child::finish;
use crate::repository::root;
use crate::{Outcome, build, setup};

/// Lists of pinned packages from PyPI. Each gets a Python of its own in `target/programs`.
const PYTHONS: [&str; 2] = ["redis-8", "redis-5"];

/// Installs all programs, and runs their tests.
pub(crate) fn test() -> Outcome {
    install()?;
    let mut nextest = build::cargo(&["nextest", "run", "--lib", "--bins", "--tests"]);
    nextest.args(["--ignore-default-filter", "-E", "binary(node) & test(/^programs::/)"]);
    finish(nextest)
}

/// Installs the programs that do not come from npm.
pub(crate) fn install() -> Outcome {
    if !setup::on_path("prometheus-redis-exporter") {
        setup::install(&["prometheus-redis-exporter"])?;
    }
    for name in PYTHONS {
        let list = root().join(format!("cluster/tests/programs/python/{name}.txt"));
        let folder = root().join("target/programs").join(name);
        // The copy of the list is made last. So an installation that broke off is repeated.
        let installed = folder.join("installed.txt");
        if fs::read(&installed).is_ok_and(|old| fs::read(&list).is_ok_and(|new| old == new)) {
            continue;
        }
        let mut create = Command::new("python3");
        create.args(["-m", "venv", "--clear"]).arg(&folder);
        finish(create)?;
        let mut pip = Command::new(folder.join("bin/pip"));
        pip.args(["install", "--quiet", "--no-deps", "--requirement"]).arg(&list);
        finish(pip)?;
        fs::copy(&list, &installed).map_err(|error| format!("{}: {error}", installed.display()))?;
    }
    Ok(())
}
