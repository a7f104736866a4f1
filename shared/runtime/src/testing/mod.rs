//! Helpers for tests that use real servers. Requires the `testing` feature and is never included in release
//! builds.
//!
//! Everything here panics with a clear message instead of returning errors. Functions block unless noted.
//! Values clean up on drop, killing processes and removing directories.
//!
//! ```no_run
//! use rustidocs_runtime::testing::{Cluster, wait};
//!
//! let cluster = Cluster::start_redis(3, 0); // three primaries of the installed redis-server
//! let mut ours = Cluster::start_rustidocs(3, 0); // three of our nodes (binary rustidocs-node)
//! let mut wire = cluster.node(0).connect(); // a blocking RESP connection
//! assert_eq!(wire.call(&["PING"]).as_str(), Some("PONG"));
//! ours.node_mut(1).kill(); // SIGKILL
//! ours.node_mut(1).start();
//! ours.wait_until_healthy();
//! wait::until("the key is there", || wire.call(&["EXISTS", "k"]).as_int() == Some(1));
//! ```
//!
//! # Layout
//!
//! - [`wait`]: polling with a deadline. [`ports`]: free ports. [`test_dir`]: temporary directories.
//! - [`process`]: a child process and its log. [`binary`]: paths to our binaries. [`wire`]: a blocking RESP
//!   connection. [`transcript`]: recent traffic, printed when a test fails.
//! - [`node`]: a single server. [`cluster`]: a cluster of servers. [`service`]: the document service.
//!   [`npm`]: Node.js packages. [`script`]: Node.js scripts. [`certificates`]: TLS certificates.
//! - [`machines`]: a cluster on a network that can be partitioned. [`guide`]: runs the example commands in
//!   the guides on emulated machines. [`office`]: LibreOffice.
//! - [`resp_properties`]: RESP properties that hold for any input.

// Test helpers panic with a message if they cannot continue.
#![allow(clippy::expect_used, clippy::panic)]

pub mod binary;
pub mod certificates;
pub mod cluster;
pub mod curl;
pub mod guide;
pub mod machines;
pub mod node;
pub mod npm;
pub mod office;
pub mod ports;
pub mod process;
pub mod resp_properties;
pub mod script;
pub mod service;
pub mod test_dir;
pub mod transcript;
pub mod wait;
pub mod wire;

pub use certificates::Certificates;
pub use cluster::Cluster;
pub use node::TestNode;
pub use process::Process;
pub use script::Script;
pub use service::Service;
pub use test_dir::TestDir;
pub use wire::BlockingConnection;

/// Selects the workload for a long or randomized test: small by default, large in a deep run (`cargo xtask
/// test --all`, which sets `RUSTIDOCS_DEEP`).
pub fn cases<T>(daily: T, deep: T) -> T {
    if std::env::var_os("RUSTIDOCS_DEEP").is_some() { deep } else { daily }
}

/// Returns the seed for a test's random input: `RUSTIDOCS_SEED`, or 0 if it is not set. `cargo xtask test
/// --all` draws a new seed for each run.
pub fn test_seed() -> u64 {
    std::env::var("RUSTIDOCS_SEED").map_or(0, |text| text.parse().expect("RUSTIDOCS_SEED should be a number"))
}

/// Returns consecutive seeds, starting at [`test_seed`]. Their number is selected as in [`cases`].
pub fn test_seeds(daily: u64, deep: u64) -> std::ops::Range<u64> {
    let first = test_seed();
    first..first + cases(daily, deep)
}
