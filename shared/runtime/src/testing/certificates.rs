//! Certificates that openssl makes for a test, with an authority of their own.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::binary;
use crate::fs::{create_dir_all, write};

/// Sections for openssl: what the authority may do, and what the certificates of programs are good for.
const EXTENSIONS: &str = "\
[req]
distinguished_name = none
[none]
[authority]
basicConstraints = critical, CA:TRUE
keyUsage = critical, keyCertSign
[program]
basicConstraints = critical, CA:FALSE
extendedKeyUsage = serverAuth, clientAuth
subjectAltName = IP:127.0.0.1, DNS:localhost
[nameless]
basicConstraints = critical, CA:FALSE
[server]
basicConstraints = critical, CA:FALSE
extendedKeyUsage = serverAuth
";

/// An authority with its files in a folder.
#[derive(Debug)]
pub struct Certificates {
    folder: PathBuf,
}

impl Certificates {
    /// Makes an authority. Its files are in a new folder inside `parent`.
    pub fn new(parent: &Path, name: &str) -> Certificates {
        let folder = parent.join(name);
        create_dir_all(&folder).expect("a folder for certificates");
        write(folder.join("extensions"), EXTENSIONS).expect("the configuration of openssl");
        let certificates = Certificates { folder };
        certificates.key("authority");
        certificates.openssl(&format!(
            "req -new -x509 -config extensions -extensions authority -key authority.key -out authority.crt \
             -days 30 -subj /CN={name}"
        ));
        certificates
    }

    /// The certificate of the authority.
    pub fn authority(&self) -> String {
        self.path("authority.crt")
    }

    /// Makes a certificate for a server or client on 127.0.0.1, or replaces the one with this name. Returns
    /// the files of the certificate and of its key.
    pub fn issue(&self, name: &str) -> [String; 2] {
        self.issue_for(name, "program")
    }

    /// Makes a certificate that names no host, as many clusters have.
    pub fn issue_nameless(&self, name: &str) -> [String; 2] {
        self.issue_for(name, "nameless")
    }

    /// Makes a certificate that is good for servers alone, as public authorities do.
    pub fn issue_for_servers(&self, name: &str) -> [String; 2] {
        self.issue_for(name, "server")
    }

    fn issue_for(&self, name: &str, section: &str) -> [String; 2] {
        self.key(name);
        self.openssl(&format!(
            "req -new -config extensions -key {name}.key -out {name}.csr -subj /CN={name}"
        ));
        self.openssl(&format!(
            "x509 -req -in {name}.csr -CA authority.crt -CAkey authority.key -CAcreateserial -days 30 \
             -extfile extensions -extensions {section} -out {name}.crt"
        ));
        [self.path(&format!("{name}.crt")), self.path(&format!("{name}.key"))]
    }

    /// The path of a file of this authority.
    pub fn path(&self, file: &str) -> String {
        self.folder.join(file).display().to_string()
    }

    fn key(&self, name: &str) {
        self.openssl(&format!("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out {name}.key"));
    }

    fn openssl(&self, line: &str) {
        let mut command = Command::new(binary::installed("openssl"));
        let ran = command.args(line.split_whitespace()).current_dir(&self.folder).output().expect("openssl");
        assert!(ran.status.success(), "openssl {line}: {}", String::from_utf8_lossy(&ran.stderr));
    }
}
