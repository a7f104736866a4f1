//! `rustidocs-server`: the document service.

use std::process::ExitCode;

use doc_service::auth::command;
use doc_service::config::{BadFlags, Flags, Settings, USAGE};
use doc_service::{log, start};

#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Exit code for a wrong command line or setting (`EX_USAGE` of sysexits.h).
const EXIT_USAGE: u8 = 64;

fn main() -> ExitCode {
    let served = rustidocs_calc::serve_if_asked().or_else(rustidocs_files::serve_if_asked);
    if let Some(done) = served {
        return done;
    }
    if std::env::args().nth(1).as_deref() == Some("token") {
        return print_token();
    }
    let flags = match Flags::parse(std::env::args().skip(1)) {
        Ok(flags) => flags,
        Err(BadFlags::Help) => {
            print!("{USAGE}");
            return ExitCode::SUCCESS;
        }
        Err(BadFlags::Version) => {
            println!("rustidocs-server {}", env!("CARGO_PKG_VERSION"));
            return ExitCode::SUCCESS;
        }
        Err(bad) => return refuse(&bad),
    };
    let settings = match Settings::new(flags, std::env::var("RUSTIDOCS_PASSWORD").ok()) {
        Ok(settings) => settings,
        Err(bad) => return refuse(&bad),
    };
    if let Err(bad) = log::start(&settings.log) {
        return refuse(&bad);
    }
    // The allocator is built to ask for huge pages, which suit the keys of a node. The service allocates
    // small objects that live briefly, and a third of its memory would be holes in such pages.
    if let Err(error) = rustix::thread::disable_transparent_huge_pages(true) {
        tracing::debug!(%error, "huge pages are used");
    }
    // The node beside the service inherits this, so its files are for their owner only too.
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o077));
    match start::run(settings) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn print_token() -> ExitCode {
    match command::run(std::env::args().skip(2), std::env::var("RUSTIDOCS_SECRET_FILE").ok()) {
        Ok(text) => {
            print!("{text}");
            ExitCode::SUCCESS
        }
        Err(why) => {
            eprint!("rustidocs-server token: {why}\n\n{}", command::USAGE);
            ExitCode::from(EXIT_USAGE)
        }
    }
}

fn refuse(why: &dyn std::error::Error) -> ExitCode {
    eprint!("rustidocs-server: {why}\n\n{USAGE}");
    ExitCode::from(EXIT_USAGE)
}
