//! Decides which user a command runs as if root starts it.

use std::path::{Path, PathBuf};

use crate::config::{AdminTask, CliTask, ServerFlags, StorageFlags};
use crate::local_node;
use crate::store::history::identity::MARKERS;
use crate::store::history::store::StoreAddress;

/// Returns the paths whose owner a command should run as, in order of preference. What the service has
/// created comes first, because the volume that contains it may belong to another user.
pub fn owned_paths(flags: &ServerFlags) -> Vec<PathBuf> {
    match &flags.task {
        None => in_storage(&flags.storage).into_iter().chain(flags.index.clone()).collect(),
        Some(CliTask::Backup { storage, .. } | CliTask::Restore { storage, .. }) => in_storage(storage),
        Some(CliTask::Admin(AdminTask::Doctor { storage, .. })) => in_storage(storage),
        Some(CliTask::Admin(
            AdminTask::Invite { data } | AdminTask::Leave { data, .. } | AdminTask::Recover { data, .. },
        )) => in_data(data),
        Some(CliTask::Token(_) | CliTask::Admin(AdminTask::Health(_))) => Vec::new(),
    }
}

fn in_storage(storage: &StorageFlags) -> Vec<PathBuf> {
    let mut paths = storage.data.as_ref().map(|data| in_data(Path::new(data))).unwrap_or_default();
    if let Some(StoreAddress::Folder(objects)) = &storage.objects {
        paths.extend([objects.join(MARKERS), objects.clone()]);
    }
    paths
}

fn in_data(data: &Path) -> Vec<PathBuf> {
    vec![data.join(local_node::FOLDER), data.to_owned()]
}
