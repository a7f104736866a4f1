//! One-off administration tasks for a service or machine, with human-readable output.
//!
//! # Layout
//!
//! - [`machines`]: `invite` and `leave`. [`doctor`]: `doctor`. [`probe`]: `health` and similar requests.
//! - [`recover`]: resumes service for shards that cannot elect a primary.

mod doctor;
mod machines;
mod probe;
mod recover;

pub(crate) use machines::wait_until_removed;
pub use recover::recover_automatically;

use crate::config::AdminTask;
use crate::runtime::fetch::Failure;

/// Runs a task.
///
/// # Errors
///
/// Returns a one-sentence message for the terminal if the task fails or finds a problem.
pub fn run(task: AdminTask) -> Result<(), Failure> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        match task {
            AdminTask::Invite { data } => machines::invite(&data).await,
            AdminTask::Leave { data, dead: None } => machines::leave(&data).await,
            AdminTask::Leave { data, dead: Some(name) } => machines::remove(&data, &name).await,
            AdminTask::Recover { data, dead } => recover::run(&data, &dead).await,
            AdminTask::Doctor { url, endpoint, storage } => doctor::run(url, endpoint, &storage).await,
            AdminTask::Health(endpoint) => {
                let (listen, tls) = endpoint.parse()?;
                probe::check_local_health(listen, tls.as_ref()).await
            }
        }
    })
}
