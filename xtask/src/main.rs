//! `cargo xtask`: all commands that a newcomer needs to run, test and measure the project.
//!
//! # Layout
//!
//! - [`setup`]: installs missing system packages, the test runner, and packages of Node.js.
//! - [`run`]: starts a local cluster, the document service and a window.
//! - [`web`]: builds the application in the browser.
//! - [`pictures`]: takes the pictures of the documentation.
//! - [`build`]: development builds, the same for `run` and `test`.
//! - [`test`]: runs all tests.
//! - [`package`]: makes the Debian packages and the archive, and tests them.
//! - [`sim`]: simulates a whole cluster. The seed decides everything that happens.
//! - [`bench`]: measures speed and size, and compares them with other programs and with goals.
//! - [`tidy`]: checks rules that neither the compiler nor clippy knows.
//! - [`child`]: child processes that end with xtask.
//! - [`openapi`]: the service against its own description.
//! - [`programs`]: programs of the Redis world on our node.
//! - [`redis_suite`]: the test suite of Redis against our node.
//! - [`repository`]: paths in the repository.

use std::process::ExitCode;

mod bench;
mod build;
mod child;
mod openapi;
mod package;
mod pictures;
mod programs;
mod redis_suite;
mod repository;
mod run;
mod setup;
mod sim;
mod test;
mod tidy;
mod translations;
mod web;

pub(crate) use child::Outcome;

const USAGE: &str = "\
cargo xtask COMMAND

  run [DOCUMENT]     install what is missing, build, start a local cluster of three primaries and
                     three replicas, the document service and the desktop window
  test [-p CRATE] [FILTER]…
                     install what tests need, build, run every test, or those of a crate or with such names
  test --all         the same with more random cases and seeds: a run for the night
  test --doc            the examples in the documentation
  test --s3             a part of --all: versions and backups on the S3 of SeaweedFS
  test --openapi        a part of --all: schemathesis sends requests as /openapi.json describes them
  test --programs       a part of --all: BullMQ, Celery and other programs of the Redis world on our node
  test --redis-suite [UNIT]…
                        a part of --all: Redis 7.0's own tests, on our node and on redis-server
  test --package [--programs DIR]
                        a part of --all: checks the packages, and installs them in a new Debian 12
  test --fuzz [TARGET]… a part of --all: every fuzz target, or the named ones, for a minute each
  test --other-servers  its last part: the service on Valkey and Redis 8; needs micromamba
  sim [meta] [--seeds N] [--from S]
                     simulate a whole cluster, its clients and what goes wrong, a process a seed
                     (meta: each seed twice, and the same must happen)
  sim processes [--minutes M] [--seed S]
                     real nodes and services, one killed or stopped every 5 s under 20 typists
  bench [--short] [PART]…
                     measure speed and size, and write docs/BENCHMARKS.md (short: one round, only printed)
  package [--programs DIR]
                     make the Debian packages and an archive in target/package, from a release
                     build or from the programs in DIR
  tidy               check import rules, module docs, file sizes, line widths and translations
  po                 bring the catalogs in po/ up to date with the messages in the code
  web                build the page for the browser; `cargo build` then puts it into the service
  pictures           take the pictures in docs/pictures anew
  setup              only install what is missing
";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (command, rest) = match arguments.split_first() {
        Some((command, rest)) => (command.as_str(), rest),
        None => ("help", &[][..]),
    };
    let outcome = match command {
        "run" => run::run(rest),
        "test" => test::test(rest),
        "sim" => sim::sim(rest),
        "bench" => bench::bench(rest),
        "package" => package::package(rest),
        "tidy" => tidy::tidy(),
        "po" => translations::update(),
        "web" => web::build(),
        "pictures" => pictures::take(),
        "setup" => setup::packages(setup::Purpose::Test).and_then(|()| setup::node_packages()),
        "help" | "--help" | "-h" => {
            print!("{USAGE}");
            Ok(())
        }
        other => Err(format!("no such command: {other}\n\n{USAGE}")),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("xtask: {message}");
            ExitCode::FAILURE
        }
    }
}
