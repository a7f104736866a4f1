//! Tests an object store for `doctor`.

use object_store::path::Path;
use object_store::{ObjectStoreExt, PutMode};
use rustidocs_runtime::client::{Client, ClientConfig};
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_runtime::{fs, rng};

use super::identity::store_id;
use super::store::{Store, StoreAddress, ignore_not_found, with_deadline};
use crate::runtime::fetch::Failure;

/// How long to wait for the id of the cluster's store. An unreachable cluster is reported separately.
const CLUSTER_DEADLINE: Duration = Duration::from_secs(2);

/// Checks that a store belongs to the cluster, then writes, reads, lists and deletes a test object. Returns a
/// one-line description of the store.
///
/// # Errors
///
/// Fails with the step that did not work and the store's error message.
pub async fn probe(address: &StoreAddress, cluster: Option<&ClientConfig>) -> Result<String, Failure> {
    if let StoreAddress::Folder(path) = address {
        // Opening the store would create the directory.
        fs::metadata(path).map_err(|why| format!("{address}: {why}"))?;
    }
    let store = Store::open(address)?;
    let id = async { store_id(&Client::connect(cluster?.clone()).await.ok()?).await.ok()? };
    if let Ok(Some(id)) = timeout(CLUSTER_DEADLINE, id).await {
        store.require_marker(&id);
        store.check_marker().await?;
    }
    let (objects, name) = (&store.objects, Path::from(format!("probes/{:016x}", rng::random_u64())));
    let failed = |step: &'static str| move |why: String| format!("cannot {step} {address}: {why}");
    with_deadline(objects.put(&name, "first".into())).await.map_err(failed("write to"))?;
    let read = with_deadline(async { objects.get(&name).await?.bytes().await }).await;
    let listed = with_deadline(objects.list_with_delimiter(Some(&"probes".into()))).await;
    let overwritten = with_deadline(objects.put_opts(&name, "second".into(), PutMode::Create.into())).await;
    with_deadline(objects.delete(&name)).await.map_err(failed("delete from"))?;
    let left = with_deadline(async { ignore_not_found(objects.head(&name).await) }).await;
    if read.map_err(failed("read from"))? != "first" {
        return Err(format!("{address} returned different data than was written").into());
    }
    if !listed.map_err(failed("list"))?.objects.iter().any(|object| object.location == name) {
        return Err(format!("{address} does not list a new object").into());
    }
    if left.map_err(failed("read from"))?.is_some() {
        return Err(format!("{address} still has an object after deleting it").into());
    }
    let note =
        if overwritten.is_ok() { "; it ignores conditional writes, which are not required" } else { "" };
    Ok(format!("{address} can write, read, list and delete objects{note}"))
}
