//! Configuration of the service: as typed ([`Flags`]) and as parsed and checked ([`Settings`]).
//! [`invitation`] is the value of `--join`.

mod flags;
pub mod invitation;
mod settings;

pub use crate::auth::settings::{AuthFlags, AuthSettings, SECRET_FILE};
pub use flags::{AdminTask, EndpointFlags, Flags, StorageFlags, Task};
pub use settings::{CertificateFiles, MACHINE_FOLDER, MachineSettings, OBJECTS_FOLDER, Settings};
