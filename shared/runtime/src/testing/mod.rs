//! Tools for tests with real servers (feature `testing`, never in a release build).
//!
//! Everything here panics with a clear message instead of returning errors. Functions block unless they say
//! otherwise. Dropped values clean up: processes are killed, and folders are removed.
//!
//! ```no_run
//! use rustidocs_runtime::testing::{Cluster, wait};
//!
//! let cluster = Cluster::redis(3, 0);                  // three primaries of the installed redis-server
//! let mut ours = Cluster::ours(3, 0);                  // three of our nodes (binary rustidocs-node)
//! let mut wire = cluster.node(0).wire();               // a blocking RESP connection
//! assert_eq!(wire.call(&["PING"]).as_str(), Some("PONG"));
//! ours.node_mut(1).kill();                             // SIGKILL
//! ours.node_mut(1).start();
//! ours.wait_ok();
//! wait::until("the key is there", || wire.call(&["EXISTS", "k"]).as_int() == Some(1));
//! ```
//!
//! # Layout
//!
//! - [`wait`]: polling with a deadline. [`ports`]: free ports. [`folder`]: temporary folders.
//! - [`process`]: a child process with its log. [`binary`]: paths of our programs. [`wire`]: a blocking RESP
//!   connection. [`transcript`]: recent traffic, printed when a test fails.
//! - [`node`]: one server. [`cluster`]: several servers. [`service`]: the document service. [`npm`]: packages
//!   of Node.js. [`script`]: programs for Node.js. [`certificates`]: for TLS.
//! - [`machines`]: networks that can be cut, with a cluster on them. [`guide`]: the commands of the guides on
//!   such machines. [`office`]: LibreOffice.
//! - [`laws`]: properties of RESP that hold for any input.

// A test helper that cannot go on ends the test with a message.
#![allow(clippy::expect_used, clippy::panic)]

pub mod binary;
pub mod certificates;
pub mod cluster;
pub mod curl;
pub mod folder;
pub mod guide;
pub mod laws;
pub mod machines;
pub mod node;
pub mod npm;
pub mod office;
pub mod ports;
pub mod process;
pub mod script;
pub mod service;
pub mod transcript;
pub mod wait;
pub mod wire;

pub use certificates::Certificates;
pub use cluster::Cluster;
pub use folder::TempFolder;
pub use node::Node;
pub use process::Process;
pub use script::Script;
pub use service::Service;
pub use wire::Wire;

/// Chooses how much a long or random test does: little every day, and much in a deep run
/// (`cargo xtask test --all`, which sets `RUSTIDOCS_DEEP`).
pub fn cases<T>(daily: T, deep: T) -> T {
    if std::env::var_os("RUSTIDOCS_DEEP").is_some() { deep } else { daily }
}
