//! Third-party Redis software that the tests in `cluster/tests/programs` run against our node.

use std::fs;
use std::process::Command;

use crate::child::{Run, command};
use crate::repository::root;
use crate::test::nightly_nextest;
use crate::{TaskResult, setup};

/// Lists of pinned PyPI packages. Each gets its own Python environment in `target/programs`.
const PYTHONS: [&str; 2] = ["redis-8", "redis-5"];

/// Installs all the software and runs its tests.
pub(crate) fn test() -> TaskResult {
    install()?;
    nightly_nextest("binary(node) & test(/^programs::/)")?.run()
}

/// Installs all the required software except for the npm packages.
pub(crate) fn install() -> TaskResult {
    if !setup::is_on_path("prometheus-redis-exporter") {
        setup::install(&["prometheus-redis-exporter"])?;
    }
    for name in PYTHONS {
        let list = root().join(format!("cluster/tests/programs/python/{name}.txt"));
        let folder = root().join("target/programs").join(name);
        // The package list is copied last, so that an interrupted installation is retried on the next run.
        let installed = folder.join("installed.txt");
        if fs::read(&installed).is_ok_and(|old| fs::read(&list).is_ok_and(|new| old == new)) {
            continue;
        }
        command("python3 -m venv --clear").arg(&folder).run()?;
        let mut pip = Command::new(folder.join("bin/pip"));
        pip.args(["install", "--quiet", "--no-deps", "--requirement"]).arg(&list).run()?;
        fs::copy(&list, &installed).map_err(|error| format!("{}: {error}", installed.display()))?;
    }
    Ok(())
}
