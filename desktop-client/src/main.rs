//! The desktop editor's entry point.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use desktop_client::command_line::{self, Defaults, DesktopArgs, DesktopCommand};
use desktop_client::session::logins::Logins;
use desktop_client::{app, convert};
use rustidocs_sheet::Locale;
use tracing_subscriber::EnvFilter;

/// Uses mimalloc because the libc allocator does not release memory after a document is closed.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let served = rustidocs_calc::serve_if_requested().or_else(rustidocs_files::serve_if_requested);
    if let Some(done) = served {
        return done;
    }
    let flags = DesktopArgs::parse();
    if let Some(DesktopCommand::Convert { file, new_file, sheet }) = &flags.task {
        let converted = convert::run(file, new_file, sheet.as_deref());
        let converted = converted.inspect_err(|message| eprintln!("rustidocs convert: {message}"));
        return if converted.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE };
    }
    let authorities = std::env::var_os("SSL_CERT_FILE").filter(|file| !file.is_empty());
    let defaults = Defaults {
        login: std::env::var("USER").ok(),
        authorities: authorities.map(PathBuf::from),
        logins: Logins::new(&state_dir()).all(),
    };
    let options = match command_line::options(flags.clone(), defaults.clone()) {
        Ok(options) => options,
        Err(message) => {
            eprintln!("rustidocs: {message}\n\nFor more information, try '--help'.");
            return ExitCode::from(2);
        }
    };
    let filter = EnvFilter::try_from_env("RUSTIDOCS_LOG").unwrap_or_else(|_| EnvFilter::new("warn"));
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).init();
    let locale = Locale::from_environment(|name| std::env::var(name).ok());
    match app::run(options, app::LaunchContext { flags, defaults, state: state_dir() }, locale) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("rustidocs: failed to open a window: {error}");
            ExitCode::FAILURE
        }
    }
}

/// The state directory: `$XDG_STATE_HOME`, or its default (XDG Base Directory Specification).
fn state_dir() -> PathBuf {
    let absolute = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    absolute("XDG_STATE_HOME")
        .or_else(|| absolute("HOME").map(|home| home.join(".local/state")))
        .unwrap_or_else(std::env::temp_dir)
}
