//! Unix sockets. Not available in the simulation.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::os::unix::net;
use std::path::{Path, PathBuf};

pub use tokio::net::UnixStream;

/// A Unix socket listener. Dropping it removes the socket file.
#[derive(Debug)]
pub struct UnixListener {
    listener: tokio::net::UnixListener,
    path: PathBuf,
}

impl UnixListener {
    /// Listens at a path on the current runtime, replacing any stale socket left by a dead process.
    /// Permissions come from `mode`, or else from the umask.
    ///
    /// # Errors
    ///
    /// Fails with `AddrInUse` if another process is listening at the path or the path is not a socket, and
    /// with `Unsupported` in a simulation. Also fails if the directory is missing or inaccessible, or the
    /// path is too long.
    pub fn bind(path: &Path, mode: Option<u32>) -> io::Result<UnixListener> {
        if super::SIMULATED {
            return Err(io::ErrorKind::Unsupported.into());
        }
        if is_stale(path) {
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
    /// Fails if the OS cannot accept the connection, for example because the process has too many open files.
    pub async fn accept(&self) -> io::Result<DetachedUnixStream> {
        self.listener.accept().await?.0.into_std().map(DetachedUnixStream)
    }
}

impl Drop for UnixListener {
    fn drop(&mut self) {
        // A leftover socket is replaced on the next start.
        let _removed = fs::remove_file(&self.path);
    }
}

/// True if the path is a socket with no listener.
fn is_stale(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|file| file.file_type().is_socket())
        && net::UnixStream::connect(path).is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
}

/// A connection being handed over to the runtime that will serve it. It is not yet registered with any
/// runtime.
#[derive(Debug)]
pub struct DetachedUnixStream(net::UnixStream);

impl DetachedUnixStream {
    /// Attaches the connection to the current runtime.
    ///
    /// # Errors
    ///
    /// Fails if the runtime cannot register the socket.
    pub fn attach(self) -> io::Result<UnixStream> {
        UnixStream::from_std(self.0)
    }
}
