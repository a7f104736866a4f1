//! Benchmarks a document by replaying a real editing trace.
//!
//!     gzip -dc TRACE.json.gz | cargo run -p rustidocs-document --example replay -- STEP [TIMES]
//!
//! A trace is JSON from <https://github.com/josephg/editing-traces>. It is replayed TIMES times, so a short
//! trace yields a large document. Without a trace (`< /dev/null`), one is generated from a seed, which is
//! printed. Set SEED in the environment to reproduce it.
//!
//! STEP selects the operation. Each edit is one update.
//!
//! - `bare`: an unguarded yrs document.
//! - `live`: the guarded document.
//! - `delta`: the guarded document, plus the delta as an update.
//! - `window`: a text document with its visible characters.
//! - `load`: a text document loaded from a snapshot.
//! - `loadbare`: an unguarded yrs document loaded from a snapshot.
//! - `snapshot`: takes snapshots.
//! - `crowd`: the most expensive update that the guard accepts.
//!
//! The benchmark prints timings. On a busy machine, it is more accurate to compare two steps with
//! `perf stat -e instructions:u`.

use std::io::Read as _;
use std::time::Instant;

use rustidocs_document::{Document, DocumentKind, TextDocument};
use yrs::updates::decoder::Decode;
use yrs::{Text, Transact};

/// Number of iterations for benchmark steps that consist of a single call.
const ROUNDS: usize = 20;

#[derive(serde::Deserialize)]
struct Trace {
    txns: Vec<TraceTransaction>,
}

#[derive(serde::Deserialize)]
struct TraceTransaction {
    patches: Vec<(u32, u32, String)>,
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut args = std::env::args().skip(1);
    let step = args.next().unwrap_or_else(|| "live".to_owned());
    let times: usize = args.next().map_or(Ok(1), |times| times.parse())?;
    let mut json = String::new();
    std::io::stdin().read_to_string(&mut json)?;
    if step == "crowd" {
        return bench_concurrent_inserts();
    }
    let trace = if json.is_empty() { synthetic_trace() } else { serde_json::from_str(&json)? };
    let updates = trace_updates(&trace, times);
    println!("{} edits, {} bytes", updates.len(), updates.iter().map(Vec::len).sum::<usize>());
    let before = resident_kib();
    let started = Instant::now();
    let calls = run(&step, &updates)?;
    let took = started.elapsed();
    println!("{step}: {} calls, {:.2} µs each", calls, took.as_secs_f64() * 1e6 / calls.max(1) as f64);
    println!("memory: {before} KiB before, {} KiB peak", peak_kib());
    Ok(())
}

/// Generates a trace of a user who types words, occasionally moves the caret, and deletes characters.
fn synthetic_trace() -> Trace {
    let clock = std::time::UNIX_EPOCH.elapsed().map_or(1, |since| since.as_nanos() as u64);
    let seed = std::env::var("SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(clock);
    println!("SEED={seed}");
    let mut state = seed | 1;
    let mut random = |below: u32| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((state >> 33) % u64::from(below.max(1))) as u32
    };
    let (mut length, mut at) = (0, 0);
    let typed = (0..100_000).map(|_| {
        if random(30) == 0 {
            at = random(length + 1);
        }
        if random(10) == 0 && at > 0 {
            (at, length) = (at - 1, length - 1);
            return TraceTransaction { patches: vec![(at, 1, String::new())] };
        }
        (at, length) = (at + 1, length + 1);
        let letter = char::from(b'a' + random(26) as u8);
        TraceTransaction { patches: vec![(at - 1, 0, letter.to_string())] }
    });
    Trace { txns: typed.collect() }
}

/// Two users repeatedly insert at the start of a document without seeing each other's edits. Prints the time
/// to apply the second user's edits, and how many the guard accepts in one update.
fn bench_concurrent_inserts() -> Result<(), Box<dyn std::error::Error>> {
    for edits in [500, 1_000, 2_000, 3_000, 4_000] {
        let [ana, ben] = [1, 2].map(|client| {
            let doc = yrs::Doc::with_client_id(client);
            let content = doc.get_or_insert_text("content");
            for _ in 0..edits {
                content.insert(&mut doc.transact_mut(), 0, "x");
            }
            let all = yrs::StateVector::default();
            yrs::ReadTxn::encode_state_as_update_v1(&doc.transact(), &all)
        });
        let mut document = Document::new(DocumentKind::Text, 3);
        document.apply(&ana)?;
        let started = Instant::now();
        let taken = document.apply(&ben);
        println!("{edits} edits: {:.1} ms, {taken:?}", started.elapsed().as_secs_f64() * 1e3);
    }
    Ok(())
}

fn resident_kib() -> String {
    status("VmRSS:")
}

fn peak_kib() -> String {
    status("VmHWM:")
}

/// Returns a line of `/proc/self/status`.
fn status(name: &str) -> String {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap_or("?");
    line.trim().trim_end_matches(" kB").to_owned()
}

/// Returns the updates produced by an unmodified yrs client that replays the trace several times, each time
/// at the start of the document.
fn trace_updates(trace: &Trace, times: usize) -> Vec<Vec<u8>> {
    let doc = yrs::Doc::with_client_id(1);
    let content = doc.get_or_insert_text("content");
    let mut updates = Vec::new();
    for typed in (0..times).flat_map(|_| &trace.txns) {
        let mut txn = doc.transact_mut();
        for (at, deleted, inserted) in &typed.patches {
            if *deleted > 0 {
                content.remove_range(&mut txn, *at, *deleted);
            }
            if !inserted.is_empty() {
                content.insert(&mut txn, *at, inserted);
            }
        }
        updates.push(txn.encode_update_v1());
    }
    updates
}

fn run(step: &str, updates: &[Vec<u8>]) -> Result<usize, Box<dyn std::error::Error>> {
    let mut document = Document::new(DocumentKind::Text, 2);
    match step {
        "none" => return Ok(0),
        "bare" => {
            let doc = yrs::Doc::new();
            for update in updates {
                doc.transact_mut().apply_update(yrs::Update::decode_v1(update)?)?;
            }
            return Ok(updates.len());
        }
        "news" => {
            for update in updates {
                document.apply_with_delta(update)?;
            }
            return Ok(updates.len());
        }
        "window" => {
            let mut text = TextDocument::from_document(document)?;
            for update in updates {
                text.apply(&[update]);
            }
            return Ok(updates.len());
        }
        _ => {}
    }
    for update in updates {
        document.apply(update)?;
    }
    let snapshot = document.snapshot()?;
    println!("snapshot of {} bytes", snapshot.len());
    let started = Instant::now();
    for _ in 0..ROUNDS {
        match step {
            "live" => return Ok(updates.len()),
            "load" => drop(TextDocument::load(3, &snapshot)?),
            "loadbare" => {
                let doc = yrs::Doc::new();
                doc.transact_mut().apply_update(yrs::Update::decode_v1(&snapshot)?)?;
            }
            "snapshot" => drop(document.snapshot()?),
            other => return Err(format!("unknown step: {other}").into()),
        }
    }
    println!(
        "{:.2} ms per round over {ROUNDS} rounds",
        started.elapsed().as_secs_f64() * 1e3 / ROUNDS as f64
    );
    Ok(ROUNDS)
}
