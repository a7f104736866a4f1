//! `cargo xtask`: everything a newcomer needs to run, test and benchmark the project.
//!
//! # Layout
//!
//! - [`setup`]: installs missing system packages, the test runner and Node.js packages.
//! - [`run`]: starts a local cluster, the document service and the desktop app.
//! - [`web`]: builds the web app.
//! - [`screenshots`]: takes the documentation screenshots.
//! - [`book`]: builds the documentation with mdBook.
//! - [`markdown`]: finds links and headings in the documentation.
//! - [`build`]: development builds, shared by `run` and `test`.
//! - [`test`]: runs the tests.
//! - [`seed`]: the seed of randomized tests.
//! - [`package`]: builds and tests the Debian packages and the archive.
//! - [`sim`]: runs a deterministic simulation of an entire cluster.
//! - [`bench`]: measures speed and size against baselines and goals.
//! - [`tidy`]: checks rules that neither the compiler nor clippy enforces.
//! - [`child`]: child processes that are terminated when xtask exits.
//! - [`openapi`]: tests the service against its OpenAPI spec.
//! - [`ecosystem`]: runs Redis ecosystem software against our node.
//! - [`redis_suite`]: runs the Redis test suite against our node.
//! - [`repository`]: paths in the repository.

use std::process::ExitCode;

mod bench;
mod book;
mod build;
mod child;
mod ecosystem;
mod markdown;
mod openapi;
mod package;
mod redis_suite;
mod repository;
mod run;
mod screenshots;
mod seed;
mod setup;
mod sim;
mod test;
mod tidy;
mod translations;
mod web;

pub(crate) use child::TaskResult;

const USAGE: &str = "\
cargo xtask COMMAND

  run [DOCUMENT]     install dependencies, build, and start a local cluster of three primaries and
                     three replicas, the document service and the desktop app
  test               install test dependencies, build, and run the default tier of tests
  test --system      run all other tests, the models and the simulation; installs LibreOffice and more
  test [--system] [-p CRATE] [FILTER]…
                     run the tests of a crate, or those whose names match, from either tier
  test --all         run both tiers and the nightly suites, with more random cases and a new seed
                     (to replay a run, set RUSTIDOCS_SEED to the seed that it printed)
  test --doc            run the doctests
  test --s3             part of --all: versions and backups against MinIO, SeaweedFS and Garage
  test --openapi        part of --all: check the API against its description with schemathesis
  test --upgrade REV    upgrades three servers from that commit to this one while users type
  test --soak MINUTES   runs three servers with users, scripts and faults, and watches for leaks
  test --pairs          part of --all: 100,000 pairs of concurrent spreadsheet actions
  test --peers          part of --all: real rich text editors, MCP clients and generated API clients
  test --programs       part of --all: BullMQ, Celery and other Redis-based software against our node
  test --redis-suite [UNIT]…
                        part of --all: Redis 7.0's own tests, on our node and on redis-server
  test --package [--programs DIR]
                        part of --all: check the packages and install them on a fresh Debian 12
  test --fuzz [TARGET]… part of --all: every fuzz target, or the named ones, for a minute each
  test --other-servers  last part of --all: the service against Valkey and Redis 8; requires micromamba
  sim [meta] [--seeds N] [--from S]
                     simulate a whole cluster and its clients with fault injection, one process per seed
                     (meta: run each seed twice to check determinism)
  sim processes [--minutes M] [--seed S]
                     run real nodes and services, killing or pausing one every 5 s while 20 users type
  bench [--short] [PART]…
                     run the benchmarks and update their report and chart (short: one round, print only)
  package [--programs DIR]
                     build the Debian packages and an archive in target/package, from a release
                     build or from the binaries in DIR
  tidy               check import rules, module docs, file sizes, line widths, links and translations
  po                 update the translation catalogs in po/ from the source code
  web                build the web app; `cargo build` then embeds it in the service
  pictures [NAME]…   regenerate the screenshots in docs/pictures, or only the named ones
  book               build the documentation in target/book; requires mdbook
  setup              only install what `run` and the default tier of tests need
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
        "book" => book::build(),
        "tidy" => tidy::tidy(),
        "po" => translations::update(),
        "web" => web::build(),
        "pictures" => screenshots::take(rest),
        "setup" => setup::install_test_packages(setup::Purpose::DefaultTests),
        "help" | "--help" | "-h" => {
            print!("{USAGE}");
            Ok(())
        }
        other => Err(format!("unknown command: {other}\n\n{USAGE}")),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("xtask: {message}");
            ExitCode::FAILURE
        }
    }
}
