//! Tests for the remaining 22 clients and for job queues during failover. `.config/nextest.toml` excludes
//! these tests from the default run.

use rustidocs_runtime::testing::node::ServerBinary;

use super::failover::{self, JobQueue, LONG_STALL, SHORT_STALL};
use super::{run_in_both_modes, run_on_cluster, run_standalone};

#[test]
fn bullmq_runs_flows_and_job_schedulers() {
    run_in_both_modes("bullmq-flows.mjs");
}

#[test]
fn bee_queue_supports_delayed_jobs_and_retries() {
    run_standalone("bee-queue.mjs");
}

#[test]
fn celery_runs_tasks_and_chords() {
    run_standalone("with_celery.py");
}

#[test]
fn rq_runs_jobs_with_dependencies() {
    run_standalone("with_rq.py");
}

#[test]
fn rq_supports_scheduled_and_repeating_jobs() {
    run_standalone("with_rq.py scheduler");
}

#[test]
fn dramatiq_supports_delayed_messages_and_retries() {
    run_standalone("with_dramatiq.py");
}

#[test]
fn huey_supports_scheduled_tasks_and_pipelines() {
    run_standalone("with_huey.py");
}

#[test]
fn taskiq_runs_tasks_from_a_list() {
    run_in_both_modes("with_taskiq.py list");
}

#[test]
fn taskiq_runs_tasks_from_a_stream() {
    run_in_both_modes("with_taskiq.py stream");
}

#[test]
fn arq_defers_and_retries_jobs() {
    run_standalone("with_arq.py");
}

#[test]
fn django_redis_caches_values() {
    run_standalone("with_django_redis.py cache");
}

#[test]
fn django_redis_guards_a_counter_with_a_lock() {
    run_standalone("with_django_redis.py locks");
}

#[test]
fn django_channels_delivers_group_messages() {
    run_standalone("with_channels.py core");
}

#[test]
fn django_channels_delivers_group_messages_via_pubsub() {
    run_standalone("with_channels.py pubsub");
}

#[test]
fn limits_library_enforces_each_rate_limiting_strategy() {
    run_in_both_modes("with_limits.py");
}

#[test]
fn rate_limiter_flexible_rejects_excess_requests() {
    run_in_both_modes("rate-limiter-flexible.mjs");
}

#[test]
fn redlock_provides_mutual_exclusion() {
    run_in_both_modes("redlock.mjs");
}

#[test]
fn redis_py_lock_provides_mutual_exclusion() {
    run_in_both_modes("with_lock.py");
}

#[test]
fn socket_io_shares_rooms_via_pubsub() {
    run_in_both_modes("socket-io.mjs pubsub");
}

#[test]
fn socket_io_shares_rooms_via_sharded_pubsub() {
    run_in_both_modes("socket-io.mjs sharded");
}

#[test]
fn socket_io_shares_rooms_via_stream() {
    run_in_both_modes("socket-io.mjs streams");
}

#[test]
fn prometheus_exporter_scrapes_correct_metrics() {
    run_in_both_modes("exporter.mjs");
}

#[test]
fn celery_uses_cluster_through_proxy() {
    run_on_cluster("with_celery.py", ServerBinary::Ours, &["--cluster-proxy", "yes"]);
}

#[test]
fn bullmq_runs_every_accepted_job_when_primary_is_killed() {
    let counts = failover::run(JobQueue::BullMq, ServerBinary::Ours, SHORT_STALL);
    assert_eq!(counts.lost, 0, "{counts}");
}

#[test]
fn bullmq_loses_no_jobs_when_replica_lags_and_primary_is_killed() {
    let counts = failover::run(JobQueue::BullMq, ServerBinary::Ours, LONG_STALL);
    assert_eq!(counts.lost, 0, "{counts}");
}

/// Celery pops a job with `BRPOP` and marks it as taken in a second request. If the reply to `BRPOP` is lost,
/// the job no longer exists on any server.
#[test]
fn celery_loses_only_the_running_job_when_primary_is_killed() {
    let counts = failover::run(JobQueue::Celery, ServerBinary::Ours, SHORT_STALL);
    assert!(counts.lost <= 1, "{counts}");
}
