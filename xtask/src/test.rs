//! Runs the tests.

use std::num::NonZero;
use std::process::Command;

use crate::child::finish;
use crate::repository::root;
use crate::{Outcome, build, openapi, setup, sim, web};

/// Makes random tests try more cases than they do every day: [`shared::testing::cases`].
const DEEP: (&str, &str) = ("RUSTIDOCS_DEEP", "yes");

/// Number of tests that run at the same time on each processor. Many tests start servers and wait for them.
const TESTS_PER_CORE: usize = 2;

/// Servers of others on which a deep run tests the service: the package of conda-forge, and its version.
/// Debian 12 has no Valkey, and its Redis 7.0 has no `WAITAOF`.
const OTHER_SERVERS: [(&str, &str); 2] = [("valkey-server", "9.1"), ("redis-server", "8.8")];

/// The tests of the service whose outcome depends on the server.
const ON_OTHER_SERVERS: &str = "binary(service) \
    & test(/^(away|control|disk|foreign|health|http|lease|race|rights|saving|two_services|yjs)::/)";

/// Installs everything that tests need. Then runs all tests, the models, and the first seeds of the
/// simulation. With arguments it runs only the tests of a crate (`-p NAME`), or those that match.
pub(crate) fn test(arguments: &[String]) -> Outcome {
    setup::packages(setup::Purpose::Test)?;
    setup::nextest()?;
    setup::node_packages()?;
    web::build()?;
    if arguments == ["--other-servers"] {
        return on_other_servers();
    }
    if arguments == ["--openapi"] {
        return openapi::test();
    }
    if arguments == ["--doc"] {
        return examples();
    }
    // Always all crates: with a part of them, cargo would build their dependencies again.
    let mut nextest = build::cargo(&["nextest", "run", "--lib", "--bins", "--tests"]);
    let mut words = arguments.iter();
    let mut deep = false;
    while let Some(word) = words.next() {
        match word.as_str() {
            "--all" => deep = true,
            "-p" | "--package" => {
                let name = words.next().ok_or_else(|| format!("{word} takes the name of a crate"))?;
                nextest.args(["-E", &format!("package({name})")]);
            }
            _ => _ = nextest.arg(word),
        }
    }
    let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
    // The option `--test-threads` is stronger.
    nextest.env("NEXTEST_TEST_THREADS", (TESTS_PER_CORE * cores).to_string());
    if deep {
        nextest.env(DEEP.0, DEEP.1);
    }
    finish(nextest)?;
    if arguments.len() > usize::from(deep) {
        return Ok(());
    }
    web::run("test")?;
    model(deep)?;
    sim::test(deep)?;
    if deep { examples().and_then(|()| openapi::test()).and_then(|()| on_other_servers()) } else { Ok(()) }
}

/// Runs the examples in the documentation. nextest cannot.
fn examples() -> Outcome {
    finish(build::cargo(&["test", "--doc"]))
}

/// Runs tests of the service on Valkey and on a new Redis. Installs them into `target/` with micromamba.
fn on_other_servers() -> Outcome {
    for (server, version) in OTHER_SERVERS {
        let folder = root().join(format!("target/servers/{server}-{version}"));
        let program = folder.join("bin").join(server);
        if !program.exists() {
            if !setup::on_path("micromamba") {
                return Err(format!("{server} comes from conda-forge: please install micromamba"));
            }
            let mut install = Command::new("micromamba");
            install.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]).arg(&folder);
            install.arg(format!("{server}={version}"));
            finish(install)?;
        }
        println!("xtask: the service on {server} {version}");
        let mut nextest = build::cargo(&["nextest", "run", "--tests", "-E", ON_OTHER_SERVERS]);
        nextest.env("RUSTIDOCS_OTHER_SERVER", program);
        finish(nextest)?;
    }
    Ok(())
}

/// Runs the models of failover.
fn model(deep: bool) -> Outcome {
    let mut model = sim::cargo(&["test", "--package", "failover-model"]);
    if deep {
        model.args(["--features", "deep"]);
    }
    finish(model)
}
