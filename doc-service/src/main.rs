//! `rustidocs-server`: the document service.

use std::process::ExitCode;

use clap::Parser;
use doc_service::auth::command;
use doc_service::cli::{admin, backup, owner};
use doc_service::config::{CliTask, ServerFlags, ServerSettings};
use doc_service::runtime::log;
use doc_service::start;
use rustidocs_runtime::owner::run_as_owner;

#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Exit code for an invalid command line or setting (`EX_USAGE` in sysexits.h).
const EXIT_USAGE: u8 = 64;

fn main() -> ExitCode {
    let served = rustidocs_calc::serve_if_requested().or_else(rustidocs_files::serve_if_requested);
    if let Some(done) = served {
        return done;
    }
    let mut flags = match ServerFlags::try_parse() {
        Ok(flags) => flags,
        Err(bad) => {
            let _ = bad.print();
            return if bad.use_stderr() { ExitCode::from(EXIT_USAGE) } else { ExitCode::SUCCESS };
        }
    };
    if let Err(why) = run_as_owner(&owner::owned_paths(&flags)) {
        eprintln!("rustidocs-server: {why}");
        return ExitCode::FAILURE;
    }
    let task = match flags.task.take() {
        Some(CliTask::Token(flags)) => {
            let printed = command::run(flags).map(|token| println!("{token}"));
            return printed.map_or_else(|why| usage_error(&why), |()| ExitCode::SUCCESS);
        }
        Some(CliTask::Admin(task)) => {
            let ran = admin::run(task).inspect_err(|why| eprintln!("rustidocs-server: {why}"));
            return if ran.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE };
        }
        Some(CliTask::Backup { file, since, storage }) => {
            Some((backup::BackupTask::Backup(file, since), storage))
        }
        Some(CliTask::Restore { file, document, storage }) => {
            Some((backup::BackupTask::Restore(file, document), storage))
        }
        None => None,
    };
    if let Some((_, storage)) = &task {
        (flags.storage, flags.log) = (storage.clone(), "warn".to_owned());
        (flags.machine, flags.join) = (None, None);
    }
    let settings = match ServerSettings::new(flags) {
        Ok(settings) => settings,
        Err(bad) => return usage_error(&bad),
    };
    if let Err(bad) = log::start(&settings.log, settings.log_format) {
        return usage_error(&bad);
    }
    // The allocator is built to request huge pages, which work well for a node's keyspace. The service
    // allocates small, short-lived objects, so huge pages would waste a third of its memory through
    // fragmentation.
    if let Err(error) = rustix::thread::disable_transparent_huge_pages(true) {
        tracing::debug!(%error, "failed to disable transparent huge pages");
    }
    // The local node inherits the umask, so its files are also accessible only to the owner.
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o077));
    let ran = match task {
        Some((task, _)) => start::run_task(settings, task),
        None => start::run(settings).map_err(Into::into),
    };
    ran.inspect_err(|error| tracing::error!("{error}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn usage_error(why: &dyn std::fmt::Display) -> ExitCode {
    eprintln!(
        "rustidocs-server: {why}

For more information, try '--help'."
    );
    ExitCode::from(EXIT_USAGE)
}
