//! URL encoding for names, and parsing of web app URLs.

use percent_encoding::percent_decode_str;
use url::{Position, Url};

use super::ServerAddress;
use super::server::unverified_claims;

/// A shareable web app address, such as `http://127.0.0.1:8080/d/notes#TOKEN`.
#[derive(Clone, PartialEq, Eq)]
pub struct PageAddress {
    /// The server part of the URL: scheme, host, port, proxy path and query string. The query string may
    /// specify certificates.
    pub server: String,
    /// The document name. `None` for the document list.
    pub document: Option<String>,
    /// The token from the URL fragment.
    pub token: Option<String>,
}

impl PageAddress {
    /// Parses an address. Returns `None` if it is not a web app URL. The document name follows the first
    /// `/d/`.
    pub fn read(text: &str) -> Option<PageAddress> {
        let url =
            Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https" | "ws" | "wss"))?;
        let (prefix, document) = match url.path().split_once("/d/") {
            Some((prefix, document)) => {
                (prefix, Some(percent_decode_str(document).decode_utf8().ok()?.into()))
            }
            None => (url.path().trim_end_matches('/'), None),
        };
        let (origin, query) = (&url[..Position::BeforePath], &url[Position::AfterPath..Position::AfterQuery]);
        let token = url.fragment().filter(|token| !token.is_empty()).map(str::to_owned);
        Some(PageAddress { server: format!("{origin}{prefix}{query}"), document, token })
    }

    /// Parses an address typed by the user, which may omit the scheme. Only localhost addresses default to
    /// plain HTTP.
    pub fn from_input(text: &str) -> Option<PageAddress> {
        let text = text.trim();
        if text.contains("://") {
            return PageAddress::read(text);
        }
        let secure = Url::parse(&format!("https://{text}")).ok()?;
        let is_local = matches!(secure.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"));
        PageAddress::read(&if is_local { format!("http://{text}") } else { secure.into() })
    }

    /// Formats the address, including its token.
    pub fn link(&self) -> String {
        let (root, query) = self.server.split_at(self.server.find('?').unwrap_or(self.server.len()));
        let page = self.document.as_deref().map(|id| format!("d/{}", path_segment(id))).unwrap_or_default();
        format!("{root}/{page}{query}#{}", self.token.as_deref().unwrap_or_default())
    }

    /// Returns the invitation token, if this is an invitation.
    pub fn invitation(&self) -> Option<&str> {
        self.token.as_deref()?.strip_prefix("join=")
    }

    /// If the user is signed in to this server and the link's token or invitation belongs to another member,
    /// returns the names of the user and of that member.
    pub fn account_switch(&self, logins: &[PageAddress]) -> Option<[String; 2]> {
        let member = |page: &PageAddress| {
            Some(unverified_claims(page.token.as_ref()?)).filter(|it| it["rustidocs_pass"].is_string())
        };
        let login = logins.iter().find(|it| it.is_same_server(self) && it.document.is_none())?;
        let members = [member(login)?, member(self)?];
        (members[0]["sub"] != members[1]["sub"])
            .then(|| members.map(|it| it["name"].as_str().unwrap_or_default().to_owned()))
    }

    /// Returns true if both addresses refer to the same service, even if they are written differently.
    pub fn is_same_server(&self, other: &PageAddress) -> bool {
        let name =
            |page: &PageAddress| page.server.parse::<ServerAddress>().ok().map(|server| server.to_string());
        name(self).is_some_and(|server| Some(server) == name(other))
    }
}

/// Keeps the token out of logs.
impl std::fmt::Debug for PageAddress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("PageAddress").field(&self.server).field(&self.document).finish()
    }
}

/// Returns a document's path in the HTTP API, without the API's prefix.
pub fn document_path(id: &str) -> String {
    format!("/documents/{}", path_segment(id))
}

/// Encodes a name as one path segment, percent-encoding all but unreserved characters.
pub fn path_segment(name: &str) -> String {
    match name {
        "." => "%2E".to_owned(),
        ".." => "%2E%2E".to_owned(),
        _ => shared::names::path_segment(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_server_document_and_token() {
        let read = |text: &str| {
            PageAddress::read(text).map(|page| (page.server, page.document.unwrap_or_default(), page.token))
        };
        let page = |server: &str, document: &str, token: Option<&str>| {
            Some((server.to_owned(), document.to_owned(), token.map(str::to_owned)))
        };
        assert_eq!(read("http://a:1/d/x/%C3%A9#T.t"), page("http://a:1", "x/é", Some("T.t")));
        assert_eq!(read("https://a/#T"), page("https://a", "", Some("T")));
        assert_eq!(read("ws://[::1]:9"), page("ws://[::1]:9", "", None));
        assert_eq!(read("http://a/our/docs/d/x/d/y#T"), page("http://a/our/docs", "x/d/y", Some("T")));
        assert_eq!(read("http://d/docs/#T"), page("http://d/docs", "", Some("T")));
        let certificates = "?ssl_ca_certs=/ca.pem";
        for (path, document) in [("/d/x", "x"), ("/", ""), ("", "")] {
            let (address, server) =
                (format!("wss://a{path}{certificates}#T"), format!("wss://a{certificates}"));
            assert_eq!(read(&address), page(&server, document, Some("T")));
        }
        for other in ["notes", "redis://a:1", "http://a:x/d/b", "http://a/d/%C3"] {
            assert_eq!(read(other), None, "{other}");
        }
    }

    #[test]
    fn address_without_scheme_defaults_to_https_unless_local() {
        let server = |text| PageAddress::from_input(text).map(|page| page.server).unwrap_or_default();
        assert_eq!(
            [" docs.example ", "localhost:8080", "http://a", "two words", ""].map(server),
            ["https://docs.example", "http://localhost:8080", "http://a", "", ""]
        );
    }

    #[test]
    fn document_id_is_encoded_as_one_path_segment() {
        assert_eq!(path_segment("notes-2.md"), "notes-2.md");
        assert_eq!(path_segment("a?b#c%d"), "a%3Fb%23c%25d");
        assert_eq!(path_segment("é"), "%C3%A9");
        assert_eq!(path_segment(".."), "%2E%2E");
    }
}
