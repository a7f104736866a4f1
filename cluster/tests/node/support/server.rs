//! A standalone node with its own directory.

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode};

use crate::support::raw::RawClient;

/// A standalone node with its own directory.
pub(crate) struct TestServer {
    pub(crate) node: TestNode,
    _folder: TestDir,
}

impl TestServer {
    /// Starts a node. Persistence is off unless the options enable it.
    pub(crate) fn start(options: &[&str]) -> TestServer {
        let folder = TestDir::new("server");
        let options = [&["--appendonly", "no"], options].concat();
        let node = TestNode::start_in(ServerBinary::Ours, folder.path(), &options);
        TestServer { node, _folder: folder }
    }

    /// Opens a RESP2 connection.
    pub(crate) fn connect(&self) -> RawClient {
        RawClient::connect(self.node.port(), false)
    }

    /// The value of an INFO field.
    pub(crate) fn info(&self, section: &str, field: &str) -> String {
        let info = self.connect().call(&["INFO", section]);
        let text = String::from_utf8_lossy(&info.text).into_owned();
        let value =
            text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':').map(str::to_owned));
        value.unwrap_or_else(|| panic!("{field} in {text}"))
    }

    /// The value of a numeric INFO field.
    pub(crate) fn info_number(&self, section: &str, field: &str) -> u64 {
        self.info(section, field).parse().expect("a number")
    }
}
