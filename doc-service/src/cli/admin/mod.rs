//! Tasks that look after a service or a machine. They print for people, and end by themselves.
//!
//! # Layout
//!
//! - [`machines`]: `invite` and `leave`. [`doctor`]: `doctor`. [`probe`]: `health`, and requests like it.

mod doctor;
mod machines;
mod probe;

pub(crate) use machines::until_left;

use crate::config::AdminTask;
use crate::runtime::fetch::Failure;

/// Carries out a task.
///
/// # Errors
///
/// It has failed, or has found a fault. The text is one sentence for the terminal.
pub fn run(task: AdminTask) -> Result<(), Failure> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        match task {
            AdminTask::Invite { data } => machines::invite(&data).await,
            AdminTask::Leave { data, dead: None, .. } => machines::leave(&data).await,
            AdminTask::Leave { data, dead: Some(name), force } => machines::remove(&data, &name, force).await,
            AdminTask::Doctor { url, endpoint, storage } => doctor::run(url, endpoint, &storage).await,
            AdminTask::Health(endpoint) => {
                let (listen, tls) = endpoint.parse()?;
                probe::own_health(listen, tls.as_ref()).await
            }
        }
    })
}
