//! `rustidocs [--server URL] [--token TOKEN] [--tls-ca-cert FILE] [--name NAME] [--color #RRGGBB]
//! [--kind text|sheet] [DOCUMENT]`

use std::path::PathBuf;

use rustidocs_document::Kind;
use shared::names::DocumentId;

use crate::session::person::is_color;
use crate::session::url::PageAddress;
use crate::session::{Person, Server};

/// Default address of the document service (`cargo xtask run` starts it there).
const DEFAULT_SERVER: &str = "ws://127.0.0.1:8080";

/// Text of `--help`.
pub const USAGE: &str = "\
Write texts and fill sheets together.

Usage: rustidocs [OPTIONS] [DOCUMENT]
       rustidocs convert FILE NEW-FILE [SHEET]   from xlsx, ods, csv or tsv
                                                 to xlsx, csv or tsv

  DOCUMENT             the document to open, made if it is missing; or a link that
                       somebody sent you, such as https://docs.example/d/notes#TOKEN

Options:
  --server URL         ws://HOST:PORT of a document service (default ws://127.0.0.1:8080),
                       or redis://[USER:PASSWORD@]HOST:PORT of a cluster;
                       wss://HOST and rediss://HOST:PORT are encrypted;
                       behind a proxy, a path may follow: wss://HOST/docs
  --token TOKEN        your right on that service: what follows # in a link
  --tls-ca-cert FILE   certificates of the authority that signed the server's certificate
                       (default: SSL_CERT_FILE, or the authorities of this system)
  --name NAME          who you are to the others (default: your login name)
  --color #RRGGBB      the colour of your caret (default: by your name)
  --kind text|sheet    what DOCUMENT shall be if it is missing (default text)
  --help, --version
";

/// The request in the command line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    /// Opens a window.
    Window(Box<Options>),
    /// Prints the usage.
    Help,
    /// Prints the version.
    Version,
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
}

/// Values of the environment. Arguments replace them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Defaults {
    /// Login name of the person (`USER`).
    pub login: Option<String>,
    /// File with the certificates of authorities (`SSL_CERT_FILE`).
    pub authorities: Option<PathBuf>,
}

/// Reads the arguments without the program's name.
///
/// An error is one sentence for the terminal.
pub fn parse(arguments: impl IntoIterator<Item = String>, defaults: Defaults) -> Result<Request, String> {
    let mut arguments = arguments.into_iter();
    let (mut server, mut token, mut authorities, mut name, mut color) = (None, None, None, None, None);
    let (mut kind, mut document) = (None, None);
    while let Some(argument) = arguments.next() {
        let (flag, inline) = match argument.split_once('=') {
            Some((flag, value)) if flag.starts_with("--") => (flag.to_owned(), Some(value.to_owned())),
            _ => (argument, None),
        };
        let mut value =
            || inline.clone().or_else(|| arguments.next()).ok_or_else(|| format!("{flag} needs a value"));
        match flag.as_str() {
            "--help" | "-h" => return Ok(Request::Help),
            "--version" | "-V" => return Ok(Request::Version),
            "--server" => server = Some(value()?),
            "--token" => token = Some(value()?),
            "--tls-ca-cert" => authorities = Some(PathBuf::from(value()?)),
            "--name" => name = Some(value()?),
            "--color" => color = Some(value()?),
            "--kind" => kind = Some(value()?),
            other if other.starts_with('-') => return Err(format!("there is no option {other}")),
            _ if document.is_some() => return Err("only one document can be opened at a time".into()),
            id => document = Some(id.to_owned()),
        }
    }
    if let Some(color) = color.as_ref().filter(|color| !is_color(color)) {
        return Err(format!("a colour is #RRGGBB, not {color}"));
    }
    let mut page_token = None;
    if let Some(page) = server.as_deref().and_then(PageAddress::read) {
        page_token = page.token;
        (server, document) = (Some(page.server), document.or(page.document));
    }
    if let Some(link) = document.as_ref().filter(|document| document.contains("://")) {
        // An error does not repeat a link, because it may have a token.
        let page = PageAddress::read(link).ok_or("this is no link to a document or a list of documents")?;
        // The token of one server is no business of another one.
        page_token = page_token.filter(|_| server.as_ref() == Some(&page.server));
        (server, token, document) = (Some(page.server), page.token.or(token), page.document);
    }
    let token = token.or(page_token);
    let server = server.as_deref().unwrap_or(DEFAULT_SERVER);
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
    let kind =
        kind.map_or(Ok(Kind::Text), |kind| kind.parse().map_err(|error| format!("{kind}: {error}")))?;
    let document = match document {
        Some(id) => Some((id.parse().map_err(|error| format!("{id}: {error}"))?, kind)),
        None => None,
    };
    let name = name.or(defaults.login).unwrap_or_default();
    Ok(Request::Window(Box::new(Options { server, person: Person::new(&name, color.as_deref()), document })))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Request, String> {
        let defaults = Defaults { login: Some("ana".into()), authorities: Some("/system.pem".into()) };
        parse(line.split_whitespace().map(str::to_owned), defaults)
    }

    #[test]
    fn the_usual_lines_are_understood() {
        let Ok(Request::Window(options)) = parsed("--server ws://127.0.0.1:9 --name Ben --kind=sheet budget")
        else {
            panic!("no window")
        };
        assert_eq!(options.person.name, "Ben");
        assert_eq!(options.document, Some(("budget".parse().unwrap(), Kind::Sheet)));
        let Ok(Request::Window(options)) = parsed("") else { panic!("no window") };
        assert_eq!((options.person.name.as_str(), options.document), ("ana", None));
        assert_eq!(options.server.to_string(), DEFAULT_SERVER);
        assert_eq!(parsed("--help whatever"), Ok(Request::Help));
    }

    #[test]
    fn a_link_has_server_document_and_token() {
        let expected = "ws://docs.example:8080".parse::<Server>().unwrap().with_token("T.t-9".into());
        for line in [
            "http://docs.example:8080/d/team/plan#T.t-9",
            "--server http://docs.example:8080/#T.t-9 team/plan",
            "--server ws://docs.example:8080 --token T.t-9 team/plan",
        ] {
            let Ok(Request::Window(options)) = parsed(line) else { panic!("no window: {line}") };
            assert_eq!(options.document, Some(("team/plan".parse().unwrap(), Kind::Text)), "{line}");
            assert_eq!(Ok(options.server), expected, "{line}");
        }
        let Ok(Request::Window(options)) = parsed("--server http://a/#T http://b/d/c") else {
            panic!("no window")
        };
        assert_eq!(Ok(options.server), "ws://b".parse(), "the token is for the other server");
        for line in ["http://a/d/%ZZ#SECRET", "--server http://a:x/#SECRET", "--token SECRET! a"] {
            let error = parsed(line).unwrap_err();
            assert!(!error.contains("SECRET"), "{error}");
        }
    }

    #[test]
    fn an_encrypted_link_believes_the_authority_that_is_named_for_it() {
        let authority = |line: &str| match parsed(line) {
            Ok(Request::Window(options)) => match options.server {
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
    fn mistakes_are_told_in_one_sentence() {
        for (line, part) in [
            ("--server", "needs a value"),
            ("--server tcp://x", "ws:// or redis://"),
            ("--kind poem x", "text or a sheet"),
            ("--color red", "#RRGGBB"),
            ("--tls-ca-cert /a http://b/d/c#T", "not encrypted"),
            ("--fullscreen", "no option --fullscreen"),
            ("a b", "one document"),
            ("a{b", "document id"),
        ] {
            let error = parsed(line).unwrap_err();
            assert!(error.contains(part), "{line}: {error}");
        }
    }
}
