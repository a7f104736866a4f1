//! The command line of the window. The comments are its help.

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use rustidocs_document::Kind;
use shared::names::DocumentId;

use crate::session::person::is_color;
use crate::session::url::PageAddress;
use crate::session::{Person, Server};

/// Default address of the document service (`cargo xtask run` starts it there).
const DEFAULT_SERVER: &str = "ws://127.0.0.1:8080";

/// Write texts and fill sheets together.
#[derive(Debug, Clone, Parser)]
#[command(name = "rustidocs", version, args_override_self = true, args_conflicts_with_subcommands = true)]
#[command(disable_help_subcommand = true)]
pub struct Flags {
    /// Something else than opening a window.
    #[command(subcommand)]
    pub task: Option<Task>,
    /// The document to open, made if it is missing. Or a link that somebody sent you, such as
    /// `https://docs.example/d/notes#TOKEN`
    document: Option<String>,
    /// `ws://HOST:PORT` of a document service, or `redis://[USER:PASSWORD@]HOST:PORT` of a cluster. `wss://`
    /// and `rediss://` are encrypted. Behind a proxy, a path may follow: `wss://HOST/docs`. Default: the
    /// server where you signed in last, or `ws://127.0.0.1:8080`
    #[arg(long, env = "RUSTIDOCS_SERVER", value_name = "URL", hide_env_values = true)]
    server: Option<String>,
    /// Your right on that service: what follows # in a link
    // It has no variable, because it would then go to the server of any link.
    #[arg(long, allow_hyphen_values = true)]
    token: Option<String>,
    /// Certificates of the authority that signed the server's certificate. Default: SSL_CERT_FILE, or the
    /// authorities of this system
    #[arg(long, value_name = "FILE")]
    tls_ca_cert: Option<PathBuf>,
    /// Your name as others see it. Default: your login name
    #[arg(long, env = "RUSTIDOCS_NAME")]
    name: Option<String>,
    /// The colour of your caret. Default: by your name
    #[arg(long, env = "RUSTIDOCS_COLOR", value_name = "#RRGGBB")]
    color: Option<String>,
    /// Kind of DOCUMENT if it is new: text or sheet
    #[arg(long, default_value = "text")]
    kind: Kind,
    /// Open as a new document: md, txt, html, docx, xlsx, xls, ods, csv, tsv, or a zip or folder of notes
    // The menu of a desktop gives the flag without a file.
    #[arg(long, value_name = "FILE", num_args = 0..=1, conflicts_with = "document")]
    import: Option<PathBuf>,
}

/// A task without a window.
#[derive(Debug, Clone, Subcommand)]
pub enum Task {
    /// Make a spreadsheet file from another one
    Convert {
        /// A file in xlsx, xls, xlsb, ods, csv or tsv
        file: String,
        /// The new file. Its name ends with .xlsx, .csv or .tsv
        new_file: String,
        /// The sheet for csv and tsv
        sheet: Option<String>,
    },
}

/// Options of the window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Options {
    /// The server that holds the documents.
    pub server: Server,
    /// The person at this window.
    pub person: Person,
    /// The document to open. If it is missing, it is created with this kind.
    pub document: Option<(DocumentId, Kind)>,
    /// An invitation, which the window exchanges for a session.
    pub invitation: Option<PageAddress>,
    /// A file that becomes a new document.
    pub file: Option<PathBuf>,
}

/// Values of the environment. Arguments replace them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Defaults {
    /// Login name of the person (`USER`).
    pub login: Option<String>,
    /// File with the certificates of authorities (`SSL_CERT_FILE`).
    pub authorities: Option<PathBuf>,
    /// The links with which the person has signed in, the last one first.
    pub logins: Vec<PageAddress>,
}

impl Flags {
    /// Returns these flags with a link in place of server, token and document.
    pub fn with_link(&self, link: &PageAddress) -> Flags {
        let tls_ca_cert = self
            .tls_ca_cert
            .clone()
            .filter(|_| ["https", "wss"].iter().any(|it| link.server.starts_with(it)));
        Flags {
            server: Some(link.link()),
            document: None,
            token: None,
            import: None,
            tls_ca_cert,
            ..self.clone()
        }
    }
}

/// Checks the values of the command line.
///
/// # Errors
///
/// A value cannot be used. The text is one sentence for the terminal, and has no token.
pub fn options(flags: Flags, defaults: Defaults) -> Result<Options, String> {
    let Flags {
        mut document,
        server,
        mut token,
        tls_ca_cert: authorities,
        name,
        color,
        kind,
        import: file,
        ..
    } = flags;
    if let Some(color) = color.as_ref().filter(|color| !is_color(color)) {
        return Err(format!("a colour is #RRGGBB, not {color}"));
    }
    let last = defaults.logins.first().map(|login| match document {
        Some(_) => login.server.clone(),
        None => login.link(),
    });
    let (mut server, mut page_token) = (server.or(last).unwrap_or_else(|| DEFAULT_SERVER.to_owned()), None);
    if let Some(page) = PageAddress::read(&server) {
        page_token = page.token;
        (server, document) = (page.server, document.or(page.document));
    }
    if let Some(link) = document.as_ref().filter(|document| document.contains("://")) {
        // An error does not repeat a link, because it may have a token.
        let page = PageAddress::read(link).ok_or("this is no link to a document or a list of documents")?;
        // The token of one server is no business of another one.
        page_token = page_token.filter(|_| server == page.server);
        (server, token, document) = (page.server, page.token.or(token), page.document);
    }
    let page =
        PageAddress { server: server.clone(), document: document.clone(), token: token.or(page_token) };
    let invitation = Some(page.clone()).filter(|page| page.invitation().is_some());
    let known = |document: &Option<String>| {
        defaults
            .logins
            .iter()
            .find(|login| login.has_server_of(&page) && login.document == *document)?
            .token
            .clone()
    };
    let token = page
        .token
        .clone()
        .filter(|_| invitation.is_none())
        .or_else(|| known(&document).or_else(|| known(&None)));
    let mut server: Server = server
        .parse()
        .map_err(|error| format!("{}: {error}", server.split('#').next().unwrap_or_default()))?;
    if let Some(token) = token {
        server = server.with_token(token).map_err(|error| format!("--token: {error}"))?;
    }
    if let Some(file) = authorities {
        server = server.with_authorities(&file).map_err(|error| format!("--tls-ca-cert: {error}"))?;
    } else if let Some(file) = defaults.authorities {
        // The variable is for all programs, so it says nothing about a server that does not encrypt.
        server = server.clone().with_authorities(&file).unwrap_or(server);
    }
    let document = match document {
        Some(id) => Some((id.parse().map_err(|error| format!("{id}: {error}"))?, kind)),
        None => None,
    };
    let name = name.or(defaults.login).unwrap_or_default();
    Ok(Options { server, person: Person::new(&name, color.as_deref()), document, invitation, file })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_desktop_file_works_with_a_file_and_without() {
        let entry = include_str!("../data/org.rustidocs.RustiDocs.desktop");
        let line = entry.lines().find_map(|line| line.strip_prefix("Exec=rustidocs")).unwrap();
        assert_eq!(parsed(&line.replace("%f", "/a.xlsx")).unwrap().file, Some("/a.xlsx".into()));
        assert_eq!(parsed(&line.replace("%f", "")).unwrap().file, None);
    }

    fn parsed(line: &str) -> Result<Options, String> {
        let defaults = Defaults {
            login: Some("ana".into()),
            authorities: Some("/system.pem".into()),
            logins: Vec::new(),
        };
        let flags = Flags::try_parse_from(["rustidocs"].into_iter().chain(line.split_whitespace()));
        options(flags.map_err(|bad| bad.to_string())?, defaults)
    }

    #[test]
    fn the_usual_lines_are_understood() {
        let Ok(options) = parsed("--server ws://127.0.0.1:9 --name Ben --kind=sheet budget") else {
            panic!("no window")
        };
        assert_eq!(options.person.name, "Ben");
        assert_eq!(options.document, Some(("budget".parse().unwrap(), Kind::Sheet)));
        let Ok(options) = parsed("") else { panic!("no window") };
        assert_eq!((options.person.name.as_str(), options.document), ("ana", None));
        assert_eq!(options.server.to_string(), DEFAULT_SERVER);
    }

    #[test]
    fn a_link_has_server_document_and_token() {
        let expected = "ws://docs.example:8080".parse::<Server>().unwrap().with_token("T.t-9".into());
        for line in [
            "http://docs.example:8080/d/team/plan#T.t-9",
            "--server http://docs.example:8080/#T.t-9 team/plan",
            "--server ws://docs.example:8080 --token T.t-9 team/plan",
        ] {
            let Ok(options) = parsed(line) else { panic!("no window: {line}") };
            assert_eq!(options.document, Some(("team/plan".parse().unwrap(), Kind::Text)), "{line}");
            assert_eq!(Ok(options.server), expected, "{line}");
        }
        let Ok(options) = parsed("--server http://a/#T http://b/d/c") else { panic!("no window") };
        assert_eq!(Ok(options.server), "ws://b".parse(), "the token is for the other server");
        for line in ["http://a/d/%C3#SECRET", "--server http://a:x/#SECRET", "--token SECRET! a"] {
            let error = parsed(line).unwrap_err();
            assert!(!error.contains("SECRET"), "{error}");
        }
    }

    #[test]
    fn an_encrypted_link_believes_the_authority_that_is_named_for_it() {
        let authority = |line: &str| match parsed(line) {
            Ok(options) => match options.server {
                Server::Service { encryption, token: Some(_), .. } => {
                    encryption.and_then(|encryption| encryption.authorities)
                }
                other => panic!("{line}: {other:?}"),
            },
            other => panic!("{line}: {other:?}"),
        };
        for (line, file) in [
            ("https://docs.example/d/notes#T", "/system.pem"),
            ("wss://docs.example/d/notes#T --tls-ca-cert /ours.pem", "/ours.pem"),
            ("https://docs.example/d/notes?ssl_ca_certs=/linked.pem#T", "/linked.pem"),
        ] {
            assert_eq!(authority(line), Some(PathBuf::from(file)), "{line}");
        }
        assert_eq!(authority("http://docs.example/d/notes#T"), None);
    }

    #[test]
    fn a_remembered_token_goes_only_to_its_server() {
        let logins = ["http://a/#A", "http://b/d/x#X"].map(|link| PageAddress::read(link).unwrap()).to_vec();
        for (line, server, token) in [
            ("", "ws://a", Some("A")),
            ("notes", "ws://a", Some("A")),
            ("http://a:80/d/notes", "ws://a", Some("A")),
            ("http://a/d/notes#T", "ws://a", Some("T")),
            ("https://a/d/notes", "wss://a", None),
            ("http://b/d/x", "ws://b", Some("X")),
            ("http://b/d/y", "ws://b", None),
            ("http://c/#join=J", "ws://c", None),
        ] {
            let flags = Flags::parse_from(["rustidocs"].into_iter().chain(line.split_whitespace()));
            let options = options(flags, Defaults { logins: logins.clone(), ..Defaults::default() }).unwrap();
            let expected = token
                .into_iter()
                .try_fold(server.parse::<Server>().unwrap(), |it, token| it.with_token(token.into()));
            assert_eq!(
                (Ok(options.server), options.invitation.is_some()),
                (expected, line.contains("join")),
                "{line}"
            );
        }
    }

    #[test]
    fn mistakes_are_told_in_one_sentence() {
        for (line, part) in [
            ("--server", "value is required"),
            ("--server tcp://x", "ws:// or redis://"),
            ("--kind poem x", "text or a sheet"),
            ("--color red", "#RRGGBB"),
            ("--tls-ca-cert /a http://b/d/c#T", "not encrypted"),
            ("--fullscreen", "'--fullscreen'"),
            ("a b", "'b'"),
            ("a{b", "document id"),
        ] {
            let error = parsed(line).unwrap_err();
            assert!(error.contains(part), "{line}: {error}");
        }
    }
}
