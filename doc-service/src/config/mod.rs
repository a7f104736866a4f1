//! Service configuration: raw ([`ServerFlags`]), and parsed and validated ([`ServerSettings`]).
//! [`invitation`] is the value of `--join`.

mod flags;
pub mod invitation;
mod settings;

pub use crate::auth::settings::{AuthFlags, AuthSettings, SECRET_FILE};
pub use flags::{AdminTask, CliTask, EndpointFlags, ServerFlags, StorageFlags};
pub use settings::{CertificateFiles, MACHINE_FOLDER, MachineSettings, OBJECTS_FOLDER, ServerSettings};
