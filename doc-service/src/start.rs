//! The life of the service from start to stop: connects to the cluster, opens the endpoints, and waits for
//! the signal to stop.

use std::convert::Infallible;
use std::io;
use std::pin::pin;
use std::sync::Arc;

use rustidocs_runtime::SIMULATED;
use rustidocs_runtime::client::{Client, ClientError};
use rustidocs_runtime::net::TcpListener;
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_runtime::tls::pem::BadPem;
use rustix::process::{Resource, getrlimit, setrlimit};

use crate::api::sockets::admission::{Budget, OPEN_FILES_NEEDED};
use crate::api::sockets::certificate::Certificate;
use crate::api::sockets::listener;
use crate::api::{control, http};
use crate::auth::{BadKey, Keys, first_link};
use crate::cli::{admin, backup};
use crate::config::Settings;
use crate::local_node::machine::Machine;
use crate::local_node::{LocalNode, LocalNodeError};
use crate::replica::Replicas;
use crate::runtime::fetch::Failure;
use crate::runtime::health::{Health, HealthProblem};
use crate::service::Service;
use crate::store::history::store::Store;

/// Time that the last edits have to be saved, after the rooms have closed.
const SETTLE_DEADLINE: Duration = Duration::from_secs(4);

/// Reasons why the service does not start, or stops.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The cluster cannot be reached.
    #[error("the cluster: {0}")]
    Cluster(#[from] ClientError),
    /// The service has stopped, and edits were not saved.
    #[error("stopped with edits that are not saved ({0}); nobody was told that they are")]
    Unsaved(String),
    /// The node beside the service does not start.
    #[error(transparent)]
    LocalNode(#[from] LocalNodeError),
    /// The object store cannot be used.
    #[error("--objects: {0}")]
    Store(Failure),
    /// A key of tokens cannot be used.
    #[error("{0}")]
    Key(#[from] BadKey),
    /// The certificate cannot be used.
    #[error("--tls-cert and --tls-key: {0}")]
    Certificate(#[from] BadPem),
    /// The address cannot be listened on, or the runtime cannot be made.
    #[error("{what}: {error}")]
    System {
        /// The operation that failed.
        what: String,
        /// The system's error.
        error: io::Error,
    },
}

/// Runs until SIGTERM or SIGINT, then saves the open documents and returns.
///
/// # Errors
/// The same as for [`run_until`].
pub fn run(settings: Settings) -> Result<(), StartError> {
    raise_open_files();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("service")
        .build()
        .map_err(|error| StartError::System { what: "the runtime".into(), error })?;
    runtime.block_on(run_until(settings, stop_signal()))
}

/// Runs on the current runtime until `stop` returns a reason. Then it saves the open documents and returns.
///
/// # Errors
/// The address cannot be listened on, the cluster cannot be reached or has an unsafe setting, or edits
/// were not saved at the end.
pub async fn run_until(
    settings: Settings,
    stop: impl Future<Output = &'static str>,
) -> Result<(), StartError> {
    let certificate = settings.tls.clone().map(Certificate::read).transpose()?.map(Arc::new);
    let renewing = async {
        match &certificate {
            Some(certificate) => Arc::clone(certificate).renew().await,
            None => std::future::pending().await,
        }
    };
    let listen = settings.listen;
    let listener = TcpListener::bind(listen)
        .await
        .map_err(|error| StartError::System { what: format!("listening on {listen}"), error })?;
    let address = listener.local_addr().unwrap_or(listen);
    let store = settings.objects.as_ref().map(Store::open).transpose().map_err(StartError::Store)?;
    let mut stop = pin!(stop);
    // It is dropped last, so that the open documents can be saved before it stops.
    let node = match &settings.data {
        Some(folder) => tokio::select! {
            biased;
            signal = &mut stop => return stopped_early(signal),
            node = LocalNode::start(folder, &settings.machine, store.as_ref()) => Some(node?),
        },
        None => None,
    };
    let machine = node.as_ref().and_then(LocalNode::machine);
    let is_new = machine.is_some_and(|machine| machine.has_new_secret);
    let mut new_secret = settings.auth.secret_file.clone().filter(|_| is_new);
    let keys = Keys::open(&settings.auth, |path| new_secret = Some(path.to_owned())).await?;
    let client = tokio::select! {
        biased;
        signal = &mut stop => return stopped_early(signal),
        client = connect(&settings, node.as_ref()) => client?,
    };
    let service = Arc::new(Service::new(client, &settings, keys, store));
    let requests = control::subscribe(&service.client).await?;
    // Other problems pass by themselves.
    if let Err(HealthProblem::Cluster(error @ ClientError::Unsafe { .. })) = service.health.look().await {
        return Err(error.into());
    }
    service.catalog.webhooks.load().await;
    if let Some(secret) = new_secret {
        first_link::tell(&service.auth, &secret, address, certificate.is_some()).await;
    }
    if !matches!(timeout(SETTLE_DEADLINE, service.repeat_removals()).await, Ok(Ok(()))) {
        tracing::warn!("the members are not compared with the removals in the object store");
    }
    if let Ok(Ok(Some(damage))) = timeout(SETTLE_DEADLINE, service.damage()).await {
        tracing::error!("{damage}");
    }
    tracing::info!("Ready to accept connections on {address}");
    let replicas = Arc::new(Replicas::new(service.clone()));
    let router = http::router(replicas.clone());
    tokio::select! {
        biased;
        signal = &mut stop => tracing::info!(signal, "stopping"),
        () = until_left(machine, &service.client) => tracing::info!("this machine has left its cluster, and stops"),
        never = service.health.run() => match never {},
        never = revive(node.as_ref(), &service.health) => match never {},
        () = listener::serve(listener, certificate.clone(), router, open_files(), &service.stranger_log) => {}
        never = service.auth.refresh_keys() => match never {},
        never = service.catalog.webhooks.run() => match never {},
        never = service.notifications.run(&service.client) => match never {},
        never = keep_history(&service) => match never {},
        () = renewing => {}
        () = service.directory.check_snapshots() => {}
        () = control::serve(replicas, requests) => {}
    }
    service.directory.stop().await;
    check_all_saved(&service).await?;
    tracing::info!("stopped; every open document is saved");
    Ok(())
}

fn stopped_early(signal: &str) -> Result<(), StartError> {
    tracing::info!(signal, "stopped before the cluster was ready");
    Ok(())
}

/// Carries out a backup or a restore. It is one more service of the cluster for a while, without clients.
///
/// # Errors
///
/// The cluster cannot be reached, the archive cannot be used, or a document is left out.
pub fn run_task(mut settings: Settings, task: backup::Task) -> Result<(), Failure> {
    tokio::runtime::Builder::new_multi_thread().enable_all().build()?.block_on(async {
        let mut node = None;
        if let Some(data) = &settings.data
            && LocalNode::running(data).await?.is_none()
        {
            task.check_folder(data)?;
        }
        let store = settings.objects.as_ref().map(Store::open).transpose()?;
        if let Some(data) = settings.data.clone() {
            if let Some((machine, store)) = Machine::of(&data)?.zip(store.as_ref()) {
                machine.check_store(store).await?;
            }
            if let Some(running) = LocalNode::running(&data).await? {
                settings.cluster = running;
            } else {
                node = Some(LocalNode::start(&data, &settings.machine, store.as_ref()).await?);
            }
        }
        let service =
            Arc::new(Service::new(connect(&settings, node.as_ref()).await?, &settings, None, store));
        let done = task.run(&service, settings.data.as_deref()).await;
        service.directory.stop().await;
        check_all_saved(&service).await?;
        done
    })
}

/// Waits until the last edits are saved. Edits that were given up earlier count as long as the cluster cannot
/// save, because their authors could not send them again.
async fn check_all_saved(service: &Service) -> Result<(), StartError> {
    let settled = timeout(SETTLE_DEADLINE, service.client.settled()).await;
    if settled == Ok(0) {
        return Ok(());
    }
    match (service.health.check().await, settled) {
        (Err(problem), _) => Err(StartError::Unsaved(problem.to_string())),
        (Ok(_), Err(_)) => Err(StartError::Unsaved("the cluster did not confirm them in time".to_owned())),
        (Ok(_), Ok(_)) => Ok(()),
    }
}

async fn keep_history(service: &Service) -> Infallible {
    let Some(history) = &service.history else {
        tracing::warn!("there are no versions and no trash: start the service with --objects");
        return std::future::pending().await;
    };
    history.run().await
}

async fn until_left(machine: Option<&Machine>, client: &Client) {
    match machine {
        Some(machine) => admin::until_left(machine, client).await,
        None => std::future::pending().await,
    }
}

/// Restarts the node beside the service when it has failed to write, and its disk takes writes again.
async fn revive(node: Option<&LocalNode>, health: &Health) -> Infallible {
    let mut looks = health.looks();
    while let Some(node) = node
        && looks.changed().await.is_ok()
    {
        let has_failed = matches!(
            &*looks.borrow(),
            Err(HealthProblem::Cluster(ClientError::Disk(address))) if node.is_at(address)
        );
        if has_failed {
            node.restart_if_there_is_room().await;
            // What was seen meanwhile is about the old process.
            looks.mark_unchanged();
        }
    }
    std::future::pending().await
}

/// Raises the limit of open files as far as necessary and allowed. The usual limit is 1,024.
fn raise_open_files() {
    let (mut limit, needed) = (getrlimit(Resource::Nofile), OPEN_FILES_NEEDED as u64);
    limit.current = limit.current.map(|current| current.max(needed).min(limit.maximum.unwrap_or(u64::MAX)));
    // If the system refuses, the next lines tell.
    let _ = setrlimit(Resource::Nofile, limit);
    let files = open_files();
    if files < OPEN_FILES_NEEDED {
        let connections = Budget::of(files).admitted;
        tracing::warn!(files, needed, "the limit of open files allows only {connections} connections");
    }
}

/// Number of files that the service may have open.
fn open_files() -> usize {
    let limit = getrlimit(Resource::Nofile).current.filter(|_| !SIMULATED);
    limit.and_then(|files| usize::try_from(files).ok()).unwrap_or(OPEN_FILES_NEEDED)
}

/// Connects to the cluster. A node beside the service may take long to read its files, so the service tries
/// again until the node has ended.
async fn connect(settings: &Settings, node: Option<&LocalNode>) -> Result<Client, StartError> {
    let Some(node) = node else { return Ok(Client::connect(settings.cluster.clone()).await?) };
    loop {
        match Client::connect(node.client()).await {
            Ok(client) => return Ok(client),
            // Another node has got the port, and the own one will say so.
            Err(error @ ClientError::Auth { .. }) => {
                node.check_start()?;
                return Err(error.into());
            }
            Err(error) => tracing::info!("the node is not ready yet: {error}"),
        }
        node.check_start()?;
    }
}

/// Waits for the signal that stops the service, and returns its name.
async fn stop_signal() -> &'static str {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut term), Ok(mut int)) = (signal(SignalKind::terminate()), signal(SignalKind::interrupt()))
    else {
        tracing::error!("signals are not heard; only SIGKILL stops this process");
        return std::future::pending().await;
    };
    tokio::select! {
        biased;
        _ = term.recv() => "SIGTERM",
        _ = int.recv() => "SIGINT",
    }
}
