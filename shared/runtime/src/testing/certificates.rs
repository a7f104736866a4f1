//! Test certificates, generated with openssl and signed by a dedicated test CA.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::binary;
use crate::fs::{create_dir_all, write};

/// OpenSSL configuration sections that define the permitted uses of the CA and the certificates it issues.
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
subjectAltName = IP:127.0.0.1, DNS:localhost, DNS:remote.test
[nameless]
basicConstraints = critical, CA:FALSE
[server]
basicConstraints = critical, CA:FALSE
extendedKeyUsage = serverAuth
";

/// A certificate authority and its directory.
#[derive(Debug)]
pub struct Certificates {
    folder: PathBuf,
}

impl Certificates {
    /// Creates a CA in a new directory under `parent`.
    pub fn new(parent: &Path, name: &str) -> Certificates {
        let folder = parent.join(name);
        create_dir_all(&folder).expect("failed to create the certificate directory");
        write(folder.join("extensions"), EXTENSIONS).expect("failed to write the OpenSSL configuration");
        let certificates = Certificates { folder };
        certificates.key("authority");
        certificates.openssl(&format!(
            "req -new -x509 -config extensions -extensions authority -key authority.key -out authority.crt \
             -days 30 -subj /CN={name}"
        ));
        certificates
    }

    /// The CA certificate.
    pub fn ca_certificate(&self) -> String {
        self.path("authority.crt")
    }

    /// Issues a server or client certificate for 127.0.0.1 and `remote.test`, replacing any existing
    /// certificate with the same name. Returns the certificate and key paths.
    pub fn issue(&self, name: &str) -> [String; 2] {
        self.issue_for(name, "program")
    }

    /// Issues a certificate with no host name, which is common in clusters.
    pub fn issue_without_host(&self, name: &str) -> [String; 2] {
        self.issue_for(name, "nameless")
    }

    /// Issues a server-only certificate, as public CAs do.
    pub fn issue_server_only(&self, name: &str) -> [String; 2] {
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

    /// Returns the path of one of this CA's files.
    pub fn path(&self, file: &str) -> String {
        self.folder.join(file).display().to_string()
    }

    fn key(&self, name: &str) {
        self.openssl(&format!("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out {name}.key"));
    }

    fn openssl(&self, line: &str) {
        let mut command = Command::new(binary::installed_binary("openssl"));
        let ran = command.args(line.split_whitespace()).current_dir(&self.folder).output().expect("openssl");
        assert!(ran.status.success(), "openssl {line}: {}", String::from_utf8_lossy(&ran.stderr));
    }
}
