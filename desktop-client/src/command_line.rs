//! Command-line arguments for the desktop app. The doc comments are used as the help text.

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use rustidocs_document::DocumentKind;
use shared::names::DocumentId;

use crate::session::collaborator::is_color;
use crate::session::url::PageAddress;
use crate::session::{Collaborator, ServerAddress};

/// Default address of the document service (`cargo xtask run` starts it there).
const DEFAULT_SERVER: &str = "ws://127.0.0.1:8080";

/// A real-time collaborative editor for documents and spreadsheets.
#[derive(Debug, Clone, Parser)]
#[command(name = "rustidocs", version, args_override_self = true, args_conflicts_with_subcommands = true)]
#[command(disable_help_subcommand = true)]
pub struct DesktopArgs {
    /// A subcommand to run instead of opening a window.
    #[command(subcommand)]
    pub task: Option<DesktopCommand>,
    /// The document to open (created if it does not exist), or a shared link such as
    /// `https://docs.example/d/notes#TOKEN`
    document: Option<String>,
    /// `ws://HOST:PORT` for a document service, or `redis://[USER:PASSWORD@]HOST:PORT` for a cluster.
    /// `wss://` and `rediss://` use TLS. Behind a proxy, add a path: `wss://HOST/docs`. Default: the server
    /// you last signed in to, or `ws://127.0.0.1:8080`
    #[arg(long, env = "RUSTIDOCS_SERVER", value_name = "URL", hide_env_values = true)]
    server: Option<String>,
    /// Your access token for that service: the part of a link after #
    // The token cannot be set through an environment variable, because it would then be sent to the server of
    // any link you open.
    #[arg(long, allow_hyphen_values = true)]
    token: Option<String>,
    /// CA certificates for verifying the server. Default: SSL_CERT_FILE, or the system's trusted CAs
    #[arg(long, value_name = "FILE")]
    tls_ca_cert: Option<PathBuf>,
    /// Your display name. Default: the name you entered in the app, or your login name
    #[arg(long, env = "RUSTIDOCS_NAME")]
    pub(crate) name: Option<String>,
    /// Your cursor color. Default: based on your name
    #[arg(long, env = "RUSTIDOCS_COLOR", value_name = "#RRGGBB")]
    pub(crate) color: Option<String>,
    /// Type of DOCUMENT if it is new: text or sheet
    #[arg(long, default_value = "text")]
    kind: DocumentKind,
    /// Open as a new document: md, txt, html, docx, xlsx, xls, ods, csv, tsv, or a zip or folder of notes
    // Desktop launchers pass this flag without a file.
    #[arg(long, value_name = "FILE", num_args = 0..=1, conflicts_with = "document")]
    import: Option<PathBuf>,
}

/// A subcommand that runs without a window.
#[derive(Debug, Clone, Subcommand)]
pub enum DesktopCommand {
    /// Convert a spreadsheet file to another format
    Convert {
        /// Input file: xlsx, xls, xlsb, ods, csv or tsv
        file: String,
        /// Output file, ending in .xlsx, .csv or .tsv
        new_file: String,
        /// The sheet to export to csv or tsv
        sheet: Option<String>,
    },
}

/// The desktop app's options.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppOptions {
    /// The server that stores the documents.
    pub server: ServerAddress,
    /// The local user.
    pub person: Collaborator,
    /// The document to open. If it does not exist, it is created with the given kind.
    pub document: Option<(DocumentId, DocumentKind)>,
    /// An invitation that the app redeems to obtain a session.
    pub invitation: Option<PageAddress>,
    /// A file to import as a new document.
    pub file: Option<PathBuf>,
}

/// Defaults from the environment. Arguments override them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Defaults {
    /// The user's login name (`USER`).
    pub login: Option<String>,
    /// The CA certificate file (`SSL_CERT_FILE`).
    pub authorities: Option<PathBuf>,
    /// The links the user has signed in with, most recent first.
    pub logins: Vec<PageAddress>,
}

impl DesktopArgs {
    /// Returns true if the arguments specify a server or a document.
    pub fn has_destination(&self) -> bool {
        self.server.is_some() || self.document.is_some()
    }

    /// Returns a copy of these arguments with the server, token and document replaced by a link.
    pub fn with_link(&self, link: &PageAddress) -> DesktopArgs {
        let tls_ca_cert = self
            .tls_ca_cert
            .clone()
            .filter(|_| ["https", "wss"].iter().any(|it| link.server.starts_with(it)));
        DesktopArgs {
            server: Some(link.link()),
            document: None,
            token: None,
            import: None,
            tls_ca_cert,
            ..self.clone()
        }
    }
}

/// Validates the command line.
///
/// # Errors
///
/// Fails if an argument is invalid. The error is a one-sentence message suitable for the terminal and never
/// includes a token.
pub fn options(flags: DesktopArgs, defaults: Defaults) -> Result<AppOptions, String> {
    let DesktopArgs {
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
        return Err(format!("invalid color {color}: expected #RRGGBB"));
    }
    let has_token_flag = token.is_some();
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
        // Errors do not echo the link, because it may contain a token.
        let page = PageAddress::read(link).ok_or("not a link to a document or document list")?;
        // Never send one server's token to another.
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
            .find(|login| login.is_same_server(&page) && login.document == *document)?
            .token
            .clone()
    };
    let token = page
        .token
        .clone()
        // A link must not silently make the user act under another member's name.
        .filter(|_| {
            invitation.is_none() && (has_token_flag || page.account_switch(&defaults.logins).is_none())
        })
        .or_else(|| known(&document).or_else(|| known(&None)));
    let mut server: ServerAddress = server
        .parse()
        .map_err(|error| format!("{}: {error}", server.split('#').next().unwrap_or_default()))?;
    if let Some(token) = token {
        server = server.with_token(token).map_err(|error| format!("--token: {error}"))?;
    }
    if let Some(file) = authorities {
        server = server.with_ca_file(&file).map_err(|error| format!("--tls-ca-cert: {error}"))?;
    } else if let Some(file) = defaults.authorities {
        // Other applications use this environment variable too, so ignore it if the connection is not
        // encrypted.
        server = server.clone().with_ca_file(&file).unwrap_or(server);
    }
    let document = match document {
        Some(id) => Some((id.parse().map_err(|error| format!("{id}: {error}"))?, kind)),
        None => None,
    };
    let name = name.or(defaults.login).unwrap_or_default();
    Ok(AppOptions { server, person: Collaborator::new(&name, color.as_deref()), document, invitation, file })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::server::ServiceAddress;

    #[test]
    fn desktop_entry_works_with_and_without_a_file_argument() {
        let entry = include_str!("../data/org.rustidocs.RustiDocs.desktop");
        let line = entry.lines().find_map(|line| line.strip_prefix("Exec=rustidocs")).unwrap();
        assert_eq!(parse_line(&line.replace("%f", "/a.xlsx")).unwrap().file, Some("/a.xlsx".into()));
        assert_eq!(parse_line(&line.replace("%f", "")).unwrap().file, None);
    }

    #[test]
    fn link_with_another_members_token_does_not_replace_the_session() {
        use base64::Engine;
        let [ana, eve] = ["ana", "eve"].map(|id| {
            let claims = serde_json::json!({ "sub": id, "name": id, "rustidocs_pass": "1" }).to_string();
            format!("h.{}.s", base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(claims))
        });
        let page = |link: String| PageAddress::read(&link).unwrap();
        let logins = vec![page(format!("http://a/#{ana}"))];
        let switch = |link| page(link).account_switch(&logins);
        assert_eq!(switch(format!("http://a/#join={eve}")), Some(["ana".into(), "eve".into()]));
        assert_eq!(
            [format!("http://a/#join={ana}"), format!("http://b/#join={eve}")].map(switch),
            [None, None]
        );
        let flags = DesktopArgs::parse_from(["rustidocs", &format!("http://a/d/plan#{eve}")]);
        let server = options(flags, Defaults { logins, ..Defaults::default() }).unwrap().server;
        assert_eq!(server, "http://a".parse::<ServerAddress>().unwrap().with_token(ana).unwrap());
    }

    fn parse_line(line: &str) -> Result<AppOptions, String> {
        let defaults = Defaults {
            login: Some("ana".into()),
            authorities: Some("/system.pem".into()),
            logins: Vec::new(),
        };
        let flags = DesktopArgs::try_parse_from(["rustidocs"].into_iter().chain(line.split_whitespace()));
        options(flags.map_err(|bad| bad.to_string())?, defaults)
    }

    #[test]
    fn parses_common_command_lines() {
        let Ok(options) = parse_line("--server ws://127.0.0.1:9 --name Ben --kind=sheet budget") else {
            panic!("expected window options")
        };
        assert_eq!(options.person.name, "Ben");
        assert_eq!(options.document, Some(("budget".parse().unwrap(), DocumentKind::Sheet)));
        let Ok(options) = parse_line("") else { panic!("expected window options") };
        assert_eq!((options.person.name.as_str(), options.document), ("ana", None));
        assert_eq!(options.server.to_string(), DEFAULT_SERVER);
    }

    #[test]
    fn parses_server_document_and_token_from_link() {
        let expected = "ws://docs.example:8080".parse::<ServerAddress>().unwrap().with_token("T.t-9".into());
        for line in [
            "http://docs.example:8080/d/team/plan#T.t-9",
            "--server http://docs.example:8080/#T.t-9 team/plan",
            "--server ws://docs.example:8080 --token T.t-9 team/plan",
        ] {
            let Ok(options) = parse_line(line) else { panic!("expected window options: {line}") };
            assert_eq!(options.document, Some(("team/plan".parse().unwrap(), DocumentKind::Text)), "{line}");
            assert_eq!(Ok(options.server), expected, "{line}");
        }
        let Ok(options) = parse_line("--server http://a/#T http://b/d/c") else {
            panic!("expected window options")
        };
        assert_eq!(Ok(options.server), "ws://b".parse(), "the token is for the other server");
        for line in ["http://a/d/%C3#SECRET", "--server http://a:x/#SECRET", "--token SECRET! a"] {
            let error = parse_line(line).unwrap_err();
            assert!(!error.contains("SECRET"), "{error}");
        }
    }

    #[test]
    fn https_link_uses_custom_ca() {
        let authority = |line: &str| match parse_line(line) {
            Ok(options) => match options.server {
                ServerAddress::Service(ServiceAddress { encryption, token: Some(_), .. }) => {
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
    fn saved_token_is_sent_only_to_its_server() {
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
            let flags = DesktopArgs::parse_from(["rustidocs"].into_iter().chain(line.split_whitespace()));
            let options = options(flags, Defaults { logins: logins.clone(), ..Defaults::default() }).unwrap();
            let expected = token
                .into_iter()
                .try_fold(server.parse::<ServerAddress>().unwrap(), |it, token| it.with_token(token.into()));
            assert_eq!(
                (Ok(options.server), options.invitation.is_some()),
                (expected, line.contains("join")),
                "{line}"
            );
        }
    }

    #[test]
    fn error_messages_are_single_sentences() {
        for (line, part) in [
            ("--server", "value is required"),
            ("--server tcp://x", "ws:// or redis://"),
            ("--kind poem x", "text or sheet"),
            ("--color red", "#RRGGBB"),
            ("--tls-ca-cert /a http://b/d/c#T", "encrypted connection"),
            ("--fullscreen", "'--fullscreen'"),
            ("a b", "'b'"),
            ("a{b", "document id"),
        ] {
            let error = parse_line(line).unwrap_err();
            assert!(error.contains(part), "{line}: {error}");
        }
    }
}
