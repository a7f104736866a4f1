//! Client connections: transports, authentication and ACLs.

mod bad_input;
mod batching;
mod client_filters;
mod clients;
pub(crate) mod http;
mod passwords;
mod tls;
mod unix_socket;
mod user_persistence;
pub(crate) mod users;
