//! The service lifecycle: connects to the cluster, opens the endpoints, and waits for a shutdown signal.

use std::io;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;

use rustidocs_runtime::client::{Address, Client, ClientError};
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::time::{Duration, sleep, timeout};
use rustidocs_runtime::tls::pem::PemError;
use rustidocs_runtime::{SIMULATED, clock};
use rustix::process::{Resource, getrlimit, setrlimit};
use shared::format::FORMAT_FILE;
use shared::format::FORMAT_MAX;

use crate::api::sockets::admission::{ConnectionLimits, OPEN_FILES_NEEDED};
use crate::api::sockets::certificate::Certificate;
use crate::api::sockets::listener;
use crate::api::{http, redis};
use crate::auth::{KeyLoadError, Keys, first_link};
use crate::cli::{admin, backup};
use crate::config::{ServerSettings, replace_file};
use crate::local_node::machine::{LocalMachine, check_not_wiped};
use crate::local_node::{LocalNode, LocalNodeError};
use crate::replica::Replicas;
use crate::runtime::fetch::Failure;
use crate::runtime::health::{Health, HealthProblem, ServiceStore};
use crate::runtime::releases::{self, FormatError};
use crate::service::Service;
use crate::store::history::expiry::Retention;
use crate::store::history::store::Store;

/// Time allowed for saving the last edits after the rooms close.
const SETTLE_DEADLINE: Duration = Duration::from_secs(4);

/// Interval between checks of the service's stores.
const STORE_CHECK_EVERY: Duration = Duration::from_secs(5);

/// Interval between registrations of the service, before and after it has reached its highest format level.
const REGISTER_EVERY: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(30)];

/// Errors that can occur during service startup or shutdown.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The cluster cannot be reached.
    #[error("cluster error: {0}")]
    Cluster(#[from] ClientError),
    /// The service stopped with unsaved edits.
    #[error("stopped with unsaved edits ({0}); none of them were acknowledged as saved")]
    Unsaved(String),
    /// This build cannot use the stored data.
    #[error(transparent)]
    Format(#[from] FormatError),
    /// The local node failed to start.
    #[error(transparent)]
    LocalNode(#[from] LocalNodeError),
    /// The object store cannot be used.
    #[error("--objects: {0}")]
    Store(Failure),
    /// A token key is unusable.
    #[error("{0}")]
    Key(#[from] KeyLoadError),
    /// The certificate cannot be used.
    #[error("--tls-cert and --tls-key: {0}")]
    Certificate(#[from] PemError),
    /// Binding the address or creating the runtime failed.
    #[error("{what}: {error}")]
    System {
        /// The operation that failed.
        what: String,
        /// The OS error.
        error: io::Error,
    },
}

/// Runs until SIGTERM or SIGINT, then saves the open documents and returns.
///
/// # Errors
/// Returns the same errors as [`run_until`].
pub fn run(settings: ServerSettings) -> Result<(), StartError> {
    raise_open_file_limit();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("service")
        .build()
        .map_err(|error| StartError::System { what: "the runtime".into(), error })?;
    runtime.block_on(run_until(settings, stop_signal()))
}

/// Runs the service on the current runtime until `stop` yields a shutdown reason, then saves the open
/// documents and returns.
///
/// # Errors
/// Fails if the address cannot be bound, if the cluster is unreachable or has an unsafe setting, or if edits
/// remain unsaved at shutdown.
pub async fn run_until(
    settings: ServerSettings,
    stop: impl Future<Output = &'static str>,
) -> Result<(), StartError> {
    settings.data.as_deref().map(releases::check_data_dir).transpose()?;
    let certificate = settings.tls.clone().map(Certificate::read).transpose()?.map(Arc::new);
    let renewing = or_pending(certificate.clone().map(Certificate::reload_loop));
    let listen = settings.listen;
    let listener = listener::bind(listen)
        .await
        .map_err(|error| StartError::System { what: format!("listening on {listen}"), error })?;
    let address = listener.local_addr().unwrap_or(listen);
    let store = settings.objects.as_ref().map(Store::open).transpose().map_err(StartError::Store)?;
    if let Some((data, store)) = settings.data.as_ref().zip(store.as_ref()) {
        check_not_wiped(data, &settings.machine, store).await?;
    }
    let mut stop = pin!(stop);
    // The node is dropped last, so that open documents can be saved before it stops.
    let node = match &settings.data {
        Some(folder) => tokio::select! {
            biased;
            signal = &mut stop => return stopped_early(signal),
            node = LocalNode::start(folder, &settings.machine, settings.log_format, store.as_ref()) => Some(node?),
        },
        None => None,
    };
    let machine = node.as_ref().and_then(|node| node.machine.as_ref());
    let is_new = machine.is_some_and(|machine| machine.has_new_secret);
    let mut new_secret = settings.auth.secret_file.clone().filter(|_| is_new);
    let keys = Keys::open(&settings.auth, |path| new_secret = Some(path.to_owned())).await?;
    // The cluster may need this to become available in the first place.
    let mut recovering = Box::pin(or_pending(machine.map(recover_automatically)));
    let client = tokio::select! {
        biased;
        signal = &mut stop => return stopped_early(signal),
        never = &mut recovering => match never {},
        never = Box::pin(track_generation(node.as_ref(), store.as_ref())) => match never {},
        client = connect(&settings, node.as_ref()) => client?,
    };
    let store = store.map(|store| store.with_copies_in(&client));
    let service = Arc::new(Service::new(client, &settings, keys, store));
    if let Some(machine) = machine {
        service.health.expect_copies_on(&machine.name);
    }
    if let Some(history) = &service.history {
        // If this fails, `maintain_history` retries it.
        let verified = async { history.attach().await.is_ok() && history.store.check_marker().await.is_ok() };
        // A mistyped `--objects` must not replace the store that the directory remembers.
        if timeout(SETTLE_DEADLINE, verified).await.unwrap_or(false) {
            settings.remember_store().map_err(|error| StartError::Store(error.into()))?;
        }
    }
    let requests = tokio::select! {
        biased;
        signal = &mut stop => return stopped_early(signal),
        never = &mut recovering => match never {},
        requests = Box::pin(subscribe(&service.client, machine)) => requests?,
    };
    // Other problems are transient.
    if let Err(HealthProblem::Cluster(error @ ClientError::Unsafe { .. })) =
        service.health.check_settings().await
    {
        return Err(error.into());
    }
    let _ = service.catalog.webhooks.load().await;
    if new_secret.is_some() && service.is_sso_required() {
        tracing::info!("to invite the first administrator, create a link with `rustidocs-server token`");
    } else if let Some(secret) = new_secret {
        first_link::announce(&service.auth, &secret, address, certificate.is_some()).await;
    }
    if !matches!(timeout(SETTLE_DEADLINE, service.load_revocations()).await, Ok(Ok(()))) {
        tracing::warn!("failed to check the object store for revoked access");
    }
    let damage = async { service.corruption_report(&service.health.reported_problems().await).await };
    if let Ok(Some(damage)) = timeout(SETTLE_DEADLINE, damage).await {
        tracing::error!("{damage}");
    }
    tracing::info!("Ready to accept connections on {address}");
    let replicas = Arc::new(Replicas::new(service.clone()));
    let router = http::router(replicas.clone());
    let backups = settings.backups.clone().map(|settings| backup::Schedule::new(service.clone(), settings));
    let store = service.history.as_ref().map(|history| &history.store);
    let removed = or_pending(machine.map(|it| Box::pin(admin::wait_until_removed(it, &service.client))));
    tokio::select! {
        biased;
        signal = &mut stop => tracing::info!(signal, "stopping"),
        () = removed => tracing::info!("this machine has left its cluster; shutting down"),
        () = watch_store(&service, machine) => tracing::error!(
            "this machine was declared dead and removed from the cluster; shutting down"
        ),
        never = Box::pin(watch_index(&service, machine)) => match never {},
        error = Box::pin(register(&service, machine, address.port())) => return Err(error.into()),
        never = &mut recovering => match never {},
        never = Box::pin(track_generation(node.as_ref(), store)) => match never {},
        never = service.health.run() => match never {},
        never = restart_failed_node(node.as_ref(), &service.health) => match never {},
        () = listener::serve(listener, certificate.clone(), router, open_file_limit(), &service.stranger_log) => {}
        never = clock::follow_majority(|| (service.client.config(), nodes(&service.client))) => match never {},
        never = service.run_upkeep() => match never {},
        never = service.auth.refresh() => match never {},
        never = service.catalog.webhooks.run() => match never {},
        never = service.notifications.run(&service.client) => match never {},
        never = Box::pin(run_backups(&service, machine, backups.as_ref())) => match never {},
        never = Box::pin(maintain_history(&service, settings.retention)) => match never {},
        never = Box::pin(service.directory.adopt_orphans(settings.save_every)) => match never {},
        () = renewing => {}
        never = Box::pin(redis::serve(replicas, requests)) => match never {},
    }
    service.auth.audit.flush(true).await;
    service.directory.stop().await;
    if let Some(backups) = &backups {
        let _ = timeout(SETTLE_DEADLINE, Box::pin(backups.finish())).await;
    }
    check_all_saved(&service).await?;
    tracing::info!("stopped; all open documents were saved");
    Ok(())
}

fn stopped_early(signal: &str) -> Result<(), StartError> {
    tracing::info!(signal, "stopped before the cluster was ready");
    Ok(())
}

/// Runs a backup or restore in a temporary service instance that accepts no clients.
///
/// # Errors
///
/// Fails if the cluster is unreachable, the archive is unusable, or a document was skipped.
pub fn run_task(mut settings: ServerSettings, task: backup::BackupTask) -> Result<(), Failure> {
    tokio::runtime::Builder::new_multi_thread().enable_all().build()?.block_on(async {
        settings.data.as_deref().map(releases::check_data_dir).transpose()?;
        let mut node = None;
        if let Some(data) = &settings.data
            && LocalNode::find_running(data).await?.is_none()
        {
            task.check_data_dir(data)?;
        }
        let store = settings.objects.as_ref().map(Store::open).transpose()?;
        if let Some(data) = settings.data.clone() {
            if let Some((machine, store)) = LocalMachine::load(&data)?.zip(store.as_ref()) {
                machine.check_store(store).await?;
            }
            if let Some(running) = LocalNode::find_running(&data).await? {
                settings.cluster = running;
            } else {
                node = Some(
                    LocalNode::start(&data, &settings.machine, settings.log_format, store.as_ref()).await?,
                );
            }
        }
        let service =
            Arc::new(Service::new(connect(&settings, node.as_ref()).await?, &settings, None, store));
        let done = task.run(&service, settings.data.as_deref()).await;
        service.directory.stop().await;
        check_all_saved(&service).await?;
        if done.is_ok() && matches!(task, backup::BackupTask::Restore(..)) && node.is_some() {
            settings.remember_store()?;
        }
        done
    })
}

/// Waits until the remaining edits are saved. While the cluster is unable to save, previously abandoned edits
/// also count as unsaved, because their authors could not have resent them.
async fn check_all_saved(service: &Service) -> Result<(), StartError> {
    let settled = timeout(SETTLE_DEADLINE, service.client.wait_until_all_saved()).await;
    if settled == Ok(0) {
        return Ok(());
    }
    match (service.health.check().await.shard_errors.first(), settled) {
        (Some(problem), _) => Err(StartError::Unsaved(problem.to_string())),
        (None, Err(_)) => Err(StartError::Unsaved("the cluster did not confirm them in time".to_owned())),
        (None, Ok(_)) => Ok(()),
    }
}

/// Monitors the object store. Returns if it shows that this machine was removed from its cluster.
async fn watch_store(service: &Service, machine: Option<&LocalMachine>) {
    let Some(store) = service.history.as_ref().map(|history| &history.store) else {
        std::future::pending().await
    };
    let name = machine_name(machine);
    let mut has_read_failed = false;
    loop {
        sleep(STORE_CHECK_EVERY).await;
        // A successful read must not hide the fact that writes are failing.
        if has_read_failed || !store.is_unavailable() {
            let is_removed = match machine {
                Some(machine) => machine.is_removed(store).await,
                None => store.get("health").await.map(|_| false),
            };
            has_read_failed = is_removed.is_err();
            if is_removed.unwrap_or(false) {
                return;
            }
        }
        service.health.record_store_status(ServiceStore::Objects, &name, !store.is_unavailable()).await;
    }
}

/// Keeps the health model up to date on a store whose users notice its failures.
async fn report_store(
    service: &Service,
    machine: Option<&LocalMachine>,
    store: ServiceStore,
    is_failing: impl Fn() -> bool,
) -> ! {
    let name = machine_name(machine);
    loop {
        sleep(STORE_CHECK_EVERY).await;
        service.health.record_store_status(store, &name, !is_failing()).await;
    }
}

async fn watch_index(service: &Service, machine: Option<&LocalMachine>) -> ! {
    report_store(service, machine, ServiceStore::Index, || service.finder.is_failing()).await
}

async fn run_backups(
    service: &Service,
    machine: Option<&LocalMachine>,
    schedule: Option<&backup::Schedule>,
) -> ! {
    let Some(schedule) = schedule else { std::future::pending().await };
    tokio::select! {
        biased;
        never = schedule.run() => never,
        never = report_store(service, machine, ServiceStore::Backups, || schedule.is_failing()) => never,
    }
}

async fn track_generation(node: Option<&LocalNode>, store: Option<&Store>) -> ! {
    match node.zip(store) {
        Some((node, store)) => node.track_generation(store).await,
        None => std::future::pending().await,
    }
}

async fn recover_automatically(machine: &LocalMachine) -> ! {
    admin::recover_automatically(&machine.client(), |name| name == machine.name).await
}

/// Keeps this service in the cluster's list of releases. Returns if the others have started using a format
/// that it does not support, which happens only if it was unreachable for a long time.
async fn register(service: &Service, machine: Option<&LocalMachine>, port: u16) -> FormatError {
    let name = machine_name(machine);
    loop {
        let level = match releases::register(&service.client, &name, port).await {
            Ok(level) => Some(level),
            Err(error @ FormatError::TooNew(_)) => return error,
            Err(error) => {
                tracing::debug!(%error, "failed to register this service");
                None
            }
        };
        if let Some((data, level)) = service.data.as_deref().zip(level) {
            record_format(data, level);
        }
        sleep(REGISTER_EVERY[usize::from(level == Some(FORMAT_MAX))]).await;
    }
}

/// Marks the data directory, so that an older build refuses it before starting a node.
fn record_format(data: &Path, level: u32) {
    if releases::check_data_dir(data).is_ok_and(|recorded| recorded < level)
        && let Err(error) = replace_file(&data.join(FORMAT_FILE), &format!("{level}\n"))
    {
        tracing::warn!(%error, "failed to record the data directory's format level");
    }
}

fn machine_name(machine: Option<&LocalMachine>) -> String {
    let host = || rustix::system::uname().nodename().to_string_lossy().into_owned();
    machine.map_or_else(host, |machine| machine.name.clone())
}

async fn maintain_history(service: &Service, retention: Retention) -> ! {
    let Some(history) = &service.history else {
        tracing::warn!("version history and trash are disabled: start the service with --objects");
        std::future::pending().await
    };
    tokio::select! {
        biased;
        never = history.run(retention.trash) => never,
        never = service.review_histories(history, retention.history) => never,
    }
}

/// Restarts the local node after a write failure, once its disk is writable again.
async fn restart_failed_node(node: Option<&LocalNode>, health: &Health) -> ! {
    let mut looks = health.subscribe();
    while let Some(node) = node
        && looks.changed().await.is_ok()
    {
        let has_failed = matches!(
            &*looks.borrow(),
            Err(HealthProblem::Cluster(ClientError::Disk(address))) if node.access.seeds.contains(address)
        );
        if has_failed {
            node.restart_if_writable().await;
            // Results obtained during the restart refer to the old process.
            looks.mark_unchanged();
        }
    }
    std::future::pending().await
}

/// Raises the open file limit (typically 1,024) to the required value, or as high as the OS allows.
fn raise_open_file_limit() {
    let (mut limit, needed) = (getrlimit(Resource::Nofile), OPEN_FILES_NEEDED as u64);
    limit.current = limit.current.map(|current| current.max(needed).min(limit.maximum.unwrap_or(u64::MAX)));
    // If the OS rejects this, the code below reports it.
    let _ = setrlimit(Resource::Nofile, limit);
    let files = open_file_limit();
    if files < OPEN_FILES_NEEDED {
        let connections = ConnectionLimits::from_file_limit(files).admitted;
        tracing::warn!(files, needed, "the open file limit allows only {connections} connections");
    }
}

/// The service's open file limit.
fn open_file_limit() -> usize {
    let limit = getrlimit(Resource::Nofile).current.filter(|_| !SIMULATED);
    limit.and_then(|files| usize::try_from(files).ok()).unwrap_or(OPEN_FILES_NEEDED)
}

/// Connects to the cluster, checks its format, and compares clocks before anything is given a timestamp.
async fn connect(settings: &ServerSettings, node: Option<&LocalNode>) -> Result<Client, StartError> {
    let client = wait_for_cluster(settings, node).await?;
    // A shard that is down must not keep the service from serving the others. `register` checks again.
    if let Ok(Err(error @ FormatError::TooNew(_))) =
        timeout(SETTLE_DEADLINE, releases::check_cluster(&client)).await
    {
        return Err(error.into());
    }
    clock::compare_with(&client.config(), &nodes(&client)).await;
    Ok(client)
}

/// Subscribes to the requests of Redis clients. A machine keeps trying, because exiting would also stop its
/// nodes, which the other machines and `recover` need.
async fn subscribe(
    client: &Client,
    machine: Option<&LocalMachine>,
) -> Result<redis::Subscriptions, ClientError> {
    loop {
        match redis::Subscriptions::open(client).await {
            Err(error @ ClientError::Deadline(_)) if machine.is_some() => tracing::warn!(
                %error,
                "waiting for the other machines; if they are lost, run `rustidocs-server recover`"
            ),
            result => return result,
        }
    }
}

fn nodes(client: &Client) -> Vec<Address> {
    client.slot_map().nodes().cloned().collect()
}

/// A local node may be slow to load its files, so this keeps retrying as long as the node is running.
async fn wait_for_cluster(settings: &ServerSettings, node: Option<&LocalNode>) -> Result<Client, StartError> {
    let Some(node) = node else { return Ok(Client::connect(settings.cluster.clone()).await?) };
    loop {
        match Client::connect(node.access.clone()).await {
            Ok(client) => return Ok(client),
            // Another node has taken the port. Our node will report the conflict.
            Err(error @ ClientError::Auth { .. }) => {
                node.check_start()?;
                return Err(error.into());
            }
            Err(error) => tracing::info!("the node is not ready yet: {error}"),
        }
        node.check_start()?;
    }
}

/// Waits for a shutdown signal and returns its name.
async fn stop_signal() -> &'static str {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut term), Ok(mut int)) = (signal(SignalKind::terminate()), signal(SignalKind::interrupt()))
    else {
        tracing::error!("failed to install signal handlers; only SIGKILL will stop this process");
        std::future::pending().await
    };
    tokio::select! {
        biased;
        _ = term.recv() => "SIGTERM",
        _ = int.recv() => "SIGINT",
    }
}
