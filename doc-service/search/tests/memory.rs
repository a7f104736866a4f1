//! The index's use of memory. This test has its own binary because it counts all allocations of the process.

use std::alloc::System;

use rustidocs_search::{Entry, SearchIndex};
use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const COMMITS: usize = 8;

/// Threads leave a varying amount of memory behind. The paths of one commit's files take over twice as much.
const GROWTH_PER_COMMIT_MAX: usize = 7_000;

fn bytes_in_use() -> usize {
    let stats = ALLOCATOR.stats();
    stats.bytes_allocated - stats.bytes_deallocated
}

#[test]
fn memory_does_not_grow_with_the_number_of_commits() {
    let directory = std::env::temp_dir().join(format!("rustidocs-search-memory-{}", std::process::id()));
    // With a long path, anything that is kept for each deleted file stands out after a few commits.
    let path = directory.join(format!("{}/", "x".repeat(250)).repeat(12)).join("index");
    let mut index = SearchIndex::open(Some(&path), 100).unwrap();
    // The minimum leaves out the threads of a commit that are still exiting.
    let mut least_in_use_after_commits = || {
        let commit = |number| {
            index.set("plan", Some(Entry { text: format!("draft {number}"), ..Entry::default() })).unwrap();
            index.commit().unwrap();
            bytes_in_use()
        };
        (0..COMMITS).map(commit).min().unwrap()
    };
    let before = least_in_use_after_commits();
    let after = least_in_use_after_commits();

    std::fs::remove_dir_all(&directory).unwrap();
    assert!(after < before + COMMITS * GROWTH_PER_COMMIT_MAX, "grew from {before} to {after} bytes");
}
