//! Command line and config file parsing, in redis-server syntax: `[FILE.conf] [--NAME VALUE…]…`.

use std::path::{Path, PathBuf};

use rustidocs_runtime::fs;
use shared::resp::inline;

use super::settings::RawSettings;

/// Maximum nesting depth of `include` directives. Prevents infinite recursion when a file includes itself.
const INCLUDE_NESTING_MAX: usize = 16;

/// The location shown in error messages for command-line options.
const COMMAND_LINE: &str = "command line";

/// A raw, unvalidated setting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Directive {
    /// Lowercase name.
    pub name: String,
    /// Values, with quotes and escapes resolved.
    pub values: Vec<String>,
    /// Position for error messages: `FILE:LINE` or `command line`.
    pub location: String,
}

/// Configuration errors. The messages match those of redis-server.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// A file could not be read.
    #[error("Fatal error, can't open config file '{path}': {source}")]
    Unreadable {
        /// The path to the file.
        path: PathBuf,
        /// The OS error.
        source: std::io::Error,
    },
    /// A directive is invalid.
    #[error("{location}: >>> '{directive}': {reason}")]
    Directive {
        /// `FILE:LINE` or `command line`.
        location: String,
        /// The directive as written.
        directive: String,
        /// The reason.
        reason: String,
    },
}

impl Directive {
    fn invalid(&self, reason: impl Into<String>) -> ConfigError {
        let quoted: Vec<_> = self.values.iter().map(|word| format!(" \"{word}\"")).collect();
        ConfigError::Directive {
            location: self.location.clone(),
            directive: self.name.clone() + &quoted.concat(),
            reason: reason.into(),
        }
    }
}

/// Loads settings from the command line, excluding the program name: an optional file followed by options.
///
/// # Errors
///
/// Returns [`ConfigError::Unreadable`] if a file cannot be read, or [`ConfigError::Directive`] if a directive
/// or option is rejected.
pub fn load(args: impl Iterator<Item = String>) -> Result<RawSettings, ConfigError> {
    let mut args = args.peekable();
    let mut directives = Vec::new();
    let mut file = None;
    if let Some(path) = args.next_if(|arg| !arg.starts_with("--")) {
        let path = PathBuf::from(path);
        read(&path, 0, &mut directives)?;
        // Store the absolute path, because `dir` may change the working directory before CONFIG REWRITE.
        file = Some(path.canonicalize().unwrap_or(path));
    }
    parse_options(args, &mut directives)?;
    let mut settings = RawSettings::default();
    settings.file = file;
    for directive in &directives {
        settings.apply(directive).map_err(|reason| directive.invalid(reason))?;
    }
    enable_log_instead_of_snapshots(&directives, &mut settings)?;
    Ok(settings)
}

/// Enables the append-only log if a config file disables it in favor of snapshots, as Debian's redis.conf
/// does. Redis takes snapshots unless configured with `save ""`, but this server never takes them.
fn enable_log_instead_of_snapshots(
    directives: &[Directive],
    settings: &mut RawSettings,
) -> Result<(), ConfigError> {
    let last = |name: &str| directives.iter().rfind(|directive| directive.name == name);
    let snapshots = last("save").is_none() || settings.get("save") != Some("");
    if let Some(off) = last("appendonly").filter(|directive| directive.location != COMMAND_LINE)
        && settings.get("appendonly") == Some("no")
        && snapshots
    {
        settings.force_set("appendonly", &["yes"]).map_err(|reason| off.invalid(reason))?;
        settings.notes.push(format!(
            "{}: 'appendonly' is forced to yes: Redis would persist the data in snapshots, but this node \
             only has a log. Set save \"\" to disable persistence",
            off.location
        ));
    }
    Ok(())
}

/// Parses `--NAME WORD…` options. An option's values continue until the next argument that starts with `--`.
fn parse_options(
    args: impl Iterator<Item = String>,
    directives: &mut Vec<Directive>,
) -> Result<(), ConfigError> {
    let location = || COMMAND_LINE.to_owned();
    for arg in args {
        match (arg.strip_prefix("--"), directives.last_mut()) {
            (Some(name), _) if !name.is_empty() => {
                directives.push(Directive {
                    name: name.to_lowercase(),
                    values: Vec::new(),
                    location: location(),
                });
            }
            (_, Some(last)) if last.location == location() => last.values.push(arg),
            _ => {
                let stray = Directive { name: arg, values: Vec::new(), location: location() };
                return Err(stray.invalid("expected --NAME VALUE"));
            }
        }
    }
    Ok(())
}

/// Reads a file of `name word…` lines. Lines starting with `#` are comments. `include FILE` reads another
/// file, relative to the working directory as in redis-server.
fn read(path: &Path, nesting: usize, directives: &mut Vec<Directive>) -> Result<(), ConfigError> {
    let unreadable = |source| ConfigError::Unreadable { path: path.to_owned(), source };
    if nesting > INCLUDE_NESTING_MAX {
        return Err(unreadable(std::io::Error::other(format!(
            "includes are nested more than {INCLUDE_NESTING_MAX} levels deep"
        ))));
    }
    let text = fs::read_to_string(path).map_err(unreadable)?;
    for (number, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let location = format!("{}:{}", path.display(), number + 1);
        let directive = parse(line, location)?;
        if directive.name == "include" {
            for path in &directive.values {
                read(Path::new(path), nesting + 1, directives)?;
            }
        } else {
            directives.push(directive);
        }
    }
    Ok(())
}

fn parse(line: &str, location: String) -> Result<Directive, ConfigError> {
    let (mut scratch, mut ranges) = (Vec::new(), Vec::new());
    let split = inline::split(line.as_bytes(), &mut scratch, &mut ranges);
    let mut values = ranges.into_iter().map(|word| String::from_utf8_lossy(&scratch[word]).into_owned());
    match (split, values.next()) {
        (Ok(()), Some(name)) => {
            Ok(Directive { name: name.to_lowercase(), values: values.collect(), location })
        }
        _ => {
            let reason = "Unbalanced quotes in configuration line".to_owned();
            Err(ConfigError::Directive { location, directive: line.to_owned(), reason })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(line: &str) -> impl Iterator<Item = String> {
        line.split(' ').map(str::to_owned).collect::<Vec<_>>().into_iter()
    }

    #[test]
    fn option_consumes_arguments_until_next_option() {
        let settings =
            load(values("--port 7000 --bind 127.0.0.1 ::1 --maxmemory 1kb --save  --appendonly YES"))
                .unwrap();
        assert_eq!(settings.get("port"), Some("7000"));
        assert_eq!(settings.get("bind"), Some("127.0.0.1 ::1"));
        assert_eq!(settings.get("maxmemory"), Some("1024"));
        assert_eq!(settings.get("appendonly"), Some("yes"));
    }

    #[test]
    fn config_errors_include_their_location() {
        for (line, expected) in [
            ("--nosuch 1", "command line: >>> 'nosuch \"1\"': Bad directive or wrong number of arguments"),
            ("--port abc", "command line: >>> 'port \"abc\"': argument couldn't be parsed into an integer"),
            ("--port", "command line: >>> 'port': Bad directive or wrong number of arguments"),
            (
                "--appendonly maybe",
                "command line: >>> 'appendonly \"maybe\"': argument must be 'yes' or 'no'",
            ),
        ] {
            assert_eq!(load(values(line)).unwrap_err().to_string(), expected);
        }
    }

    #[test]
    fn files_support_comments_quotes_and_includes() {
        let dir = std::env::temp_dir().join(format!("rustidocs-config-{}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        let (main, other) = (dir.join("main.conf"), dir.join("other.conf"));
        std::fs::write(&other, "timeout 7\n").unwrap();
        std::fs::write(
            &main,
            format!("# comment\n\nrequirepass \"a \\x41\"\ninclude {}\nPORT 7001\n", other.display()),
        )
        .unwrap();
        let load_file = |more: &str| load([main.display().to_string()].into_iter().chain(values(more)));
        let settings = load_file("--port 7002").unwrap();
        assert_eq!(settings.get("requirepass"), Some("a A"));
        assert_eq!((settings.get("timeout"), settings.get("port")), (Some("7"), Some("7002")));
        std::fs::write(&main, "port 1\nport \"2\n").unwrap();
        assert!(load_file("--port 7002").unwrap_err().to_string().contains("main.conf:2: >>> 'port \"2'"));
        std::fs::write(&main, format!("include {}\n", main.display())).unwrap();
        assert!(load_file("--port 7002").unwrap_err().to_string().contains("levels deep"));
        std::fs::remove_dir_all(&dir).unwrap();
    }
}
