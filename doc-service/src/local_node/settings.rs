//! The settings of the node, in `DIR/node.conf`. The first start makes the file, with a password that nobody
//! can guess. People may add other settings of redis.conf to it.

use std::io::{Error, ErrorKind, Result};
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rustidocs_runtime::client::{Address, ClientConfig};
use rustidocs_runtime::{fs, rng};
use shared::resp::inline;

pub(super) const FILE: &str = "node.conf";

/// Random bytes in a password.
const PASSWORD_BYTES: usize = 24;

/// The file with the settings of the node.
#[derive(Debug)]
pub(super) struct NodeSettings {
    pub(super) file: PathBuf,
    /// Password for Redis clients, if there is one.
    pub(super) password: Option<String>,
}

impl NodeSettings {
    /// Reads the settings in a data folder. Makes the file if it is missing.
    pub(super) fn of(data: &Path) -> Result<NodeSettings> {
        let file = data.join(FILE);
        if fs::metadata(&file).is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            let mut bytes = [0; PASSWORD_BYTES];
            rng::fill_secret(&mut bytes)?;
            let password = URL_SAFE_NO_PAD.encode(bytes);
            let text = format!(
                "# Settings of the node in this folder, as in redis.conf.\n\
                 # Redis clients need this password. With several machines, that in machine/node.conf counts.\n\
                 requirepass {password}\nmasterauth {password}\n"
            );
            fs::create_private(&file, text.as_bytes())?;
        }
        let text = fs::read_to_string(&file).map_err(|error| Error::new(error.kind(), FILE))?;
        Ok(NodeSettings { file, password: password(&text) })
    }

    /// The configuration of a client of the node with these settings.
    pub(super) fn client(&self, port: u16) -> ClientConfig {
        let seeds = vec![Address::new("127.0.0.1", port)];
        ClientConfig { password: self.password.clone(), ..ClientConfig::new(seeds) }
    }
}

/// The password in a configuration file. The last one counts.
fn password(text: &str) -> Option<String> {
    let (mut bytes, mut words, mut password) = (Vec::new(), Vec::new(), None);
    for line in text.lines() {
        let is_sound = inline::split(line.as_bytes(), &mut bytes, &mut words).is_ok();
        if let [name, value] = &words[..]
            && is_sound
            && bytes[name.clone()].eq_ignore_ascii_case(b"requirepass")
        {
            password = String::from_utf8(bytes[value.clone()].to_vec()).ok();
        }
    }
    password.filter(|password| !password.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_password_in_the_file_counts() {
        assert_eq!(password("# requirepass a\nport 1\nrequirepass b\nRequirePass \"c\"\n"), Some("c".into()));
        assert_eq!(password("requirepass \"\"\n"), None);
    }
}
