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
        Some(CliTask::Backup { storage, .. }) => in_storage(storage),
        Some(CliTask::Restore { storage, .. }) => {
            // After a disk failure, the data directory has yet to be created.
            let data = storage.data.as_ref().and_then(|data| std::path::absolute(data).ok());
            let parents = data.iter().flat_map(|data| data.ancestors()).map(Path::to_owned);
            in_storage(storage).into_iter().chain(parents).collect()
        }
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

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[test]
    fn restore_into_a_missing_directory_runs_as_the_owner_of_its_parent() {
        let parent = std::env::current_dir().unwrap();
        let flags = ServerFlags::parse_from(["server", "restore", "all.zip", "--data", "missing/data"]);
        assert_eq!(owned_paths(&flags).into_iter().find(|path| path.exists()), Some(parent));
    }
}
