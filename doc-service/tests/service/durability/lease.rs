//! Tests the lease held by the service that saves a document.

use doc_service::room::save::lease::{self, LEASE};
use rustidocs_runtime::client::Client;
use rustidocs_runtime::testing::Cluster;
use shared::names::DocumentId;

use crate::support::resp::connect_to_owner;

#[tokio::test]
async fn lease_is_exclusive_until_released_or_expired() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let client = Client::connect_url(&cluster.url()).await.unwrap();
    let id: DocumentId = "notes".parse().unwrap();
    let (mut wire, key) = (connect_to_owner(&cluster, "notes"), id.lease_key());
    let takes = async |holder| {
        lease::is_held(&client.transaction(&key, lease::acquire(&id, holder)).await.unwrap(), holder)
    };
    assert_eq!([takes("first").await, takes("second").await, takes("first").await], [true, false, true]);
    wire.call(&["PEXPIRE", &key, "5000"]);
    client.call(lease::renew(&id, "first")).await.unwrap();
    let left_ms = wire.call(&["PTTL", &key]).as_int().unwrap();
    assert!(left_ms > 5_000 && left_ms <= LEASE.as_millis() as i64, "{left_ms}");
    client.call(lease::release(&id)).await.unwrap();
    assert_eq!([takes("second").await, takes("first").await], [true, false]);
}
