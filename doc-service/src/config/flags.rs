//! The command line as typed: names are checked, values are not parsed yet.

use super::RightsFlags;

/// Text of `rustidocs-server --help`.
pub const USAGE: &str = "\
rustidocs-server: the document service of RustiDocs

usage: rustidocs-server [--NAME VALUE]…
       rustidocs-server token --help        to print a token for somebody

  --listen ADDRESS     where to serve HTTP and WebSocket      [127.0.0.1:8080]
  --tls-cert FILE      certificate in PEM, for HTTPS and encrypted WebSockets;
  --tls-key FILE       and its key. New files are used without a restart
  --data DIR           keep all documents in this folder, and run a node for them
  --cluster URL        instead of --data, a node of a cluster that runs already,
                       redis://[user:password@]host:port; several: repeat it, or
                       separate with commas; encrypted:
                       rediss://host:port?ssl_ca_certs=FILE   [redis://127.0.0.1:7000]
  --username NAME      user of the cluster                    [default user]
  --password WORD      password of the cluster; RUSTIDOCS_PASSWORD keeps it out
                       of the list of processes
  --save-every TIME    how often a changed document is saved as a snapshot,
                       such as 500ms, 3s, 1m                  [3s]
  --idle-after TIME    how long a document without clients stays open
                                                              [60s]
  --memory SIZE        memory for open documents, such as 512M or 8G; one
                       document may take a quarter of it      [2G]
  --secret-file FILE   the secret that signs tokens; made at the first start if it
                       is missing. Needed where other machines reach the service
                                                              [DIR/secret with --data]
  --public-key FILE    the Ed25519 key (PEM) of a program that signs tokens
  --allow-origin URL   pages that may use the service besides its own, such as
                       https://app.example; several: as for --cluster
  --allow-host NAME    names of this service besides localhost, such as
                       docs.example
  --log LEVELS         error, warn, info, debug, trace, or rules such as
                       info,doc_service::save=debug           [info]
  --help               this text
  --version            the version
";

/// Values from the command line, or the defaults of [`USAGE`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Flags {
    /// `--listen`
    pub listen: String,
    /// `--tls-cert`
    pub tls_cert: Option<String>,
    /// `--tls-key`
    pub tls_key: Option<String>,
    /// `--data`
    pub data: Option<String>,
    /// `--cluster`, each one. It is empty if there is `--data`.
    pub cluster: Vec<String>,
    /// `--username`
    pub username: Option<String>,
    /// `--password`
    pub password: Option<String>,
    /// `--save-every`
    pub save_every: String,
    /// `--idle-after`
    pub idle_after: String,
    /// `--memory`
    pub memory: String,
    /// `--log`
    pub log: String,
    /// Flags about rights.
    pub rights: RightsFlags,
}

/// Reasons why the command line does not start the service.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadFlags {
    /// `--help`: print [`USAGE`]. This is no error.
    #[error("help was asked for")]
    Help,
    /// `--version`: print the version. This is no error.
    #[error("the version was asked for")]
    Version,
    /// An unknown option.
    #[error("unknown option {0}")]
    Unknown(String),
    /// Both `--data` and `--cluster`.
    #[error("--data runs a node of its own, and --cluster names others: use one of them")]
    DataAndCluster,
    /// An option without its value.
    #[error("{0} needs a value")]
    NoValue(String),
}

impl Default for Flags {
    fn default() -> Flags {
        Flags {
            listen: "127.0.0.1:8080".into(),
            data: None,
            tls_cert: None,
            tls_key: None,
            cluster: Vec::new(),
            username: None,
            password: None,
            save_every: "3s".into(),
            idle_after: "60s".into(),
            memory: "2G".into(),
            log: "info".into(),
            rights: RightsFlags::default(),
        }
    }
}

impl Flags {
    /// Parses `--NAME VALUE` and `--NAME=VALUE`. `words` does not contain the program's name.
    pub fn parse(words: impl IntoIterator<Item = String>) -> Result<Flags, BadFlags> {
        let mut flags = Flags::default();
        let mut words = words.into_iter();
        while let Some(word) = words.next() {
            let (name, inline) = match word.split_once('=') {
                Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
                None => (word, None),
            };
            match name.as_str() {
                "--help" | "-h" => return Err(BadFlags::Help),
                "--version" | "-V" => return Err(BadFlags::Version),
                _ => {}
            }
            let mut value = || inline.clone().or_else(|| words.next()).ok_or(BadFlags::NoValue(name.clone()));
            match name.as_str() {
                "--listen" => flags.listen = value()?,
                "--data" => flags.data = Some(value()?),
                "--tls-cert" => flags.tls_cert = Some(value()?),
                "--tls-key" => flags.tls_key = Some(value()?),
                "--cluster" => flags.cluster.extend(value()?.split(',').map(str::to_owned)),
                "--username" => flags.username = Some(value()?),
                "--password" => flags.password = Some(value()?),
                "--save-every" => flags.save_every = value()?,
                "--idle-after" => flags.idle_after = value()?,
                "--memory" => flags.memory = value()?,
                "--log" => flags.log = value()?,
                "--secret-file" | "--public-key" | "--allow-origin" | "--allow-host" => {
                    flags.rights.set(&name, value()?);
                }
                _ => return Err(BadFlags::Unknown(name)),
            }
        }
        match (&flags.data, flags.cluster.is_empty()) {
            (Some(_), false) => return Err(BadFlags::DataAndCluster),
            (None, true) => flags.cluster.push("redis://127.0.0.1:7000".into()),
            _ => {}
        }
        Ok(flags)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Flags, BadFlags> {
        Flags::parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn both_ways_of_writing_a_value_are_read() {
        let flags = parse("--listen 127.0.0.1:1 --save-every=1s --cluster redis://a:1,redis://b:2").unwrap();
        assert_eq!((flags.listen.as_str(), flags.save_every.as_str()), ("127.0.0.1:1", "1s"));
        assert_eq!(flags.cluster, ["redis://a:1", "redis://b:2"]);
    }

    #[test]
    fn what_is_not_understood_is_named() {
        assert_eq!(parse("--lisen x"), Err(BadFlags::Unknown("--lisen".into())));
        assert_eq!(parse("document"), Err(BadFlags::Unknown("document".into())));
        assert_eq!(parse("--listen"), Err(BadFlags::NoValue("--listen".into())));
        assert_eq!(parse("--help"), Err(BadFlags::Help));
        assert_eq!(parse("--data d --cluster redis://a:1"), Err(BadFlags::DataAndCluster));
    }

    #[test]
    fn every_flag_is_in_the_usage() {
        let names = "--listen --data --cluster --username --password --save-every --idle-after --log \
                     --memory --secret-file --public-key --allow-origin --allow-host";
        for name in names.split_whitespace() {
            assert!(parse(&format!("{name} x")).is_ok() && USAGE.contains(name), "{name}");
        }
    }
}
