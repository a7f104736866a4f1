//! Generates a binary's man pages and shell completions for `cargo xtask package`.
//!
//! This is a separate crate so that neither xtask nor the binaries have to compile the generators.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::{Command, CommandFactory, Parser};
use clap_complete::Shell;
use clap_mangen::Man;

mod node;

#[derive(Parser)]
struct Flags {
    /// Path to rustidocs, rustidocs-server or rustidocs-node
    program: PathBuf,
    /// Output directory, laid out like /usr/share
    share: PathBuf,
    /// Date for the man pages, as YYYY-MM-DD
    date: String,
}

fn main() -> io::Result<()> {
    let Flags { program, share, date } = Flags::parse();
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let command = match &*name {
        "rustidocs" => desktop_client::command_line::DesktopArgs::command(),
        "rustidocs-server" => doc_service::config::ServerFlags::command(),
        "rustidocs-node" => node::command(&program)?,
        _ => return Err(io::Error::other(format!("unknown program: {name}"))),
    };
    let mut command = command.disable_help_subcommand(true);
    for (shell, directory, file) in [
        (Shell::Bash, "bash-completion/completions", name.to_string()),
        (Shell::Zsh, "zsh/vendor-completions", format!("_{name}")),
        (Shell::Fish, "fish/vendor_completions.d", format!("{name}.fish")),
    ] {
        let directory = share.join(directory);
        fs::create_dir_all(&directory)?;
        fs::write(directory.join(file), completions(shell, &mut command, &name))?;
    }
    write_man_pages(&command, &share.join("man/man1"), &date)
}

fn completions(shell: Shell, command: &mut Command, name: &str) -> String {
    let mut script = Vec::new();
    clap_complete::generate(shell, command, name, &mut script);
    let script = String::from_utf8_lossy(&script);
    match shell {
        // clap_complete 4.6 escapes hyphens in the program name inconsistently, so no subcommand would match
        // without this fix.
        Shell::Bash => script.replace(&name.replace('-', "__subcmd__"), &name.replace('-', "__")),
        _ => script.into_owned(),
    }
}

/// Writes one page for the command and one for each subcommand.
fn write_man_pages(command: &Command, directory: &Path, date: &str) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    let source = concat!("RustiDocs ", env!("CARGO_PKG_VERSION"));
    Man::new(command.clone()).date(date).source(source).generate_to(directory)?;
    let mut visible = command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set());
    visible.try_for_each(|subcommand| write_man_pages(subcommand, directory, date))
}
