//! Unix sockets. A simulated machine has none.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::os::unix::net;
use std::path::{Path, PathBuf};

pub use tokio::net::UnixStream;

/// Accepts connections at a path. Dropping it removes the path.
#[derive(Debug)]
pub struct UnixListener {
    listener: tokio::net::UnixListener,
    path: PathBuf,
}

impl UnixListener {
    /// Listens at a path, on the current runtime. It replaces a socket that a dead process left there. The
    /// socket gets the permission bits of `mode`, or else those that the umask leaves.
    ///
    /// # Errors
    ///
    /// `AddrInUse` if another process listens there, or the path is another kind of file. `Unsupported` in a
    /// simulation. Also if the folder is missing or closed, or the path is too long.
    pub fn bind(path: &Path, mode: Option<u32>) -> io::Result<UnixListener> {
        if super::SIMULATED {
            return Err(io::ErrorKind::Unsupported.into());
        }
        if is_abandoned(path) {
            fs::remove_file(path)?;
        }
        let bound = UnixListener { listener: tokio::net::UnixListener::bind(path)?, path: path.to_owned() };
        if let Some(mode) = mode {
            fs::set_permissions(path, Permissions::from_mode(mode))?;
        }
        Ok(bound)
    }

    /// Waits for the next connection.
    ///
    /// # Errors
    ///
    /// The system cannot accept the connection, for example because the process has too many open files.
    pub async fn accept(&self) -> io::Result<Detached> {
        self.listener.accept().await?.0.into_std().map(Detached)
    }
}

impl Drop for UnixListener {
    fn drop(&mut self) {
        // The next start replaces a socket that stays.
        let _removed = fs::remove_file(&self.path);
    }
}

/// True if the path is a socket at which nobody listens.
fn is_abandoned(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|file| file.file_type().is_socket())
        && net::UnixStream::connect(path).is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
}

/// A connection without a runtime. It is on its way to the one that serves it.
#[derive(Debug)]
pub struct Detached(net::UnixStream);

impl Detached {
    /// Gives the connection to the runtime of this thread.
    ///
    /// # Errors
    ///
    /// The runtime cannot register the socket.
    pub fn attach(self) -> io::Result<UnixStream> {
        UnixStream::from_std(self.0)
    }
}
