//! Node settings in `DIR/node.conf`. The file is created on first start, with a random password. Operators
//! can add other redis.conf settings.

use std::io::{Error, ErrorKind, Result};
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rustidocs_runtime::client::{Address, ClientConfig};
use rustidocs_runtime::{fs, rng};
use shared::resp::inline;

pub(super) const FILE: &str = "node.conf";

/// Number of random bytes in a generated password.
const PASSWORD_BYTES: usize = 24;

/// The node's configuration file.
#[derive(Debug)]
pub(super) struct NodeSettings {
    pub(super) file: PathBuf,
    /// Password for Redis clients, if there is one.
    pub(super) password: Option<String>,
}

impl NodeSettings {
    /// Reads the settings from a data directory, creating the file if needed.
    pub(super) fn load_or_create(data: &Path) -> Result<NodeSettings> {
        let file = data.join(FILE);
        if fs::metadata(&file).is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            let mut bytes = [0; PASSWORD_BYTES];
            rng::fill_secret(&mut bytes)?;
            let password = URL_SAFE_NO_PAD.encode(bytes);
            let text = format!(
                "# Settings for the node in this directory, in redis.conf format.\n\
                 # Redis clients need this password. With multiple machines, use the one in \
                 machine/node.conf.\n\
                 requirepass {password}\n\
                 masterauth {password}\n"
            );
            fs::create_private(&file, text.as_bytes())?;
        }
        let text = fs::read_to_string(&file).map_err(|error| Error::new(error.kind(), FILE))?;
        Ok(NodeSettings { file, password: password(&text) })
    }

    /// Returns the client configuration for this node.
    pub(super) fn client(&self, port: u16) -> ClientConfig {
        let seeds = vec![Address::new("127.0.0.1", port)];
        ClientConfig { password: self.password.clone(), ..ClientConfig::new(seeds) }
    }
}

/// Returns the password in a configuration file. If there are several, the last one is used.
fn password(text: &str) -> Option<String> {
    let (mut bytes, mut arg_ranges, mut password) = (Vec::new(), Vec::new(), None);
    for line in text.lines() {
        let is_sound = inline::split(line.as_bytes(), &mut bytes, &mut arg_ranges).is_ok();
        if let [name, value] = &arg_ranges[..]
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
    fn last_password_in_file_wins() {
        assert_eq!(password("# requirepass a\nport 1\nrequirepass b\nRequirePass \"c\"\n"), Some("c".into()));
        assert_eq!(password("requirepass \"\"\n"), None);
    }
}
