//! Commands about the connection.
//!
//! # Layout
//!
//! - [`basic`]: PING, ECHO, SELECT, RESET; [`auth`]: AUTH, HELLO.
//! - [`client`]: CLIENT; [`list`]: CLIENT LIST and KILL; `filter`: their filters; [`proxy`]: CLIENT PROXY.
//! - `tracking`: CLIENT TRACKING and its relatives.

pub mod auth;
pub mod basic;
pub mod client;
mod filter;
pub mod list;
pub mod proxy;
mod tracking;

use super::Command;
use crate::command::Group;
use crate::command::flag::{FAST, NO_AUTH, NOT_QUEUED, SECRET, WHILE_SUBSCRIBED};

const CONNECTION: Group = Group::Connection;

/// The commands of this module.
#[rustfmt::skip]
pub const COMMANDS: &[Command] = &[
    CONNECTION.session_row("ping", -1, FAST | WHILE_SUBSCRIBED, "1.0.0", "Answers, so that the client knows that the node is there.", basic::ping),
    CONNECTION.session_row("echo", 2, FAST, "1.0.0", "Returns what it is given.", basic::echo),
    CONNECTION.session_row("quit", -1, FAST | NO_AUTH | WHILE_SUBSCRIBED | NOT_QUEUED, "1.0.0", "Ends the connection.", basic::quit),
    CONNECTION.session_row("reset", 1, FAST | NO_AUTH | WHILE_SUBSCRIBED | NOT_QUEUED, "6.2.0", "Makes the connection what it was when it began.", basic::reset),
    CONNECTION.session_row("select", 2, FAST, "1.0.0", "Chooses the database of the connection.", basic::select),
    Group::Cluster.session_row("asking", 1, FAST, "3.0.0", "Has the next command run in a slot that is coming.", basic::asking),
    Group::Cluster.session_row("readonly", 1, FAST, "3.0.0", "Has a replica answer reads of the connection.", basic::readonly),
    Group::Cluster.session_row("readwrite", 1, FAST, "3.0.0", "Has a replica send the connection to its primary again.", basic::readonly),
    CONNECTION.session_row("auth", -2, FAST | NO_AUTH | SECRET, "1.0.0", "Says the password.", auth::auth),
    CONNECTION.session_row("hello", -1, FAST | NO_AUTH | SECRET, "6.0.0", "Says which protocol the client speaks, and the password.", auth::hello),
    CONNECTION.session_row("client", -2, 0, "2.4.0", "Commands on connections of clients.", client::client),
];
