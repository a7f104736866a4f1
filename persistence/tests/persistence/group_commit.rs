//! Group commit (one fsync serves all waiters) and the fsync policies.

use std::future::Future;
use std::task::{Context, Poll, Waker};

use persistence::{Fsync, Generation, NextSync};
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::FSYNC_INTERVAL_MS;

use crate::model::{Keyspace, block_on, on_demand_config, open, slot};
use crate::test_dir::TestDir;

/// Polls a future once, without a waker.
fn poll<T>(future: std::pin::Pin<&mut impl Future<Output = T>>) -> Poll<T> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

#[test]
fn all_waiters_share_a_single_fsync() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    let mut waiters: Vec<_> = (0..100u64)
        .map(|number| {
            let generation = keyspace.add(&store, slot(number as u16), number).unwrap().generation;
            let store = &store;
            Box::pin(async move { store.wait_durable(generation).await })
        })
        .collect();
    assert!(waiters.iter_mut().all(|waiter| poll(waiter.as_mut()).is_pending()));
    // One waiter cancels without affecting the others.
    waiters.truncate(99);
    writer.step().unwrap();
    assert!(
        waiters.iter_mut().all(|waiter| poll(waiter.as_mut()).is_pending()),
        "writes should not be durable before an fsync"
    );
    assert_eq!(syncer.step(Instant::now()).unwrap(), NextSync::Woken);
    assert!(waiters.iter_mut().all(|waiter| matches!(poll(waiter.as_mut()), Poll::Ready(Ok(())))));
    assert_eq!(store.status().group_commits, 1);
}

#[test]
fn everysec_policy_syncs_once_per_second_unless_a_caller_is_waiting() {
    let folder = TestDir::new();
    let mut config = on_demand_config(&folder);
    config.fsync = Fsync::EverySecond;
    let (store, keyspace, _) = open(&config).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    let start = Instant::now();
    let second = Duration::from_millis(FSYNC_INTERVAL_MS);
    let mut write = |number| {
        let generation = keyspace.add(&store, slot(1), number).unwrap().generation;
        writer.step().unwrap();
        assert_eq!(store.written(), generation);
        generation
    };
    assert_eq!(syncer.step(start).unwrap(), NextSync::Woken, "the syncer should be idle");
    let first = write(1);
    syncer.step(start).unwrap();
    assert_eq!(store.durable(), first);
    let second_one = write(2);
    assert_eq!(syncer.step(start + second / 2).unwrap(), NextSync::At(start + second));
    assert_eq!(store.durable(), first);
    syncer.step(start + second).unwrap();
    assert_eq!(store.durable(), second_one);
    let third = write(3);
    let mut waiter = Box::pin(store.wait_durable(third));
    assert!(poll(waiter.as_mut()).is_pending());
    syncer.step(start + second * 5 / 4).unwrap();
    assert!(poll(waiter.as_mut()).is_ready(), "a waiter should trigger the next fsync immediately");
}

#[test]
fn fsync_frequency_follows_the_configured_policy() {
    for (fsync, commits) in [(Fsync::No, 0), (Fsync::Always, 3)] {
        let folder = TestDir::new();
        let mut config = on_demand_config(&folder);
        config.fsync = fsync;
        let (store, keyspace, _) = open(&config).unwrap();
        let (mut writer, mut syncer) = store.drivers().unwrap();
        for number in 0..3 {
            keyspace.add(&store, slot(1), number).unwrap();
            writer.step().unwrap();
            syncer.step(Instant::now()).unwrap();
        }
        assert_eq!(store.status().group_commits, commits);
        let mut waiter = Box::pin(store.wait_durable(store.written()));
        if poll(waiter.as_mut()).is_pending() {
            assert_eq!(fsync, Fsync::No);
            syncer.step(Instant::now()).unwrap();
            assert!(poll(waiter.as_mut()).is_ready());
        }
        store.set_fsync(Fsync::Always);
        keyspace.add(&store, slot(1), 9).unwrap();
        writer.step().unwrap();
        syncer.step(Instant::now()).unwrap();
        assert_eq!(store.status().group_commits, commits.max(1) + 1);
    }
}

#[test]
fn waiting_for_the_current_generation_covers_all_earlier_appends() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    store.start().unwrap();
    block_on(async {
        store.wait_durable(Generation::NONE).await.unwrap();
        for number in 0..50u64 {
            keyspace.add(&store, slot(number as u16 * 100), number).unwrap();
            store.wait_durable(store.generation()).await.unwrap();
        }
        store.wait_written(store.generation()).await.unwrap();
    });
    let crashed = folder.copy();
    let (_other, recovered, _) = open(&on_demand_config(&crashed)).unwrap();
    assert_eq!(recovered.state(), keyspace.state());
}

#[test]
fn concurrent_waiters_share_group_commits() {
    let folder = TestDir::new();
    let mut config = on_demand_config(&folder);
    config.fsync = Fsync::Always;
    let (store, keyspace, _) = open(&config).unwrap();
    store.start().unwrap();
    let work = |thread: u64, store: &persistence::Store, keyspace: &Keyspace| {
        block_on(async {
            for round in 0..20u64 {
                let waits: Vec<_> = (0..50u64)
                    .map(|task| keyspace.add(store, slot((task * 300) as u16), thread << 32 | round).unwrap())
                    .collect();
                for appended in waits {
                    store.wait_durable(appended.generation).await.unwrap();
                    assert!(store.durable() >= appended.generation);
                }
            }
        });
    };
    std::thread::scope(|scope| {
        for thread in 0..2 {
            let (work, store, keyspace) = (&work, &store, &keyspace);
            scope.spawn(move || work(thread, store, keyspace));
        }
    });
    let status = store.status();
    assert!((1..=2_000).contains(&status.group_commits), "{status:?}");
}

#[test]
fn backpressure_clears_once_data_is_written() {
    let folder = TestDir::new();
    let (store, _, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, _syncer) = store.drivers().unwrap();
    let megabyte = vec![0; 8 << 20];
    let backpressure: Vec<_> = (0..5)
        .map(|_| store.append(slot(0), |bytes| bytes.extend_from_slice(&megabyte)).unwrap().backpressure)
        .collect();
    assert_eq!(backpressure, [false, false, false, true, true]);
    assert!(
        !store.append(slot(1_024), |bytes| bytes.push(1)).unwrap().backpressure,
        "other ranges should be unaffected"
    );
    assert!(store.status().pending_bytes > 40 << 20);
    writer.step().unwrap();
    assert!(!store.append(slot(0), |bytes| bytes.push(1)).unwrap().backpressure);
}
