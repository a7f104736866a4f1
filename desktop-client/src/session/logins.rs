//! The links the user has signed in with. They contain tokens, so the file is readable only by its owner.

use std::io;
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs;

use super::journal::replace_file;
use super::url::PageAddress;

/// Maximum number of links remembered.
const LOGINS_MAX: usize = 20;

/// A file with one link per line, most recently used first.
#[derive(Debug, Clone)]
pub struct Logins(PathBuf);

impl Logins {
    /// Creates a handle to the sign-in links stored under the shared state directory.
    pub fn new(state: &Path) -> Logins {
        Logins(state.join("rustidocs").join("logins"))
    }

    /// Returns the links.
    pub fn all(&self) -> Vec<PageAddress> {
        let text = String::from_utf8(fs::read(&self.0).unwrap_or_default()).unwrap_or_default();
        text.lines().filter_map(PageAddress::read).collect()
    }

    /// Saves a link, replacing any other link to the same page.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn save(&self, link: &PageAddress) -> io::Result<()> {
        let others =
            self.all().into_iter().filter(|it| !it.is_same_server(link) || it.document != link.document);
        self.write([link.clone()].into_iter().chain(others))
    }

    /// Removes all saved links that point to the same server as the given link.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn remove_server(&self, link: &PageAddress) -> io::Result<()> {
        self.write(self.all().into_iter().filter(|it| !it.is_same_server(link)))
    }

    fn write(&self, links: impl Iterator<Item = PageAddress>) -> io::Result<()> {
        let lines: Vec<String> = links.take(LOGINS_MAX).map(|link| link.link()).collect();
        replace_file(&self.0, lines.join("\n"), true)
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::testing::TestDir;

    use super::*;

    #[test]
    fn opening_a_document_link_preserves_the_session() {
        let folder = TestDir::new("logins");
        let (logins, page) = (Logins::new(folder.path()), |link| PageAddress::read(link).unwrap());
        let links =
            ["http://a/#old", "https://b/x/?ssl_ca_certs=/c#T", "ws://a:80#new", "http://a/d/a%20b/c#guest"];
        links.iter().for_each(|link| logins.save(&page(link)).unwrap());
        assert_eq!(logins.all(), [links[3], links[2], links[1]].map(page));
        logins.remove_server(&page("http://a")).unwrap();
        assert_eq!(logins.all(), [page(links[1])]);
    }
}
