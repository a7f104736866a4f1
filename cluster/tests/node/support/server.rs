//! A node without cluster mode, with its own folder.

use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Node, TempFolder};

use crate::support::raw::Raw;

/// A node without cluster mode, with its own folder.
pub(crate) struct Server {
    pub(crate) node: Node,
    _folder: TempFolder,
}

impl Server {
    /// Starts a node. It keeps nothing on disk, unless the options say so.
    pub(crate) fn start(options: &[&str]) -> Server {
        let folder = TempFolder::new("server");
        let options = [&["--appendonly", "no"], options].concat();
        let node = Node::start_in(Program::Ours, folder.path(), &options);
        Server { node, _folder: folder }
    }

    /// Opens a connection with RESP2.
    pub(crate) fn connect(&self) -> Raw {
        Raw::connect(self.node.port(), false)
    }

    /// The value of an INFO field.
    pub(crate) fn info(&self, section: &str, field: &str) -> String {
        let info = self.connect().call(&["INFO", section]);
        let text = String::from_utf8_lossy(&info.text).into_owned();
        let value =
            text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':').map(str::to_owned));
        value.unwrap_or_else(|| panic!("{field} in {text}"))
    }

    /// The value of an INFO field that is a number.
    pub(crate) fn number(&self, section: &str, field: &str) -> u64 {
        self.info(section, field).parse().expect("a number")
    }
}
