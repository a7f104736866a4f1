//! Recognizes a data directory that was rolled back to a snapshot of its disk or virtual machine.
//!
//! The files in a snapshot look exactly as they would after a power failure, so the evidence has to be kept
//! elsewhere. A running machine keeps incrementing a counter, its *generation*: first on its own disk, and
//! then in the shared object store. The store can therefore be ahead only after a rollback.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::time::{Duration, sleep, timeout};
use rustidocs_runtime::{fs, task};
use shared::limits::ROLLED_BACK_FILE;

use super::{LocalNodeError, file_error, port};
use crate::config::replace_file;
use crate::runtime::fetch::Failure;
use crate::store::history::store::Store;

/// The object store directory with a counter for each machine.
const GENERATIONS: &str = "generations";

/// The local counter. It is next to the node directories, so that a snapshot of them includes it.
const FILE: &str = "generation";

/// Interval between generations. A rollback by less than this may go unnoticed.
const ADVANCE_EVERY: Duration = Duration::from_secs(10);

/// Maximum time that one request to the object store can delay the start of the nodes.
const STARTUP_DEADLINE: Duration = Duration::from_secs(5);

/// The generation counters of one machine.
#[derive(Debug)]
pub(super) struct Generation {
    /// The directory that contains the node directories.
    directory: PathBuf,
    /// The name of the counter in the object store.
    object: String,
    /// False until the store's counter has been read. It must not be overwritten before that.
    was_compared: AtomicBool,
}

impl Generation {
    /// Marks the nodes in `directory` if they were rolled back, and begins a new generation. Call this before
    /// starting them. An unavailable store does not block editing, so [`Generation::run`] tries again.
    ///
    /// # Errors
    ///
    /// Fails if the nodes were rolled back and cannot be marked.
    pub(super) async fn start(
        directory: &Path,
        machine_id: &str,
        store: &Store,
    ) -> Result<Generation, LocalNodeError> {
        let object = format!("{GENERATIONS}/{machine_id}");
        let generation =
            Generation { directory: directory.to_owned(), object, was_compared: AtomicBool::new(false) };
        let Ok(Ok(stored)) = timeout(STARTUP_DEADLINE, store.read_counter(&generation.object)).await else {
            tracing::warn!("cannot check for a rollback to a snapshot while the object store is unavailable");
            return Ok(generation);
        };

        generation.mark_if_behind(stored)?;
        generation.was_compared.store(true, Ordering::Relaxed);
        // The machine must also start with a full disk. `run` retries, and reports the error.
        let _ = timeout(STARTUP_DEADLINE, generation.advance(store)).await;
        Ok(generation)
    }

    /// Begins new generations until the future is dropped. Calls `restart_nodes` if a comparison that was
    /// postponed at startup reveals a rollback.
    pub(super) async fn run<F: Future>(&self, store: &Store, restart_nodes: impl FnOnce() -> F) -> ! {
        if !self.was_compared.load(Ordering::Relaxed) && self.compare_when_available(store).await {
            restart_nodes().await;
        }

        let mut was_failing = false;
        loop {
            sleep(ADVANCE_EVERY).await;
            let result = self.advance(store).await;
            if !was_failing && let Err(error) = &result {
                tracing::warn!(%error, "cannot record the generation, so a rollback could go unnoticed");
            }
            was_failing = result.is_err();
        }
    }

    /// Waits for the store, and returns true if nodes were marked.
    async fn compare_when_available(&self, store: &Store) -> bool {
        loop {
            if let Ok(stored) = store.read_counter(&self.object).await {
                match self.mark_if_behind(stored) {
                    Ok(is_rolled_back) => {
                        self.was_compared.store(true, Ordering::Relaxed);
                        return is_rolled_back;
                    }
                    Err(error) => tracing::error!(%error, "cannot mark the nodes as rolled back"),
                }
            }
            sleep(ADVANCE_EVERY).await;
        }
    }

    /// Marks the nodes if the local counter is lower than the stored one. Returns true if there were any,
    /// which is not the case on a new disk.
    fn mark_if_behind(&self, stored: u64) -> Result<bool, LocalNodeError> {
        let path = self.directory.join(FILE);
        if read_counter(&path).map_err(file_error(&path))? >= stored {
            return Ok(false);
        }

        let is_rolled_back = port::has_data(&self.directory)?;
        if is_rolled_back {
            tracing::warn!("the data directory was rolled back to an earlier state");
            for port in port::ports(&self.directory)? {
                let marker = self.directory.join(port.to_string()).join(ROLLED_BACK_FILE);
                replace_file(&marker, "").map_err(file_error(&marker))?;
            }
        }
        // This comes last, so that the nodes are marked again after a crash.
        replace_file(&path, &stored.to_string()).map_err(file_error(&path))?;
        Ok(is_rolled_back)
    }

    async fn advance(&self, store: &Store) -> Result<(), Failure> {
        let path = self.directory.join(FILE);
        let increment = move || {
            let next = read_counter(&path)?.saturating_add(1);
            replace_file(&path, &next.to_string()).map(|()| next)
        };
        let next = task::spawn_blocking(increment).await??;
        Ok(store.write_counter(&self.object, next).await?)
    }
}

/// Returns 0 if the file is missing or corrupt, so that the directory counts as rolled back.
fn read_counter(path: &Path) -> io::Result<u64> {
    match fs::read(path) {
        Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).parse().unwrap_or(0)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::testing::TestDir;

    use super::*;
    use crate::store::history::store::StoreAddress;

    /// A machine with one node that has run before.
    struct Machine {
        directory: PathBuf,
        store: Store,
        _root: TestDir,
    }

    impl Machine {
        fn new() -> Machine {
            let root = TestDir::new("generation");
            let directory = root.path().join("cluster");
            fs::create_dir_all(directory.join("7000")).unwrap();
            fs::write(directory.join("7000/nodes.conf"), "").unwrap();
            let store = Store::open(&StoreAddress::Folder(root.path().join("objects"))).unwrap();
            Machine { directory, store, _root: root }
        }

        async fn start(&self) -> Generation {
            Generation::start(&self.directory, "one", &self.store).await.unwrap()
        }

        /// Runs the machine twice, and rolls it back to its state after the first run.
        async fn run_and_roll_back(&self) {
            self.start().await;
            let snapshot = fs::read(self.directory.join(FILE)).unwrap();
            self.start().await;
            assert!(!self.take_marker(), "a restart is not a rollback");
            fs::write(self.directory.join(FILE), snapshot).unwrap();
        }

        fn take_marker(&self) -> bool {
            fs::remove_file(self.directory.join("7000").join(ROLLED_BACK_FILE)).is_ok()
        }
    }

    #[tokio::test]
    async fn rollback_is_recognized_once() {
        let machine = Machine::new();
        machine.run_and_roll_back().await;
        machine.start().await;
        assert!(machine.take_marker());
        machine.start().await;
        assert!(!machine.take_marker());
    }

    #[tokio::test]
    async fn new_disk_continues_the_generations_of_the_lost_one() {
        let machine = Machine::new();
        let generation = machine.start().await;
        fs::remove_dir_all(&machine.directory).unwrap();
        fs::create_dir_all(machine.directory.join("7000")).unwrap();
        machine.start().await;
        assert!(!machine.take_marker());
        assert_eq!(machine.store.read_counter(&generation.object).await.unwrap(), 2);
    }

    #[tokio::test]
    async fn nodes_restart_if_the_store_reveals_a_rollback_after_startup() {
        let machine = Machine::new();
        machine.run_and_roll_back().await;
        machine.store.require_marker("unmounted");
        let generation = machine.start().await;
        assert!(!machine.take_marker());

        let mounted = Store::open(&machine.store.address).unwrap();
        let (restart, restarted) = tokio::sync::oneshot::channel();
        tokio::select! {
            never = generation.run(&mounted, || async { restart.send(()) }) => match never {},
            result = timeout(Duration::from_secs(60), restarted) => result.unwrap().unwrap(),
        }
        assert!(machine.take_marker());
    }
}
