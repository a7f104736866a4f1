//! The replica of each document that the web app or the API is using.

pub mod calls;
pub mod events;
pub(crate) mod presence;
pub mod registry;
pub mod room_connection;
pub(crate) mod task;
pub mod view;
