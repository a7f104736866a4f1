//! Tests with a node in this process, and with a command that panics and exists only here.

use rustidocs_runtime::testing::{TempFolder, Wire, wait};
use shared::slot::Slot;

use super::command::{Command, Handler};
use crate::command::{Args, CommandError, Group, KeyContext, KeySpec, Reply, flag};
use crate::config::Settings;
use crate::start::RunningNode;

/// The commands of this module.
pub(crate) const COMMANDS: &[Command] = &[Command {
    spec: Group::Server.spec("test.panic", 1, flag::READ, KeySpec::None, "7.0.0", "Panics."),
    handler: Handler::Keys(panics),
}];

fn panics(_: &mut KeyContext<'_>, _: Args<'_>, _: &mut Reply<'_>) -> Result<(), CommandError> {
    panic!("as the test wants it");
}

#[test]
fn who_ran_into_a_panic_is_forgotten_and_others_are_served() {
    let folder = TempFolder::new("panic");
    let mut settings = Settings::default();
    settings.put("port", &["0"]).unwrap();
    settings.put("dir", &[&folder.path().display().to_string()]).unwrap();
    settings.put("io-threads", &["1"]).unwrap();
    let running = RunningNode::start(settings).unwrap();
    let node = running.node();
    let (mut fallen, mut other) = (Wire::connect(node.port), Wire::connect(node.port));
    assert_eq!(other.call(&["SET", "k", "v"]).as_str(), Some("OK"));
    assert_eq!(fallen.call(&["WATCH", "k"]).as_str(), Some("OK"));
    assert!(fallen.try_call(&["TEST.PANIC"]).is_none(), "its connection ends");
    wait::until("the client is forgotten", || node.clients.len() == 1);
    let partition = node.keyspace.lock(Slot::of_key(b"k").partition());
    assert_eq!(partition.watched.keys().count(), 0);
    drop(partition);
    assert_eq!(other.call(&["GET", "k"]).as_str(), Some("v"));
    running.stop().unwrap();
}
