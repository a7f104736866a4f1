//! The links with which this person has signed in. They have tokens, so only the owner can read their file.

use std::io;
use std::path::{Path, PathBuf};

use rustidocs_runtime::{fs, rng};

use super::url::PageAddress;

/// Most links that are remembered.
const LOGINS_MAX: usize = 20;

/// A file with one link in each line, the last used one first.
#[derive(Debug, Clone)]
pub struct Logins(PathBuf);

impl Logins {
    /// The links in this folder for the state of all programs.
    pub fn new(state: &Path) -> Logins {
        Logins(state.join("rustidocs").join("logins"))
    }

    /// Returns the links.
    pub fn all(&self) -> Vec<PageAddress> {
        let text = String::from_utf8(fs::read(&self.0).unwrap_or_default()).unwrap_or_default();
        text.lines().filter_map(PageAddress::read).collect()
    }

    /// Remembers a link, in place of another one to the same page.
    ///
    /// # Errors
    ///
    /// The file cannot be written.
    pub fn remember(&self, link: &PageAddress) -> io::Result<()> {
        let others =
            self.all().into_iter().filter(|it| !it.has_server_of(link) || it.document != link.document);
        self.write([link.clone()].into_iter().chain(others))
    }

    /// Forgets all links to the server of this one.
    ///
    /// # Errors
    ///
    /// The file cannot be written.
    pub fn forget(&self, link: &PageAddress) -> io::Result<()> {
        self.write(self.all().into_iter().filter(|it| !it.has_server_of(link)))
    }

    fn write(&self, links: impl Iterator<Item = PageAddress>) -> io::Result<()> {
        self.0.parent().map_or(Ok(()), fs::create_private_dir)?;
        let beside = self.0.with_extension(format!("{:016x}", rng::random_u64()));
        let lines: Vec<String> = links.take(LOGINS_MAX).map(|link| link.link()).collect();
        fs::create_private(&beside, lines.join("\n").as_bytes())?;
        fs::rename(&beside, &self.0)
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::testing::TempFolder;

    use super::*;

    #[test]
    fn a_link_to_one_document_does_not_replace_the_session_and_signing_out_forgets_both() {
        let folder = TempFolder::new("logins");
        let (logins, page) = (Logins::new(folder.path()), |link| PageAddress::read(link).unwrap());
        let links =
            ["http://a/#old", "https://b/x/?ssl_ca_certs=/c#T", "ws://a:80#new", "http://a/d/a%20b/c#guest"];
        links.iter().for_each(|link| logins.remember(&page(link)).unwrap());
        assert_eq!(logins.all(), [links[3], links[2], links[1]].map(page));
        logins.forget(&page("http://a")).unwrap();
        assert_eq!(logins.all(), [page(links[1])]);
    }
}
