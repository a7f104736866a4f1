//! The contract of the write path, checked through every transport.
//!
//! Each transport gets its own document, and one more document is shared by all of them. In each document,
//! two users type while API clients write through two services. See [`Clause`] for what must hold.
//!
//! A new way to write needs a new [`Origin`], and this module does not compile until [`participants`] says
//! how that origin is tested.
//!
//! # Layout
//!
//! - [`transport`]: sends [`edit`]s. [`client`]: retries them until their outcome is known.
//! - [`workloads`]: what the API clients do. [`typist`] and [`subscriber`]: the other users of a document.
//! - [`actions`]: accepting a suggestion, restoring and reverting.
//! - [`oracle`]: what the writers meant. [`document`]: compares the result with it.
//! - [`run`]: the state that all threads share. [`faults`]: kills and pauses processes.

mod actions;
mod client;
mod document;
mod edit;
mod faults;
mod oracle;
mod run;
mod subscriber;
mod transport;
mod typist;
mod workloads;

use std::thread;

use doc_service::room::writes::Origin;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{Cluster, Service, cases, test_seed};
use rustidocs_runtime::time::Duration;

use crate::support::faults::wait_until_synced;
use crate::support::team::new_object_store;
use actions::Action;
use document::{Document, Sheet};
use run::{Phase, Run};
use transport::Transport;

/// Minimum duration of fault injection in normal and deep test runs, in seconds.
const FAULT_SECONDS: (u64, u64) = (40, 240);

/// A promise of the write path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Clause {
    /// One client's pipelined edits apply in order.
    Order,
    /// Every edit gets one answer. If its outcome is unknown, a retry with the same key settles it.
    Answered,
    /// An acknowledged edit or typed word is there exactly once, and a rejected edit not at all. This also
    /// holds for equal ids from two clients, and for identical messages without an id.
    ExactlyOnce,
    /// The document never contains a word that nobody wrote.
    NoInventedWords,
    /// Of two replacements of one word, one applies, and the other client is notified.
    CompetingReplaces,
    /// Clients that increment a number from a base lose no increment.
    Counter,
    /// Two upserts of one key add one record.
    Upsert,
    /// An offset with a base refers to the text at that base.
    Offsets,
    /// Events form a chain of revisions, from which a subscriber can rebuild the text.
    Events,
    /// An event names the origin of its change.
    EventOrigin,
    /// Both services, the users and the snapshot end with the same text.
    Convergence,
    /// The run had enough collisions, events and interrupted writes to count.
    Coverage,
}

/// How the writes of one origin are tested.
enum Participant {
    /// Users type in every document.
    Typists,
    /// These transports run every workload.
    Transports(&'static [Transport]),
    /// Two clients perform this action at once.
    Action(Action),
    /// No client writes with this origin. Subscribers see it when a service has fallen behind.
    Nobody,
}

/// Returns the name of each origin in events, and how that origin is tested.
fn participants() -> Vec<(String, Participant)> {
    macro_rules! for_every_origin {
        ($($origin:ident => $participant:expr,)*) => {{
            let _is_exhaustive = |origin: Origin| match origin { $(Origin::$origin => (),)* };
            vec![$((stringify!($origin).to_lowercase(), $participant),)*]
        }};
    }

    for_every_origin! {
        Editor => Participant::Typists,
        Http => Participant::Transports(&[Transport::Commands, Transport::Put]),
        Mcp => Participant::Transports(&[Transport::Mcp]),
        Socket => Participant::Transports(&[Transport::Socket]),
        Redis => Participant::Transports(&[Transport::Publish, Transport::Stream, Transport::Control]),
        Set => Participant::Transports(&[Transport::Set]),
        Suggestion => Participant::Action(actions::accept_suggestion),
        Restore => Participant::Action(actions::restore),
        Revert => Participant::Action(actions::revert),
        Combined => Participant::Nobody,
    }
}

#[test]
fn every_transport_keeps_the_contract() {
    let mut fixture = Fixture::start("100ms");
    // All documents at once would overload a slow machine.
    for (name, transports) in documents() {
        check_contract(&mut fixture, &[(name, transports)], None);
    }

    let run = Run::new(&fixture.cluster, &fixture.services, false);
    for (origin, participant) in participants() {
        if let Participant::Action(action) = participant {
            actions::check(&run, &origin, action);
        }
    }
    run.finish();
}

#[test]
fn every_transport_keeps_the_contract_when_processes_are_killed_or_paused() {
    let duration = Duration::from_secs(cases(FAULT_SECONDS.0, FAULT_SECONDS.1));
    check_contract(&mut Fixture::start("1s"), &documents(), Some(duration));
}

/// Returns the name and the transports of each document: one for each transport, and one for all of them.
fn documents() -> Vec<(String, Vec<Transport>)> {
    let own = Transport::all().into_iter().map(|transport| (transport.name(), vec![transport]));
    [("mixed".to_owned(), Transport::all())].into_iter().chain(own).collect()
}

/// Runs all workloads, with faults for at least the given time, and reports every violation at the end.
fn check_contract(
    fixture: &mut Fixture,
    documents: &[(String, Vec<Transport>)],
    fault_duration: Option<Duration>,
) {
    let Fixture { cluster, services, seeds } = fixture;
    let mut next_rng = || Rng::from_seed(seeds.next_u64());
    let run = &Run::new(cluster, services, fault_duration.is_some());
    let sheet = &Sheet::create(run, cluster, &documents[0].0);
    let documents = Vec::from_iter(
        documents.iter().map(|(name, transports)| Document::create(run, cluster, name, transports.clone())),
    );

    thread::scope(|scope| {
        let _stop_threads = run.end_on_drop();
        let mut writers = Vec::new();
        for document in &documents {
            for number in 0..typist::TYPISTS {
                let rng = next_rng();
                scope.spawn(move || typist::keep_typing(run, document, number, rng));
            }
            for subscribe in [subscriber::follow_socket, subscriber::follow_channel] {
                let rng = next_rng();
                scope.spawn(move || subscribe(run, document, rng));
            }
            for workload in workloads::for_document(document) {
                let rng = next_rng();
                writers.push(scope.spawn(move || workload.run(run, document, sheet, rng)));
            }
        }

        if let Some(duration) = fault_duration {
            faults::inject(run, cluster, services, &documents[0].id, duration, next_rng());
        }
        run.enter(Phase::Writing);
        for writer in writers {
            writer.join().expect("a writer panicked");
        }

        run.enter(Phase::LastWords);
        let checks = documents.iter().map(|document| scope.spawn(move || document.check(run)));
        for check in Vec::from_iter(checks) {
            check.join().expect("a check panicked");
        }
        sheet.check(run);
    });
    run.finish();
}

/// A cluster with replicas, and two services.
struct Fixture {
    services: [Service; 2],
    cluster: Cluster,
    seeds: Rng,
}

impl Fixture {
    /// Starts the processes. A client that uses `SET` waits for a snapshot after each write, so the services
    /// save more often than usual.
    fn start(save_every: &str) -> Fixture {
        let seed = test_seed();
        println!("seed {seed}");
        let cluster = Cluster::start_rustidocs(3, 1);
        wait_until_synced(&cluster);

        let urls: Vec<String> = cluster.nodes().iter().map(|node| node.url()).collect();
        let objects = new_object_store(cluster.dir().path());
        let options = ["--objects", &objects, "--save-every", save_every];
        let services = [(); 2].map(|()| Service::start_on(&urls.join(","), cluster.dir().path(), &options));
        Fixture { services, cluster, seeds: Rng::from_seed(seed) }
    }
}
