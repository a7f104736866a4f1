//! A data folder as one of several machines (`--machine`, `--join`). `DIR/machine` has its name, its object
//! store and its invitation, so later starts need no flags. The other files there are made from these.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use rustidocs_runtime::client::{Address, ClientConfig, Encryption};
use rustidocs_runtime::fs;
use rustidocs_runtime::time::{Duration, sleep};
use shared::limits::{LEFT_FILE, MACHINE_NODES};

use super::{FOLDER, LocalNodeError, port, settings};
use crate::auth::keys::new_secret;
use crate::config::invitation::{FIRST_PORT, Invitation, is_key, machine_name};
use crate::config::{MACHINE_FOLDER, MachineSettings, OBJECTS_FOLDER, SECRET_FILE};
use crate::runtime::survey;
use crate::store::history::store::Store;

/// The folder in the object store with an empty object for each cluster that uses it.
const MARKS: &str = "clusters";

/// Silence after which a machine counts as dead, milliseconds. Writes to its slots wait for about this long.
const NODE_TIMEOUT_MS: u64 = 3_000;

/// Time between two looks for the mark of the first machine.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// A machine of a cluster.
#[derive(Debug, Clone)]
pub struct Machine {
    data: PathBuf,
    /// The name by which other machines reach it.
    pub name: String,
    /// The port of its first node.
    pub port: u16,
    /// The invitation with which it has joined.
    pub invitation: Invitation,
    /// True if this start has made the secret of a new cluster, so that nobody has a link yet.
    pub has_new_secret: bool,
}

impl Machine {
    /// Reads the machine of a data folder. Returns `None` if the folder is alone.
    ///
    /// # Errors
    ///
    /// Its files cannot be read.
    pub fn of(data: &Path) -> Result<Option<Machine>, LocalNodeError> {
        let folder = data.join(MACHINE_FOLDER);
        let Some(invitation) = read(&folder.join("invitation"))? else { return Ok(None) };
        let damaged = |why| LocalNodeError::Machine(format!("{} is damaged: {why}", folder.display()));
        let invitation = invitation.parse().map_err(damaged)?;
        let name = machine_name(&read(&folder.join("name"))?.unwrap_or_default()).map_err(damaged)?;
        let port = port::known(&data.join(FOLDER), MACHINE_NODES)?.unwrap_or(FIRST_PORT);
        Ok(Some(Machine { data: data.to_owned(), name, port, invitation, has_new_secret: false }))
    }

    /// Makes a data folder a machine, or applies the flags to one that is. `port` is that of its first node.
    pub(super) async fn prepare(
        data: &Path,
        flags: &MachineSettings,
        port: u16,
        store: &Store,
    ) -> Result<Machine, LocalNodeError> {
        let refuse = |why: &str| Err(LocalNodeError::Machine(format!("{} {why}", data.display())));
        let known = Machine::of(data)?;
        let name = match flags.name.clone().or(known.as_ref().map(|known| known.name.clone())) {
            Some(name) => name,
            None => machine_name(&rustix::system::uname().nodename().to_string_lossy())
                .map_err(|why| LocalNodeError::Machine(format!("add --machine NAME: {why}")))?,
        };
        let secret = read(&data.join(SECRET_FILE))?;
        let invitation = match (&known, flags.invitation.clone()) {
            (Some(known), _) if known.has_left() => {
                return refuse("has left its cluster, or was removed: join again with an empty folder");
            }
            (Some(known), Some(new)) if new.key != known.invitation.key => {
                return refuse("belongs to another cluster than this invitation: join with an empty folder");
            }
            (Some(known), new) => new.unwrap_or_else(|| known.invitation.clone()),
            (None, Some(_)) if port::has_data(&data.join(FOLDER))? => {
                return refuse(
                    "may have documents of its own, so it cannot join: start with an empty folder, and bring \
                     them along with `backup` and `restore`",
                );
            }
            (None, Some(new)) if new.seeds.iter().all(|seed| seed.host() == name) => {
                return refuse("is empty, and the invitation names only this machine: get one from another");
            }
            (None, Some(new)) => new,
            // The secret becomes the key, so that the links of this machine work on all others.
            (None, None) => match secret.clone().map_or_else(new_secret, Ok).map_err(file_error(data))? {
                key if is_key(&key) => Invitation { key, seeds: vec![Address::new(&name, port)] },
                _ => return refuse("has a secret that no invitation can carry: move it to a --secret-file"),
            },
        };
        let is_first = invitation.seeds.first().is_some_and(|seed| seed.host() == name);
        let has_new_secret = known.is_none() && secret.is_none() && is_first;
        let machine = Machine { data: data.to_owned(), name, port, invitation, has_new_secret };
        match &known {
            Some(_) => machine.check_store(store).await?,
            None => machine.find_store(store, is_first).await?,
        }
        machine.write_files()?;
        if known.as_ref().is_none_or(|known| known.name != machine.name) {
            machine.check_name().await?;
        }
        // Later, a secret is missing only because somebody wants a new one.
        if known.is_none() && (secret.is_none() || flags.invitation.is_some()) {
            replace(&data.join(SECRET_FILE), &format!("{}\n", machine.invitation.key))?;
        }
        replace(&machine.file("name"), &format!("{}\n", machine.name))?;
        replace(&machine.file(OBJECTS_FOLDER), &format!("{}\n", store.address))?;
        // The invitation makes the folder a machine, so it comes last.
        replace(&machine.file("invitation"), &format!("{}\n", machine.invitation))?;
        Ok(machine)
    }

    /// Refuses a name that a living machine has. Copies of one virtual machine have the same host name.
    async fn check_name(&self) -> Result<(), LocalNodeError> {
        let cluster = ClientConfig { seeds: self.invitation.seeds.clone(), ..self.client() };
        let nodes = survey::nodes(&cluster).await.unwrap_or_default();
        if nodes.iter().any(|node| node.machine == self.name && node.info.is_some()) {
            let why =
                format!("another machine is called {}: give this one its own --machine NAME", self.name);
            return Err(LocalNodeError::Machine(why));
        }
        Ok(())
    }

    /// Checks that the object store is that of the cluster. With a store of its own, a machine would show
    /// other versions and another trash than the rest. A store that is away is no reason not to type.
    ///
    /// # Errors
    ///
    /// The store lacks the mark of the cluster.
    pub async fn check_store(&self, store: &Store) -> Result<(), LocalNodeError> {
        let mark = self.invitation.mark();
        if store.list(MARKS).await.is_ok_and(|marks| !marks.contains(&mark)) {
            return Err(LocalNodeError::Machine(format!(
                "{} is not the object store of this cluster: check --objects, and that it is mounted. If \
                 the store is lost for good, make the empty file {MARKS}/{mark} in the new one",
                store.address
            )));
        }
        Ok(())
    }

    /// The first machine marks the object store, and each further one must find the mark.
    async fn find_store(&self, store: &Store, is_first: bool) -> Result<(), LocalNodeError> {
        let mark = self.invitation.mark();
        let put = async || store.put(&format!("{MARKS}/{mark}"), Bytes::new()).await;
        // If all machines have the same invitation, they and their store may start in any order.
        let seeds = &self.invitation.seeds;
        let may_be_early = seeds.len() > 1 && seeds.iter().any(|seed| seed.host() == self.name);
        loop {
            let marks =
                if is_first { put().await.map(|()| vec![mark.clone()]) } else { store.list(MARKS).await };
            let why = match marks {
                Ok(marks) if marks.contains(&mark) => return Ok(()),
                Ok(marks) if marks.is_empty() => "no other machine uses this object store: give all machines \
                                                  the same --objects, a bucket of S3 or a folder that they share"
                    .to_owned(),
                Ok(_) => "the object store knows no cluster with this invitation: copy all of it".to_owned(),
                Err(error) => format!("--objects: {error}"),
            };
            if !may_be_early {
                return Err(LocalNodeError::Machine(why));
            }
            tracing::info!("waits, and tries again: {why}");
            sleep(LOOK_EVERY).await;
        }
    }

    fn write_files(&self) -> Result<(), LocalNodeError> {
        fs::create_private_dir(&self.file("")).map_err(file_error(&self.file("")))?;
        let made = self.invitation.certificates(&self.name);
        let made =
            made.map_err(|why| LocalNodeError::Machine(format!("no certificate can be made: {why}")))?;
        let quoted = |path: PathBuf| format!("{:?}", path.to_string_lossy());
        let settings = format!(
            "# This file is made at each start. Own settings belong into the file that it includes.\n\
             bind * -::*\ncluster-node-timeout {NODE_TIMEOUT_MS}\ntls-auth-clients no\ninclude {}\n\
             tls-ca-cert-file {}\ntls-cert-file {}\ntls-key-file {}\n\
             requirepass {password}\nmasterauth {password}\n",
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

    /// A file in the folder of the machine.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.data.join(MACHINE_FOLDER).join(name)
    }

    /// The configuration of a client that begins with the nodes of this machine.
    pub fn client(&self) -> ClientConfig {
        let seeds = (0..MACHINE_NODES).map(|number| Address::new("127.0.0.1", self.port + number));
        // Nodes name each other by their IPs, which may change.
        let encryption = Encryption {
            authorities: Some(self.file("ca.crt")),
            certificate: Some(self.file("node.crt")),
            key: Some(self.file("node.key")),
            any_host: true,
        };
        let (password, encryption) = (Some(self.invitation.password()), Some(encryption));
        ClientConfig { password, encryption, ..ClientConfig::new(seeds.collect()) }
    }

    /// Returns true if the machine has given everything away (`leave`).
    pub fn has_left(&self) -> bool {
        fs::metadata(self.data.join(FOLDER).join(LEFT_FILE)).is_ok()
    }

    /// Records that the machine is no part of the cluster any more.
    ///
    /// # Errors
    ///
    /// The file cannot be written.
    pub fn mark_as_left(&self) -> Result<(), LocalNodeError> {
        replace(&self.data.join(FOLDER).join(LEFT_FILE), "")
    }

    /// Returns true if new machines get the secret that signs tokens here with the invitation.
    pub fn shares_its_secret(&self) -> bool {
        read(&self.data.join(SECRET_FILE)).is_ok_and(|it| it.is_none_or(|it| it == self.invitation.key))
    }
}

/// Returns `None` if there is no such file.
fn read(path: &Path) -> Result<Option<String>, LocalNodeError> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        text => Ok(Some(text.map_err(file_error(path))?.trim().to_owned())),
    }
}

/// Replaces a file at once. One that is right stays, so that the machine also starts on a full disk.
fn replace(path: &Path, text: &str) -> Result<(), LocalNodeError> {
    if read(path)?.is_some_and(|old| old == text.trim()) {
        return Ok(());
    }
    let new = path.with_added_extension("new");
    let _missing = fs::remove_file(&new);
    let written = fs::create_private(&new, text.as_bytes()).and_then(|()| fs::rename(&new, path));
    written.and_then(|()| fs::sync_dir(path.parent().unwrap_or(path))).map_err(file_error(path))
}

fn file_error(path: &Path) -> impl FnOnce(io::Error) -> LocalNodeError {
    let name = path.display().to_string();
    |error| LocalNodeError::File(name, error)
}
