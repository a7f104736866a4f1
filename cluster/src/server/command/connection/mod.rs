//! Connection commands.
//!
//! # Layout
//!
//! - [`basic`]: PING, ECHO, SELECT, RESET; [`auth`]: AUTH, HELLO.
//! - [`client`]: CLIENT; [`list`]: CLIENT LIST and KILL; `filter`: their filters; [`proxy`]: CLIENT PROXY.
//! - `tracking`: CLIENT TRACKING and related commands.

pub mod auth;
pub mod basic;
pub mod client;
mod filter;
pub mod list;
pub mod proxy;
mod tracking;

use super::{CommandEntry, subcommand};
use crate::command::flag::{FAST, NO_AUTH, NOT_QUEUED, SECRET, WHILE_SUBSCRIBED};
use crate::command::{CommandGroup, with};

const CONNECTION: CommandGroup = CommandGroup::Connection;

/// This module's commands.
#[rustfmt::skip]
pub const COMMANDS: &[CommandEntry] = &[
    CONNECTION.session_row("ping", -1, FAST | WHILE_SUBSCRIBED, "Checks that the node is responding.", basic::ping),
    CONNECTION.session_row("echo", 2, FAST, "Returns the given string.", basic::echo),
    CONNECTION.session_row("quit", -1, FAST | NO_AUTH | WHILE_SUBSCRIBED | NOT_QUEUED, "Closes the connection.", basic::quit),
    CONNECTION.session_row("reset", 1, FAST | NO_AUTH | WHILE_SUBSCRIBED | NOT_QUEUED, "Resets the connection.", basic::reset),
    CONNECTION.session_row("select", 2, FAST, "Selects the database for the connection.", basic::select),
    CommandGroup::Cluster.session_row("asking", 1, FAST, "Allows the next command to access a slot being imported.", basic::asking),
    CommandGroup::Cluster.session_row("readonly", 1, FAST, "Enables reads from a replica for the connection.", basic::readonly),
    CommandGroup::Cluster.session_row("readwrite", 1, FAST, "Disables reads from a replica for the connection.", basic::readonly),
    CONNECTION.session_row("auth", -2, FAST | NO_AUTH | SECRET, "Authenticates the connection.", auth::auth),
    CONNECTION.session_row("hello", -1, FAST | NO_AUTH | SECRET, "Negotiates the protocol and optionally authenticates.", auth::hello),
    CONNECTION.session_row("client", -2, 0, "Manages client connections.", with!(subcommand::run, "client", client::MEMBERS)),
];
