//! Tests scheduled backups. With `cargo xtask test --s3`, the first test writes to a bucket.

use std::fs;
use std::path::Path;

use doc_service::store::history::store::Store;
use rustidocs_runtime::testing::{Cluster, TestDir, wait};

use super::{NULL, run_subcommand};
use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::team::{TestUser, new_object_store, start_fixture};

const OFTEN: [&str; 4] = ["--backup-every", "1s", "--keep-backups", "2"];

/// Returns the names in a directory or under a prefix that have this suffix, oldest first.
fn list(destination: &str, suffix: &str) -> Vec<String> {
    let (parent, directory) = destination.rsplit_once('/').unwrap();
    let store = Store::open(&parent.parse().unwrap()).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    // Listing can fail if a file is renamed in the meantime.
    let names = wait::until_some("the backups are listed", || runtime.block_on(store.list(directory)).ok());
    names.into_iter().filter(|name| name.ends_with(suffix)).collect()
}

#[test]
fn only_the_oldest_archives_of_this_cluster_are_pruned() {
    let folder = TestDir::new("pruning");
    let backups = new_object_store(folder.path());
    let options = [&["--backups", &backups], &OFTEN[..]].concat();
    let mut kept = Vec::new();
    // The second cluster is what a server looks like after its disk has been wiped.
    for _ in 0..2 {
        let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &options);
        let own = || Vec::from_iter(list(&backups, "Z.zip").into_iter().filter(|name| !kept.contains(name)));
        let first = wait::until_some("there is a backup", || own().into_iter().next());
        wait::until("there is another backup", || own().last() > Some(&first));
        wait::until("the first backup is pruned", || !own().contains(&first));
        stage.service.terminate();

        // The service may have stopped between adding an archive and pruning.
        assert!(matches!(own().len(), 2 | 3), "{:?}", own());
        let all = list(&backups, "Z.zip");
        assert!(kept.iter().all(|name| all.contains(name)), "{kept:?} should be in {all:?}");
        kept = all;
    }
}

#[test]
fn several_services_take_one_backup_that_can_be_restored() {
    let (old, user) = start_fixture(&[]);
    let plan = user.create_text("Plan", "one");
    assert!(user.get("/healthz")["last_backup_age_seconds"].is_null());

    // With a directory each, two backups in the same second cannot be mistaken for one.
    let objects = new_object_store(old.cluster.dir().path());
    let directories = ["a", "b"].map(|name| old.cluster.dir().path().join(name).display().to_string());
    let start =
        |backups: &String| start_service_on(&old.cluster, &["--objects", &objects, "--backups", backups]);
    let services = directories.each_ref().map(start);
    for service in &services {
        let process = service.process().unwrap();
        wait::until("the service has nothing to do", || process.log().contains("no backup is due"));
    }
    wait::until("the age is reported", || user.get("/healthz")["last_backup_age_seconds"].is_u64());

    let files: Vec<_> = directories.iter().flat_map(fs::read_dir).flatten().flatten().collect();
    assert_eq!(files.len(), 1, "{files:?}");
    let (new, user) = start_fixture(&[]);
    run_subcommand(&new, &["restore", files[0].path().to_str().unwrap()]);
    assert_eq!(user.read(&plan), "one");
}

#[test]
fn incomplete_backups_are_reported_and_do_not_replace_complete_ones() {
    let folder = TestDir::new("failing-backups");
    let [backups, objects] =
        ["backups", "objects"].map(|name| folder.path().join(name).display().to_string());
    let options = [&["--backups", &backups, "--objects", &objects], &OFTEN[..]].concat();
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &options);
    let user = TestUser::admin(&stage.service);
    let is_reported = || user.try_request("GET /healthz", NULL).body.contains("The scheduled backup on");
    wait::until("there are two backups", || list(&backups, "Z.zip").len() >= 2);

    let corrupt = Path::new(&objects).join("documents/corrupt");
    fs::create_dir_all(corrupt.parent().unwrap()).unwrap();
    fs::write(&corrupt, "not compressed").unwrap();
    let incomplete = || list(&backups, "-incomplete.zip");
    let first = wait::until_some("a backup is incomplete", || incomplete().pop());
    let complete = list(&backups, "Z.zip");
    wait::until("the next attempt replaces it", || !incomplete().contains(&first));
    wait::until("the health check reports the failure", is_reported);
    assert_eq!(complete.len(), 2);
    assert_eq!(list(&backups, "Z.zip"), complete);

    fs::remove_file(corrupt).unwrap();
    wait::until("the backups are complete again", || incomplete().is_empty() && !is_reported());
}
