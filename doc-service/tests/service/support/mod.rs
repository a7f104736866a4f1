//! Shared test helpers: the service on a cluster, clients, HTTP, tokens.

pub(crate) mod blocking;
pub(crate) mod browser;
pub(crate) mod channel;
pub(crate) mod faults;
pub(crate) mod fixture;
pub(crate) mod http;
pub(crate) mod lines;
pub(crate) mod mail;
pub(crate) mod resp;
pub(crate) mod team;
pub(crate) mod tokens;
pub(crate) mod ws;
pub(crate) mod yjs;
