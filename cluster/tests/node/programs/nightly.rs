//! The other 22 programs, and job queues at a failover. `.config/nextest.toml` keeps them out of the daily
//! run.

use rustidocs_runtime::testing::node::Program;

use super::failover::{self, LONG_STALL, Queue, SHORT_STALL};
use super::{on_both, on_one_node, on_six_nodes};

#[test]
fn bullmq_runs_flows_and_job_schedulers() {
    on_both("bullmq-flows.mjs");
}

#[test]
fn bee_queue_delays_and_retries_jobs() {
    on_one_node("bee-queue.mjs");
}

#[test]
fn celery_runs_tasks_and_chords() {
    on_one_node("with_celery.py");
}

#[test]
fn rq_runs_jobs_that_depend_on_others() {
    on_one_node("with_rq.py");
}

#[test]
fn rq_schedules_and_repeats_jobs() {
    on_one_node("with_rq.py scheduler");
}

#[test]
fn dramatiq_delays_and_retries_messages() {
    on_one_node("with_dramatiq.py");
}

#[test]
fn huey_runs_schedules_and_pipelines() {
    on_one_node("with_huey.py");
}

#[test]
fn taskiq_runs_tasks_from_a_list() {
    on_both("with_taskiq.py list");
}

#[test]
fn taskiq_runs_tasks_from_a_stream() {
    on_both("with_taskiq.py stream");
}

#[test]
fn arq_defers_and_retries_jobs() {
    on_one_node("with_arq.py");
}

#[test]
fn django_redis_caches_values() {
    on_one_node("with_django_redis.py cache");
}

#[test]
fn django_redis_guards_a_counter_with_a_lock() {
    on_one_node("with_django_redis.py locks");
}

#[test]
fn channels_reaches_a_group() {
    on_one_node("with_channels.py core");
}

#[test]
fn channels_reaches_a_group_by_pubsub() {
    on_one_node("with_channels.py pubsub");
}

#[test]
fn limits_counts_with_each_strategy() {
    on_both("with_limits.py");
}

#[test]
fn rate_limiter_flexible_refuses_what_is_too_much() {
    on_both("rate-limiter-flexible.mjs");
}

#[test]
fn redlock_has_one_holder() {
    on_both("redlock.mjs");
}

#[test]
fn the_lock_of_redis_py_has_one_holder() {
    on_both("with_lock.py");
}

#[test]
fn socket_io_shares_rooms_by_pubsub() {
    on_both("socket-io.mjs pubsub");
}

#[test]
fn socket_io_shares_rooms_by_sharded_pubsub() {
    on_both("socket-io.mjs sharded");
}

#[test]
fn socket_io_shares_rooms_by_a_stream() {
    on_both("socket-io.mjs streams");
}

#[test]
fn the_prometheus_exporter_scrapes_true_figures() {
    on_both("exporter.mjs");
}

#[test]
fn celery_uses_a_cluster_through_a_node_that_forwards() {
    on_six_nodes("with_celery.py", Program::Ours, &["--cluster-proxy", "yes"]);
}

#[test]
fn bullmq_does_every_accepted_job_although_its_primary_is_killed() {
    let counts = failover::run(Queue::BullMq, Program::Ours, SHORT_STALL);
    assert_eq!(counts.lost, 0, "{counts}");
}

#[test]
fn bullmq_loses_no_job_to_a_replica_that_is_far_behind_when_its_primary_is_killed() {
    let counts = failover::run(Queue::BullMq, Program::Ours, LONG_STALL);
    assert_eq!(counts.lost, 0, "{counts}");
}

/// Celery takes a job with `BRPOP`, and notes it as taken with a second request. If the reply to the first is
/// lost, no server has the job.
#[test]
fn celery_loses_at_most_the_job_on_the_way_to_its_worker_when_its_primary_is_killed() {
    let counts = failover::run(Queue::Celery, Program::Ours, SHORT_STALL);
    assert!(counts.lost <= 1, "{counts}");
}
