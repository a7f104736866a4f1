//! In-process node tests, using a test-only command that panics.

use rustidocs_runtime::testing::{BlockingConnection, TestDir, wait};
use shared::slot::Slot;

use super::command::{CommandEntry, Handler};
use crate::command::{Args, CommandError, CommandGroup, KeyContext, KeySpec, Reply, flag};
use crate::config::RawSettings;
use crate::start::RunningNode;

/// This module's commands.
pub(crate) const COMMANDS: &[CommandEntry] = &[CommandEntry {
    spec: CommandGroup::Server.spec("test.panic", 1, flag::READ, KeySpec::None, "Panics."),
    handler: Handler::Keys(panicking_command),
}];

fn panicking_command(_: &mut KeyContext<'_>, _: Args<'_>, _: &mut Reply<'_>) -> Result<(), CommandError> {
    panic!("intentional test panic");
}

#[test]
fn panic_disconnects_only_the_affected_client() {
    let folder = TestDir::new("panic");
    let mut settings = RawSettings::default();
    settings.force_set("port", &["0"]).unwrap();
    settings.force_set("dir", &[&folder.path().display().to_string()]).unwrap();
    settings.force_set("io-threads", &["1"]).unwrap();
    let running = RunningNode::start(settings).unwrap();
    let node = running.node();
    let (mut fallen, mut other) =
        (BlockingConnection::connect(node.port), BlockingConnection::connect(node.port));
    assert_eq!(other.call(&["SET", "k", "v"]).as_str(), Some("OK"));
    assert_eq!(fallen.call(&["WATCH", "k"]).as_str(), Some("OK"));
    assert!(fallen.try_call(&["TEST.PANIC"]).is_none(), "the connection is closed");
    wait::until("the client is removed", || node.clients.len() == 1);
    let partition = node.keyspace.lock(Slot::for_key(b"k").partition());
    assert_eq!(partition.watched.keys().count(), 0);
    drop(partition);
    assert_eq!(other.call(&["GET", "k"]).as_str(), Some("v"));
    running.stop().unwrap();
}
