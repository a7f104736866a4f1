//! Tests the lease of the service that saves a document.

use doc_service::room::save::lease::{self, LEASE};
use rustidocs_runtime::client::Client;
use rustidocs_runtime::testing::Cluster;
use shared::names::DocumentId;

use crate::support::resp::owner;

#[tokio::test]
async fn one_has_the_lease_until_it_is_released_or_runs_out() {
    let cluster = Cluster::ours(3, 0);
    let client = Client::connect_url(&cluster.url()).await.unwrap();
    let id: DocumentId = "notes".parse().unwrap();
    let (mut wire, key) = (owner(&cluster, "notes"), id.lease_key());
    let takes = async |holder| {
        lease::is_held(&client.transaction(&key, lease::take(&id, holder)).await.unwrap(), holder)
    };
    assert_eq!([takes("first").await, takes("second").await, takes("first").await], [true, false, true]);
    wire.call(&["PEXPIRE", &key, "5000"]);
    client.call(lease::renew(&id, "first")).await.unwrap();
    let left_ms = wire.call(&["PTTL", &key]).as_int().unwrap();
    assert!(left_ms > 5_000 && left_ms <= LEASE.as_millis() as i64, "{left_ms}");
    client.call(lease::release(&id)).await.unwrap();
    assert_eq!([takes("second").await, takes("first").await], [true, false]);
}
