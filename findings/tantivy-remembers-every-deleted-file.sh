#!/usr/bin/env bash
# tantivy 0.27.0, MmapDirectory: the cache of memory maps keeps an entry for every file that was ever opened, even after
# garbage collection has deleted the file. The heap of a process that commits often grows without limit, while its index stays
# the same size. The only call that prunes the cache is get_cache_info, which looks like a getter for statistics.
# Seen: after 500 commits, the index has 10 files, and get_cache_info frees 293 KiB.
# Do instead: keep a clone of the MmapDirectory, and call get_cache_info after each commit.
set -euo pipefail
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
cd "$folder"
cargo init --quiet --name commits --vcs none
cargo add --quiet tantivy@=0.27.0 --no-default-features --features mmap
cargo add --quiet stats_alloc@=0.1.10
mkdir index
cat > src/main.rs <<'RS'
use std::alloc::System;

use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};
use tantivy::directory::MmapDirectory;
use tantivy::schema::{STRING, Schema};
use tantivy::{Index, IndexWriter, Term, doc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

fn kib_in_use() -> usize {
    let stats = ALLOCATOR.stats();
    (stats.bytes_allocated - stats.bytes_deallocated) / 1024
}

fn main() -> tantivy::Result<()> {
    let mut schema = Schema::builder();
    let id = schema.add_text_field("id", STRING);
    let directory = MmapDirectory::open("index")?;
    let index = Index::open_or_create(directory.clone(), schema.build())?;
    let mut writer: IndexWriter = index.writer_with_num_threads(1, 16 << 20)?;
    for _ in 0..500 {
        writer.delete_term(Term::from_field_text(id, "plan"));
        writer.add_document(doc!(id => "plan"))?;
        writer.commit()?;
    }
    writer.wait_merging_threads()?;

    let files = std::fs::read_dir("index")?.count();
    let before = kib_in_use();
    directory.get_cache_info();
    let freed = before - kib_in_use();
    println!("after 500 commits, the index has {files} files, and get_cache_info frees {freed} KiB");
    assert!(files < 30 && freed > 200);
    Ok(())
}
RS
cargo run --quiet
