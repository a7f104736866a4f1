//! The desktop editor's process.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use desktop_client::command_line::{self, Defaults, Flags, Task};
use desktop_client::session::logins::Logins;
use desktop_client::{app, convert};
use rustidocs_sheet::Locale;
use tracing_subscriber::EnvFilter;

/// The allocator of the C library would keep the memory of a closed document.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let served = rustidocs_calc::serve_if_asked().or_else(rustidocs_files::serve_if_asked);
    if let Some(done) = served {
        return done;
    }
    let flags = Flags::parse();
    if let Some(Task::Convert { file, new_file, sheet }) = &flags.task {
        let converted = convert::run(file, new_file, sheet.as_deref());
        let converted = converted.inspect_err(|words| eprintln!("rustidocs convert: {words}"));
        return if converted.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE };
    }
    let authorities = std::env::var_os("SSL_CERT_FILE").filter(|file| !file.is_empty());
    let defaults = Defaults {
        login: std::env::var("USER").ok(),
        authorities: authorities.map(PathBuf::from),
        logins: Logins::new(&state_folder()).all(),
    };
    let options = match command_line::options(flags.clone(), defaults.clone()) {
        Ok(options) => options,
        Err(words) => {
            eprintln!("rustidocs: {words}\n\nFor more information, try '--help'.");
            return ExitCode::from(2);
        }
    };
    let filter = EnvFilter::try_from_env("RUSTIDOCS_LOG").unwrap_or_else(|_| EnvFilter::new("warn"));
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).init();
    let locale = Locale::from_environment(|name| std::env::var(name).ok());
    match app::run(options, app::Start { flags, defaults, state: state_folder() }, locale) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("rustidocs: the window cannot be opened: {error}");
            ExitCode::FAILURE
        }
    }
}

/// The folder for state: `$XDG_STATE_HOME`, or its default (XDG Base Directory Specification).
fn state_folder() -> PathBuf {
    let absolute = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    absolute("XDG_STATE_HOME")
        .or_else(|| absolute("HOME").map(|home| home.join(".local/state")))
        .unwrap_or_else(std::env::temp_dir)
}
