//! `/debug/pprof/`: CPU and heap profiles for `go tool pprof`. Requires the `profiling` feature.

use std::fmt::Display;

use hyper::StatusCode;
use pprof::ProfilerGuardBuilder;
use pprof::protos::Message;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{self, Duration};
use shared::limits::NODE_HTTP_REQUEST_MS_MAX;

use super::exchange::{HttpError, RequestContext, Result, TEXT, response};

/// Default and maximum CPU profile duration, in seconds.
const SECONDS_DEFAULT: u64 = 30;
const SECONDS_MAX: u64 = 45;
const _: () = assert!(SECONDS_MAX * 1_000 < NODE_HTTP_REQUEST_MS_MAX);

/// Number of samples per second of CPU time. This is deliberately not 100, to avoid sampling in lockstep with
/// periodic work.
const SAMPLES_PER_S: i32 = 99;

/// Samples in these libraries are dropped, since unwinding from them can deadlock.
const NOT_UNWOUND: [&str; 4] = ["libc", "libgcc", "pthread", "vdso"];

/// Returns the named profile.
pub(super) async fn handle(exchange: &RequestContext, name: &str) -> Result {
    let profile = match name {
        "" => return Ok(response(StatusCode::OK, TEXT, "profile?seconds=30\nheap\n")),
        "profile" => cpu_profile(exchange).await?,
        "heap" => task::spawn_blocking(heap_profile).await.map_err(profiling_error)??,
        _ => {
            return Err(HttpError::new(
                StatusCode::NOT_FOUND,
                "Available profiles are 'profile' and 'heap'.",
            ));
        }
    };
    Ok(response(StatusCode::OK, "application/octet-stream", profile))
}

async fn cpu_profile(exchange: &RequestContext) -> Result<Vec<u8>> {
    let seconds = match exchange.query(&["seconds"])?.get("seconds") {
        Some(text) => String::from_utf8_lossy(text).parse().unwrap_or_default(),
        None => SECONDS_DEFAULT,
    };
    if !(1..=SECONDS_MAX).contains(&seconds) {
        return Err(HttpError::bad_request(format!(
            "The profile duration must be 1 to {SECONDS_MAX} seconds."
        )));
    }
    let profiler =
        match ProfilerGuardBuilder::default().frequency(SAMPLES_PER_S).blocklist(&NOT_UNWOUND).build() {
            Err(pprof::Error::Running) => {
                return Err(HttpError::new(StatusCode::CONFLICT, "Profiling is already in progress."));
            }
            profiler => profiler.map_err(profiling_error)?,
        };
    time::sleep(Duration::from_secs(seconds)).await;
    // Symbolization is too slow to run on a worker.
    let encode = move || {
        let profile = profiler.report().build().and_then(|report| report.pprof()).map_err(profiling_error)?;
        profile.write_to_bytes().map_err(profiling_error)
    };
    task::spawn_blocking(encode).await.map_err(profiling_error)?
}

fn heap_profile() -> Result<Vec<u8>> {
    let off = || HttpError::new(StatusCode::CONFLICT, "Start the node with _RJEM_MALLOC_CONF=prof:true.");
    jemalloc_pprof::PROF_CTL.as_ref().ok_or_else(off)?.blocking_lock().dump_pprof().map_err(profiling_error)
}

fn profiling_error(error: impl Display) -> HttpError {
    HttpError::new(StatusCode::INTERNAL_SERVER_ERROR, format!("Profiling failed: {error}."))
}
