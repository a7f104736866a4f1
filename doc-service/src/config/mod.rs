//! Service configuration. [`ServerFlags`] holds the raw flags, and [`ServerSettings`] the parsed and
//! validated settings. [`invitation`] handles the value of `--join`.

mod flags;
pub mod invitation;
mod settings;

pub use crate::auth::settings::{AuthFlags, AuthSettings, SECRET_FILE};
pub use flags::{AdminTask, CliTask, EndpointFlags, ServerFlags, StorageFlags};
pub(crate) use settings::replace_file;
pub use settings::{
    BackupSettings, CertificateFiles, INDEX_FOLDER, MACHINE_FOLDER, MachineSettings, OBJECTS_FOLDER,
    ServerSettings, object_store_for,
};
