//! Configures a data directory for a multi-machine cluster (`--machine`, `--join`). The machine name, object
//! store and invitation are saved in `DIR/machine`, so the flags are only needed on first start. The other
//! files in that directory are derived from these values.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use rustidocs_runtime::client::{Address, ClientConfig, Encryption};
use rustidocs_runtime::fs;
use rustidocs_runtime::time::{Duration, sleep};
use shared::limits::{LEFT_FILE, MACHINE_NODES};

use super::{FOLDER, LocalNodeError, file_error, port, settings};
use crate::auth::keys::new_secret;
use crate::config::invitation::{FIRST_PORT, Invitation, is_key, machine_name};
use crate::config::{MACHINE_FOLDER, MachineSettings, OBJECTS_FOLDER, SECRET_FILE};
use crate::runtime::cluster_status;
use crate::store::catalog::CatalogError;
use crate::store::history::store::Store;

/// The object store directory that contains an empty marker file for each cluster using the store.
const MARKS: &str = "clusters";

/// The object store directory that contains an empty marker file for each node that was declared dead. Unlike
/// the cluster, the store can be read before the nodes start, and by a majority that has been replaced.
pub const REMOVED_NODES: &str = "removed-nodes";

/// Node timeout, in milliseconds. Writes to a failed machine's slots block for about this long.
const NODE_TIMEOUT_MS: u64 = 3_000;

/// Instructions for a machine that has lost its data.
const HOW_TO_REJOIN: &str = "To rejoin the cluster, run `rustidocs-server invite` on another machine, and \
     start this machine with --join INVITATION";

/// Polling interval while waiting for the first machine to write the cluster's marker file.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// A machine in a cluster.
#[derive(Debug, Clone)]
pub struct LocalMachine {
    data: PathBuf,
    /// The name that other machines use to reach this machine.
    pub name: String,
    /// The port of its first node.
    pub port: u16,
    /// The invitation that this machine used to join the cluster.
    pub invitation: Invitation,
    /// True if this startup generated the secret for a new cluster, which means that no links have been
    /// issued yet.
    pub has_new_secret: bool,
}

impl LocalMachine {
    /// Loads the machine configuration from a data directory. Returns `None` for a standalone directory.
    ///
    /// # Errors
    ///
    /// Fails if the machine's configuration files cannot be read.
    pub fn load(data: &Path) -> Result<Option<LocalMachine>, LocalNodeError> {
        let folder = data.join(MACHINE_FOLDER);
        let Some(invitation) = read(&folder.join("invitation"))? else { return Ok(None) };
        let damaged = |why| LocalNodeError::Machine(format!("{} is corrupt: {why}", folder.display()));
        let invitation = invitation.parse().map_err(damaged)?;
        let name = machine_name(&read(&folder.join("name"))?.unwrap_or_default()).map_err(damaged)?;
        let port = port::previous_port(&data.join(FOLDER), MACHINE_NODES)?.unwrap_or(FIRST_PORT);
        Ok(Some(LocalMachine { data: data.to_owned(), name, port, invitation, has_new_secret: false }))
    }

    /// Configures a data directory for a multi-machine cluster, or applies the flags to an existing
    /// configuration. `port` is the port of the machine's first node.
    pub(super) async fn prepare(
        data: &Path,
        flags: &MachineSettings,
        port: u16,
        store: &Store,
    ) -> Result<LocalMachine, LocalNodeError> {
        let refuse = |why: &str| Err(LocalNodeError::Machine(format!("{} {why}", data.display())));
        let known = LocalMachine::load(data)?;
        let name = match flags.name.clone().or(known.as_ref().map(|known| known.name.clone())) {
            Some(name) => name,
            None => machine_name(&rustix::system::uname().nodename().to_string_lossy()).map_err(|why| {
                LocalNodeError::Machine(format!(
                    "cannot use the host name as the machine name ({why}): specify --machine NAME"
                ))
            })?,
        };
        let secret = read(&data.join(SECRET_FILE))?;
        let invitation = match (&known, flags.invitation.clone()) {
            (Some(known), _) if known.has_left() => {
                return refuse("is no longer part of its cluster: rejoin with an empty data directory");
            }
            (Some(known), Some(new)) if new.key != known.invitation.key => {
                return refuse(
                    "belongs to a different cluster than this invitation: join with an empty data directory",
                );
            }
            (Some(known), _) if known.is_removed(store).await.unwrap_or(false) => {
                return refuse(
                    "was removed from the cluster while this machine was unavailable: rejoin with an empty \
                     data directory",
                );
            }
            (Some(known), new)
                if new.as_ref().unwrap_or(&known.invitation).seeds.iter().all(|seed| seed.host() == name)
                    && port::previous_port(&data.join(FOLDER), MACHINE_NODES)?.is_none() =>
            {
                return refuse(&format!("has lost its {FOLDER} directory. {HOW_TO_REJOIN}"));
            }
            (Some(known), new) => new.unwrap_or_else(|| known.invitation.clone()),
            (None, Some(_)) if port::has_data(&data.join(FOLDER))? => {
                return refuse(
                    "may already contain documents, so it cannot join: use an empty data directory, and \
                     migrate the documents with `backup` and `restore`",
                );
            }
            (None, Some(new)) if new.seeds.iter().all(|seed| seed.host() == name) => {
                return refuse(
                    "is empty, and the invitation lists only this machine: get an invitation from another \
                     machine",
                );
            }
            (None, Some(new)) => new,
            // Use the signing secret as the cluster key, so that links issued by this machine work on all
            // other machines.
            (None, None) => match secret.clone().map_or_else(new_secret, Ok).map_err(file_error(data))? {
                key if is_key(&key) => Invitation { key, seeds: vec![Address::new(&name, port)] },
                _ => {
                    return refuse(
                        "has a secret that cannot be used in an invitation: move the secret to a separate \
                         file and pass it with --secret-file",
                    );
                }
            },
        };
        let is_first = invitation.seeds.first().is_some_and(|seed| seed.host() == name);
        let has_new_secret = known.is_none() && secret.is_none() && is_first;
        let machine = LocalMachine { data: data.to_owned(), name, port, invitation, has_new_secret };
        match &known {
            Some(_) => machine.check_store(store).await?,
            None => machine.verify_store_marker(store, is_first).await?,
        }
        machine.write_files()?;
        if known.as_ref().is_none_or(|known| known.name != machine.name) {
            machine.check_name().await?;
        }
        // On later starts, a missing secret means the operator wants a new one.
        if known.is_none() && (secret.is_none() || flags.invitation.is_some()) {
            replace(&data.join(SECRET_FILE), &format!("{}\n", machine.invitation.key))?;
        }
        replace(&machine.file("name"), &format!("{}\n", machine.name))?;
        replace(&machine.file(OBJECTS_FOLDER), &format!("{}\n", store.address))?;
        // From now on, a missing node directory means that data was lost.
        let first_node = data.join(FOLDER).join(port.to_string());
        fs::create_private_dir(&first_node).map_err(file_error(&first_node))?;
        // Write the invitation last, because its presence marks the directory as part of a multi-machine
        // cluster.
        replace(&machine.file("invitation"), &format!("{}\n", machine.invitation))?;
        Ok(machine)
    }

    /// Rejects a name that a running machine already uses. This can happen because cloned VMs have the same
    /// host name.
    async fn check_name(&self) -> Result<(), LocalNodeError> {
        let cluster = ClientConfig { seeds: self.invitation.seeds.clone(), ..self.client() };
        let nodes = cluster_status::nodes(&cluster).await.unwrap_or_default();
        if nodes.iter().any(|node| node.machine == self.name && node.info.is_some()) {
            let why = format!(
                "another machine is already named {}: choose a unique name with --machine NAME",
                self.name
            );
            return Err(LocalNodeError::Machine(why));
        }
        Ok(())
    }

    /// Checks that this machine uses the same object store as the rest of the cluster. Otherwise, its
    /// versions and trash would differ from those on other machines. An unavailable store does not block
    /// editing.
    ///
    /// # Errors
    ///
    /// Fails if the object store does not contain the cluster's marker file.
    pub async fn check_store(&self, store: &Store) -> Result<(), LocalNodeError> {
        let mark = self.invitation.fingerprint();
        if store.list(MARKS).await.is_ok_and(|marks| !marks.contains(&mark)) {
            return Err(LocalNodeError::Machine(format!(
                "{} is not this cluster's object store: check --objects and make sure the store is \
                 mounted. If it is permanently lost, create an empty file {MARKS}/{mark} in the new store",
                store.address
            )));
        }
        Ok(())
    }

    /// Looks for the cluster's marker file in the object store. The first machine writes the marker, and
    /// every other machine must be able to read it.
    async fn verify_store_marker(&self, store: &Store, is_first: bool) -> Result<(), LocalNodeError> {
        let mark = self.invitation.fingerprint();
        let put = async || store.put(&format!("{MARKS}/{mark}"), Bytes::new()).await;
        // If all machines are given the same invitation, the machines and the object store may start in any
        // order.
        let seeds = &self.invitation.seeds;
        let may_be_early = seeds.len() > 1 && seeds.iter().any(|seed| seed.host() == self.name);
        loop {
            let marks =
                if is_first { put().await.map(|()| vec![mark.clone()]) } else { store.list(MARKS).await };
            let why = match marks {
                Ok(marks) if marks.contains(&mark) => return Ok(()),
                Ok(marks) if marks.is_empty() => {
                    "no other machine uses this object store: set --objects to the same S3 bucket or \
                     shared directory on every machine"
                        .to_owned()
                }
                Ok(_) => "no cluster in the object store matches this invitation: make sure you copied the \
                     entire invitation"
                    .to_owned(),
                Err(error) => format!("--objects: {error}"),
            };
            if !may_be_early {
                return Err(LocalNodeError::Machine(why));
            }
            tracing::info!("waiting to retry: {why}");
            sleep(LOOK_EVERY).await;
        }
    }

    fn write_files(&self) -> Result<(), LocalNodeError> {
        fs::create_private_dir(&self.file("")).map_err(file_error(&self.file("")))?;
        let made = self.invitation.certificates(&self.name);
        let made =
            made.map_err(|why| LocalNodeError::Machine(format!("failed to generate a certificate: {why}")))?;
        let quoted = |path: PathBuf| format!("{:?}", path.to_string_lossy());
        let settings = format!(
            "# This file is regenerated on every start. Put custom settings in the included file.\n\
             bind * -::*\n\
             cluster-node-timeout {NODE_TIMEOUT_MS}\n\
             cluster-require-full-coverage no\n\
             tls-auth-clients no\n\
             include {}\n\
             tls-ca-cert-file {}\n\
             tls-cert-file {}\n\
             tls-key-file {}\n\
             requirepass {password}\n\
             masterauth {password}\n",
            quoted(self.data.join(settings::FILE)),
            quoted(self.file("ca.crt")),
            quoted(self.file("node.crt")),
            quoted(self.file("node.key")),
            password = self.invitation.password(),
        );
        let files = [
            ("ca.crt", made.authority),
            ("node.crt", made.certificate),
            ("node.key", made.key),
            (settings::FILE, settings),
        ];
        files.iter().try_for_each(|(name, text)| replace(&self.file(name), text))
    }

    /// Returns a name that is unique among all clusters that use the object store.
    pub(super) fn id(&self) -> String {
        format!("{}-{}", self.invitation.fingerprint(), self.name)
    }

    /// Returns a path in the machine directory.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.data.join(MACHINE_FOLDER).join(name)
    }

    /// A client configuration seeded with this machine's nodes.
    pub fn client(&self) -> ClientConfig {
        let seeds = (0..MACHINE_NODES).map(|number| Address::new("127.0.0.1", self.port + number));
        // Nodes refer to each other by IP address, which may change.
        let encryption = Encryption {
            authorities: Some(self.file("ca.crt")),
            certificate: Some(self.file("node.crt")),
            key: Some(self.file("node.key")),
            any_host: true,
        };
        let (password, encryption) = (Some(self.invitation.password()), Some(encryption));
        ClientConfig { password, encryption, ..ClientConfig::new(seeds.collect()) }
    }

    /// Returns true if the machine has been drained (`leave`).
    pub fn has_left(&self) -> bool {
        fs::metadata(self.data.join(FOLDER).join(LEFT_FILE)).is_ok()
    }

    /// Returns true if the object store records that this machine's nodes were declared dead.
    ///
    /// # Errors
    ///
    /// Fails if the object store is unavailable.
    pub async fn is_removed(&self, store: &Store) -> Result<bool, CatalogError> {
        for port in self.port..self.port + MACHINE_NODES {
            let nodes = fs::read_to_string(self.data.join(FOLDER).join(format!("{port}/nodes.conf")));
            let nodes = nodes.unwrap_or_default();
            if let Some((id, _)) =
                nodes.lines().find(|it| it.contains(" myself,")).and_then(|it| it.split_once(' '))
                && store.get(&format!("{REMOVED_NODES}/{id}")).await?.is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Records that the machine is no longer part of the cluster.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn mark_as_left(&self) -> Result<(), LocalNodeError> {
        replace(&self.data.join(FOLDER).join(LEFT_FILE), "")
    }

    /// Returns true if machines that join with the invitation will share this machine's token signing secret.
    pub fn shares_secret(&self) -> bool {
        read(&self.data.join(SECRET_FILE)).is_ok_and(|it| it.is_none_or(|it| it == self.invitation.key))
    }
}

/// Rejects an empty data directory that would start a second cluster on an existing cluster's object store.
/// This happens when the first machine, which has no invitation, restarts after losing its disk.
///
/// # Errors
///
/// Fails if the directory is empty and the store has a cluster's marker file.
pub async fn check_not_wiped(
    data: &Path,
    flags: &MachineSettings,
    store: &Store,
) -> Result<(), LocalNodeError> {
    let is_new = LocalMachine::load(data)?.is_none() && !port::has_data(&data.join(FOLDER)).unwrap_or(false);
    if is_new && flags.invitation.is_none() && store.list(MARKS).await.is_ok_and(|marks| !marks.is_empty()) {
        return Err(LocalNodeError::Machine(format!(
            "{} is empty, but {} already belongs to a cluster. {HOW_TO_REJOIN}. If no other machine is left, \
             restore a backup, or use an empty object store to start over",
            data.display(),
            store.address
        )));
    }
    Ok(())
}

/// Returns `None` if there is no such file.
fn read(path: &Path) -> Result<Option<String>, LocalNodeError> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        text => Ok(Some(text.map_err(file_error(path))?.trim().to_owned())),
    }
}

/// Atomically replaces a file. The write is skipped if the content is unchanged, so the service can start
/// even when the disk is full.
fn replace(path: &Path, text: &str) -> Result<(), LocalNodeError> {
    if read(path)?.is_some_and(|old| old == text.trim()) {
        return Ok(());
    }
    crate::config::replace_file(path, text).map_err(file_error(path))
}
