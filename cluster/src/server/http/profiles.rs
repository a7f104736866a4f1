//! `/debug/pprof/`: profiles of the processor and the heap, for `go tool pprof`. Only with the feature
//! `profiling`.

use std::fmt::Display;

use hyper::StatusCode;
use pprof::ProfilerGuardBuilder;
use pprof::protos::Message;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{self, Duration};
use shared::limits::NODE_HTTP_REQUEST_MS_MAX;

use super::exchange::{Exchange, Failure, Result, TEXT, response};

/// Length of a processor profile if the request names none, and the longest one, seconds.
const SECONDS_DEFAULT: u64 = 30;
const SECONDS_MAX: u64 = 45;
const _: () = assert!(SECONDS_MAX * 1_000 < NODE_HTTP_REQUEST_MS_MAX);

/// Samples in a second of processor time. It is not 100, so that it does not keep step with periodic work.
const SAMPLES_PER_S: i32 = 99;

/// Libraries in which a sample is dropped: unwinding from inside them can deadlock.
const NOT_UNWOUND: [&str; 4] = ["libc", "libgcc", "pthread", "vdso"];

/// Returns the profile with this name.
pub(super) async fn answer(exchange: &Exchange, name: &str) -> Result {
    let profile = match name {
        "" => return Ok(response(StatusCode::OK, TEXT, "profile?seconds=30\nheap\n")),
        "profile" => processor(exchange).await?,
        "heap" => task::spawn_blocking(heap).await.map_err(failed)??,
        _ => return Err(Failure::new(StatusCode::NOT_FOUND, "The profiles are 'profile' and 'heap'.")),
    };
    Ok(response(StatusCode::OK, "application/octet-stream", profile))
}

async fn processor(exchange: &Exchange) -> Result<Vec<u8>> {
    let seconds = match exchange.query(&["seconds"])?.get("seconds") {
        Some(text) => String::from_utf8_lossy(text).parse().unwrap_or_default(),
        None => SECONDS_DEFAULT,
    };
    if !(1..=SECONDS_MAX).contains(&seconds) {
        return Err(Failure::bad(format!("A profile takes 1 to {SECONDS_MAX} seconds.")));
    }
    let profiler =
        match ProfilerGuardBuilder::default().frequency(SAMPLES_PER_S).blocklist(&NOT_UNWOUND).build() {
            Err(pprof::Error::Running) => {
                return Err(Failure::new(StatusCode::CONFLICT, "Another profile is running."));
            }
            profiler => profiler.map_err(failed)?,
        };
    time::sleep(Duration::from_secs(seconds)).await;
    // Reading the names of functions takes too long for a worker.
    let encode = move || {
        let profile = profiler.report().build().and_then(|report| report.pprof()).map_err(failed)?;
        profile.write_to_bytes().map_err(failed)
    };
    task::spawn_blocking(encode).await.map_err(failed)?
}

fn heap() -> Result<Vec<u8>> {
    let off = || Failure::new(StatusCode::CONFLICT, "Start the node with _RJEM_MALLOC_CONF=prof:true.");
    jemalloc_pprof::PROF_CTL.as_ref().ok_or_else(off)?.blocking_lock().dump_pprof().map_err(failed)
}

fn failed(error: impl Display) -> Failure {
    Failure::new(StatusCode::INTERNAL_SERVER_ERROR, format!("The profile could not be taken: {error}."))
}
