//! Performs the recoveries that lose nothing and need no confirmation, such as after a disk replacement.

use futures_util::future::join_all;
use rustidocs_runtime::client::ClientConfig;
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};

use super::plan::Plan;
use super::take_over;
use crate::runtime::cluster_status;

/// Interval between checks.
const LOOK_EVERY: Duration = Duration::from_secs(2);

/// Maximum age of the status that a takeover relies on. The process may have been paused since it was read.
const STATUS_AGE_MAX: Duration = Duration::from_secs(3);

/// Watches the nodes in `config.seeds` until the future is dropped. All machines arrive at the same plan, and
/// the one with its first new primary carries it out. `is_own` returns true for this machine's name.
pub async fn recover_automatically(config: &ClientConfig, is_own: impl Fn(&str) -> bool) -> ! {
    let mut previous = Vec::new();
    loop {
        sleep(LOOK_EVERY).await;
        if !lacks_primary(config).await {
            previous.clear();
            continue;
        }

        let asked_at = Instant::now();
        let mut nodes = cluster_status::nodes(config).await.unwrap_or_default();
        cluster_status::add_missing_owners(config, &mut nodes).await;
        let plan = Plan::new(&nodes);
        let successors = plan.takeovers().filter(|_| plan.is_safe()).map(|shard| shard.successor.id.clone());
        let successors: Vec<String> = successors.collect();
        // Nodes that have just reconnected need time to learn what the others know.
        let is_stable = successors == previous && asked_at.elapsed() <= STATUS_AGE_MAX;
        previous = successors;
        let Some(first) = plan.takeovers().next().filter(|_| is_stable && !previous.is_empty()) else {
            continue;
        };
        if is_own(&first.successor.machine) {
            tracing::warn!("too few primaries remain for an election. {}", plan.describe().join(" "));
            if let Err(error) = take_over(&plan, config).await {
                tracing::error!(%error, "failed to recover the shards");
            }
        }
    }
}

/// Returns true if a shard with a copy on this machine may have no primary.
async fn lacks_primary(config: &ClientConfig) -> bool {
    let infos = config.seeds.iter().map(|node| config.poll_node(node, &["INFO", "replication"]));
    let infos = join_all(infos.map(|info| timeout(LOOK_EVERY, info))).await;
    let mut lines = infos.iter().flatten().flatten().filter_map(|info| info.as_str()).flat_map(str::lines);
    lines.any(|line| line == "master_link_status:down" || line == "restored:1")
}
