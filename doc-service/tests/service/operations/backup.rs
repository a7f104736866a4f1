//! Tests backup archives and the handling of corrupt files, as described in `docs/hosting/backup.md`.

mod as_root;
mod damaged_archives;
mod schedule;

use std::io::Read;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::testing::{Cluster, Service, TestDir, binary, ports, wait};
use serde_json::{Value, json};
use shared::slot::Slot;

use crate::support::fixture::ServiceFixture;
use crate::support::team::{TestUser, new_object_store, start_fixture};
use crate::support::tokens::write_keys;

const NULL: Value = Value::Null;

/// Runs a program and returns a success flag along with the program's output.
fn run(program: &str, arguments: &[&str]) -> (bool, String) {
    let output = Command::new(binary::workspace_binary(program)).args(arguments).output().unwrap();
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// Runs `backup` or `restore` on the test cluster.
#[track_caller]
fn run_subcommand(stage: &ServiceFixture, arguments: &[&str]) {
    let (url, objects) = (stage.cluster.url(), new_object_store(stage.cluster.dir().path()));
    let (is_done, printed) =
        run(binary::SERVER, &[arguments, &["--cluster", &url, "--objects", &objects]].concat());
    assert!(is_done, "{printed}");
}

fn read_from_archive(file: &str, ending: &str) -> Vec<u8> {
    let (mut zip, mut bytes) =
        (zip::ZipArchive::new(std::fs::File::open(file).unwrap()).unwrap(), Vec::new());
    let name = zip.file_names().flatten().find(|name| name.ends_with(ending)).unwrap().into_owned();
    zip.by_name(&name).unwrap().read_to_end(&mut bytes).unwrap();
    bytes
}

#[test]
fn backup_taken_under_load_can_be_restored() {
    let (old, root) = start_fixture(&[]);
    let (ana, file) =
        (root.add_member("Ana", "write"), old.cluster.dir().path().join("all.zip").display().to_string());
    let [plan, busy, gone] = ["Plan", "Busy", "Gone"].map(|title| ana.create_text(title, "one"));
    let (named, guest) =
        (ana.name_version(&plan, "First"), ana.create_link(&plan, json!({ "role": "read" })));
    ana.append(&plan, " two");
    let comments = format!("/documents/{plan}/comments");
    ana.request(&format!("POST {comments}"), json!({ "do": "add", "find": "two", "text": "Why?" }));
    let threads = ana.get(&comments)["data"].take();
    ana.request(&format!("DELETE /documents/{gone}"), NULL);
    root.request("POST /documents", json!({ "kind": "sheet", "id": "shop", "workspace": "other" }));
    root.request("PUT /documents/shop/values/A1", json!({ "values": [[3, "=A1*2"]] }));
    let is_done = AtomicBool::new(false);
    let before = std::thread::scope(|scope| {
        scope.spawn(|| {
            (0..1_000)
                .take_while(|_| !is_done.load(Ordering::Relaxed))
                .for_each(|at| ana.append(&busy, &format!(" {at}")))
        });
        let before =
            wait::until_some("somebody types", || Some(ana.read(&busy)).filter(|text| text != "one"));
        run_subcommand(&old, &["backup", &file]);
        is_done.store(true, Ordering::Relaxed);
        before
    });
    let kept = String::from_utf8(read_from_archive(&file, "Busy.md")).unwrap();
    assert!(
        kept.starts_with(before.as_str().unwrap()) && ana.read(&busy).as_str().unwrap().starts_with(&kept),
        "{kept}"
    );
    assert!(read_from_archive(&file, "shop.xlsx").starts_with(b"PK"));

    let (new, _) = start_fixture(&[]);
    run_subcommand(&new, &["restore", &file]);
    for (user, path) in [
        (&guest, format!("/documents/{plan}/content")),
        (&ana, format!("{named}?as=text")),
        (&ana, format!("/documents/{plan}/revisions/current/changes")),
        (&ana, format!("/documents/{plan}/links")),
        (&ana, "/trash".into()),
        (&root, "/members".into()),
        (&root, "/documents/shop/values/A1:B1?as=formulas".into()),
    ] {
        assert_eq!(user.with_service(&new.service).get(&path), user.get(&path), "{path}");
    }
    let ana = ana.with_service(&new.service);
    assert_eq!(ana.get(&comments)["data"], threads);
    ana.request(&format!("POST /trash/{gone}/restore"), NULL);
    assert_eq!([ana.read(&busy), ana.read(&gone)], [&kept, "one"]);
}

#[test]
fn incremental_backups_hold_every_kind_of_change_and_nothing_else() {
    let (mut old, root) = start_fixture(&[]);
    let [full, second, third] =
        ["1.zip", "2.zip", "3.zip"].map(|name| old.cluster.dir().path().join(name).display().to_string());
    let ana = root.add_member("Ana", "write");
    let [same, edited, discussed, shared, linked, overwritten, gone, trashed] =
        ["Same", "Edited", "Discussed", "Shared", "Linked", "Overwritten", "Gone", "Trashed"]
            .map(|title| ana.create_text(title, "one"));
    let named = ana.name_version(&same, "First");
    ana.append(&same, " two");
    [&gone, &trashed].iter().for_each(|id| _ = ana.request(&format!("DELETE /documents/{id}"), NULL));
    // Uploading the history that a shutdown leaves in the cluster would count as a change.
    super::retention::restart_and_review(&mut old.service, &[]);
    old.service.terminate();
    // Keys that expire during the test would count as changes.
    let mut wire = old.cluster.node(old.cluster.owner_of(&same)).connect();
    for key in wire.call(&["KEYS", "doc:*"]).elements().unwrap() {
        wire.call(&["PERSIST", key.as_str().unwrap()]);
    }
    run_subcommand(&old, &["backup", &full]);

    old.service.start();
    let comments = format!("/documents/{discussed}/comments");
    ana.append(&edited, " two");
    ana.request(&format!("POST {comments}"), json!({ "do": "add", "find": "one", "text": "Why?" }));
    ana.request(&format!("PUT /documents/{shared}/sharing"), json!({ "owner": ana.id, "workspace": "read" }));
    let (guest, brief) = (ana.create_link(&linked, json!({ "role": "read" })), ana.create_text("Brief", "x"));
    let key = format!("doc:{{{overwritten}}}");
    old.cluster.node(old.cluster.owner_of(&key)).connect().call(&["SET", &key, "two"]);
    run_subcommand(&old, &["backup", &second, "--since", &full]);
    assert!(!String::from_utf8_lossy(&read_from_archive(&second, "backup.json")).contains(&same));
    ana.request(&format!("DELETE /documents/{brief}"), NULL);
    ana.request(&format!("DELETE /trash/{gone}"), NULL);
    run_subcommand(&old, &["backup", &third, "--since", &second]);

    let (new, _) = start_fixture(&[]);
    run_subcommand(&new, &["restore", &third]);
    let ana = ana.with_service(&new.service);
    assert_eq!([&same, &edited, &overwritten].map(|id| ana.read(id)), ["one two", "one two", "two"]);
    assert_eq!(ana.get(&format!("{named}?as=text")), "one");
    assert_eq!(ana.list_field(&comments, "id").len(), 1);
    assert_eq!(ana.get(&format!("/documents/{shared}"))["sharing"]["workspace"], "read");
    assert_eq!(guest.with_service(&new.service).read(&linked), "one");
    assert_eq!(ana.list_field("/trash", "title"), ["Brief", "Trashed"]);
    ana.request(&format!("POST /trash/{trashed}/restore"), NULL);
    assert_eq!(ana.read(&trashed), "one");

    let assert_fails = |arguments: &[&str], why| {
        let (is_done, printed) =
            run(binary::SERVER, &[arguments, &["--cluster", &new.cluster.url()]].concat());
        assert!(!is_done && printed.contains(why), "{printed}");
    };
    let original = std::fs::read(&full).unwrap();
    assert_fails(&["backup", &full], "1.zip already exists");
    assert_fails(&["backup", &full, "--since", &third], "1.zip already exists");
    assert_fails(&["backup", &second, "--since", &full], "2.zip already exists");
    std::fs::hard_link(&full, format!("{full}.busy.part")).unwrap();
    assert_fails(&["backup", &format!("{full}.busy")], "busy.part already exists");
    assert!(std::fs::read(&full).unwrap() == original, "the archive should be unchanged");
    std::fs::copy(&second, &full).unwrap();
    assert_fails(&["restore", &third], "1.zip is missing or was replaced");
}

#[test]
fn data_directory_remembers_its_object_store() {
    let (folder, elsewhere) = (TestDir::new("remember"), TestDir::new("objects"));
    let (data, file) = (folder.path().to_str().unwrap(), folder.path().join("all.zip").display().to_string());
    let objects = new_object_store(elsewhere.path());
    let port = ports::free_port();
    let mut service = Service::start_standalone(folder.path(), port, &["--objects", &objects]);
    let user = TestUser::admin(&service);
    user.request(&format!("DELETE /documents/{}", user.create_text("Gone", "last words")), NULL);

    let (is_done, printed) = run(binary::SERVER, &["backup", &file, "--data", data]);
    assert!(is_done, "{printed}");
    assert!(String::from_utf8_lossy(&read_from_archive(&file, ".edits")).contains("last words"));
    let doctor = ["doctor", "--data", data, "--listen", &service.address()];
    let (_, printed) = run(binary::SERVER, &doctor);
    assert!(printed.contains(&format!("{objects} can write, read, list and delete objects")), "{printed}");
    let (is_done, printed) = run(binary::SERVER, &[&doctor[..], &["--objects", data]].concat());
    assert!(!is_done && printed.contains("is not this cluster's object store"), "{printed}");

    service.terminate();
    let mistyped = ["--objects", &format!("{objects}-typo")];
    let _service = Service::start_standalone(folder.path(), port, &mistyped);
    std::fs::remove_file(&file).unwrap();
    let (is_done, printed) = run(binary::SERVER, &["backup", &file, "--data", data]);
    assert!(is_done, "a mistyped store should not replace the remembered one: {printed}");
}

#[test]
fn incomplete_backup_fails() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let path = |name: &str| cluster.dir().path().join(name).display().to_string();
    let (url, file, objects, empty) = (cluster.url(), path("all.zip"), path("objects"), path("empty"));
    let stage = ServiceFixture::with_cluster(cluster, &["--objects", &objects]);
    let user = TestUser::admin(&stage.service);
    let gone = user.create_text("Gone", "one");
    user.request(&format!("DELETE /documents/{gone}"), NULL);
    let backup = |more: &[&str]| {
        let _ = std::fs::remove_file(&file);
        run(binary::SERVER, &[&["backup", &file, "--cluster", &url], more].concat())
    };
    assert!(backup(&["--objects", &objects]).0);
    let complete = format!("{file}.complete");
    std::fs::rename(&file, &complete).unwrap();

    let assert_fails = |more: &[&str], why: &str| {
        let (is_done, printed) = backup(more);
        assert!(!is_done && printed.contains(why), "{printed}");
    };
    assert_fails(&[], "specify it with --objects");
    assert_fails(&["--objects", &empty], "is not this cluster's object store");
    std::fs::rename(format!("{objects}/trash"), format!("{objects}/moved")).unwrap();
    assert_fails(&["--objects", &objects], "trash/");
    std::fs::rename(format!("{objects}/moved"), format!("{objects}/trash")).unwrap();
    std::fs::remove_dir_all(format!("{objects}/documents")).unwrap();
    assert_fails(&["--objects", &objects], &format!("part of the history of document {gone}"));
    assert_fails(&["--objects", &objects, "--since", &complete], "missing from the object store");

    let marker = std::fs::read_dir(format!("{objects}/ids")).unwrap().next().unwrap().unwrap();
    std::fs::write(marker.path(), "").unwrap();
    assert!(backup(&["--objects", &objects]).0, "rewriting the marker should accept the loss");
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_updates_open_tabs_and_preserves_revocations() {
    let (stage, root) = start_fixture(&[]);
    let (ben, file) =
        (root.add_member("Ben", "write"), stage.cluster.dir().path().join("all.zip").display().to_string());
    let [plan, notes] = ["Plan", "Notes"].map(|title| root.create_text(title, "one"));
    let guest = root.create_link(&plan, json!({ "role": "write" }));
    run_subcommand(&stage, &["backup", &file]);
    [&plan, &notes].iter().for_each(|id| root.append(id, " two"));
    root.request(&format!("DELETE /documents/{plan}/links/{}", guest.id), NULL);
    root.request(&format!("DELETE /members/{}", ben.id), NULL);

    let mut tab = root.open(&plan).await;
    run_subcommand(&stage, &["restore", &file, "--document", &plan]);
    tab.wait_for_text("one").await;
    assert_eq!(root.read(&notes), "one two");
    run_subcommand(&stage, &["restore", &file]);
    assert_eq!([root.read(&plan), root.read(&notes)], ["one", "one"]);
    assert_eq!(
        [&guest, &ben].map(|user| user.try_request(&format!("GET /documents/{plan}"), NULL).status),
        [401, 401]
    );
}

#[test]
fn removed_member_stays_removed_after_rollback() {
    let (mut stage, root) = start_fixture(&[]);
    let ben = root.add_member("Ben", "admin");
    let mut wire = stage.cluster.node(stage.cluster.owner_of("docs:members")).connect();
    let fields = wire.call(&["HGETALL", "docs:members"]).into_elements().unwrap();
    root.request(&format!("DELETE /members/{}", ben.id), NULL);
    wire.call(
        &["HSET", "docs:members"]
            .into_iter()
            .chain(fields.iter().map(|it| it.as_str().unwrap()))
            .collect::<Vec<_>>(),
    );
    assert_eq!(ben.try_request("GET /documents", NULL).status, 401);
    stage.service.kill();
    stage.service.start();
    assert_eq!(ben.try_request("GET /documents", NULL).status, 401);
}

#[test]
fn revocation_is_stored_once_the_object_store_is_back() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let (keys, objects) = (write_keys(cluster.dir().path()), cluster.dir().path().join("objects"));
    let options = [&keys[0], &keys[1], "--objects", objects.to_str().unwrap()];
    let mut stage = ServiceFixture::with_cluster(cluster, &options);
    let (root, revoked) = (TestUser::admin(&stage.service), objects.join("revoked"));
    let (ben, _) = root.invite("Ben", "admin");
    std::fs::write(&revoked, "not a directory").unwrap();
    root.request(&format!("DELETE /members/{ben}"), NULL);
    stage.service.kill();
    std::fs::remove_file(&revoked).unwrap();
    stage.service.start();
    wait::until("the removal is in the object store", || revoked.join(&ben).exists());
}

#[test]
fn restore_does_not_expose_a_private_document() {
    let (stage, root) = start_fixture(&[]);
    let [ana, ben] = ["Ana", "Ben"].map(|name| root.add_member(name, "write"));
    let [reused, unshared] = ["Pay", "Plan"].map(|title| ana.create_text(title, "secret"));
    let share = |people| {
        ana.request(
            &format!("PUT /documents/{unshared}/sharing"),
            json!({ "owner": ana.id, "people": people }),
        )
    };
    let (url, file) = (stage.cluster.url(), stage.cluster.dir().path().join("all.zip").display().to_string());
    share(json!({ &ben.id: "read" }));
    run_subcommand(&stage, &["backup", &file]);
    share(json!({}));
    for request in [&reused, &unshared]
        .map(|id| [format!("DELETE /documents/{id}"), format!("DELETE /trash/{id}")])
        .concat()
    {
        ana.request(&request, NULL);
    }
    root.request("POST /documents", json!({ "kind": "text", "id": reused }));
    let guest = root.create_link(&reused, json!({ "role": "read" }));

    let objects = new_object_store(stage.cluster.dir().path());
    let (is_done, printed) =
        run(binary::SERVER, &["restore", &file, "--cluster", &url, "--objects", &objects]);
    assert!(!is_done && printed.contains("now used by another document"), "{printed}");
    assert!(printed.contains("must share it again"), "{printed}");
    assert_eq!([guest.read(&reused), root.read(&unshared)], ["", "secret"]);
    assert_eq!(ben.try_request(&format!("GET /documents/{unshared}"), NULL).status, 403);
}

/// Flips one bit of this string in every slot range file that contains the string.
fn flip_bit(path: &Path, letters: &[u8]) {
    std::fs::read_dir(path)
        .into_iter()
        .flatten()
        .flatten()
        .for_each(|entry| flip_bit(&entry.path(), letters));
    let mut bytes = std::fs::read(path).unwrap_or_default();
    if let Some(at) = bytes
        .windows(letters.len())
        .position(|it| it == letters)
        .filter(|_| path.to_string_lossy().contains("range-"))
    {
        bytes[at] ^= 1;
        std::fs::write(path, bytes).unwrap();
    }
}

#[test]
fn corrupt_document_is_reported_at_startup_and_can_be_restored() {
    let folder = TestDir::new("damage");
    let (data, file) = (folder.path().to_str().unwrap(), folder.path().join("all.zip").display().to_string());
    let mut service = Service::start_standalone(folder.path(), ports::free_port(), &[]);
    let user = TestUser::admin(&service);
    for id in ["notes", "plan"] {
        user.request("POST /documents", json!({ "kind": "text", "id": id }));
        user.append(id, &format!("the words of {id}"));
    }
    assert!(run(binary::SERVER, &["backup", &file, "--data", data]).0);
    service.terminate();
    flip_bit(&folder.path().join("cluster"), b"the words of plan");
    let (is_sound, printed) = run(binary::NODE, &["check", data]);
    assert!(!is_sound && printed.contains("is damaged"), "{printed}");

    service.start();
    let refused = user.try_request("GET /documents/plan/content", NULL);
    assert!(refused.status == 500 && refused.error().contains("need repair"), "{refused:?}");
    assert_eq!(user.read("notes"), "the words of notes");
    wait::until("the health check reports the damaged document", || {
        user.get("/healthz")["damage"].as_str().is_some_and(|arguments| arguments.contains("\"plan\""))
    });
    let (is_healthy, printed) =
        run(binary::SERVER, &["doctor", "--data", data, "--listen", &service.address()]);
    assert!(!is_healthy && printed.contains("on 127.0.0.1 are corrupt"), "{printed}");
    let metrics = user.try_request("GET /metrics", NULL).body;
    assert!(
        metrics.contains(r#"rustidocs_problem{machine="127.0.0.1",kind="damaged_slots"} 1"#),
        "{metrics}"
    );
    assert!(user.list_field("/documents", "damaged").contains(&json!(true)));
    service.terminate();

    assert!(run(binary::NODE, &["repair", data]).0);
    let (is_done, printed) = run(binary::SERVER, &["restore", &file, "--document", "plan", "--data", data]);
    assert!(is_done, "{printed}");
    service.start();
    assert_eq!(user.read("plan"), "the words of plan");
}

#[test]
fn repaired_documents_are_for_administrators_until_one_confirms_them() {
    let folder = TestDir::new("quarantine");
    let (data, keys) = (folder.path().to_str().unwrap(), write_keys(folder.path()));
    let mut service = Service::start_standalone(folder.path(), ports::free_port(), &[&keys[0], &keys[1]]);
    let (root, range) = (TestUser::admin(&service), |id: &str| Slot::for_key(id.as_bytes()).range());
    let ben = root.add_member("Ben", "write");
    let mut ids = (0..).map(|number| format!("plan-{number}")).filter(|id| range(id) == range("plan"));
    let (first, second) = (ids.next().unwrap(), ids.next().unwrap());
    for id in ["plan", &first, &second, "notes"] {
        root.request("POST /documents", json!({ "kind": "text", "id": id }));
        root.share_with_all(id);
    }
    let guest = root.create_link(&first, json!({ "role": "read" }));
    root.append("plan", "the words of plan");
    service.terminate();
    // A single flipped bit would be corrected without any loss.
    flip_bit(&folder.path().join("cluster"), b"the words of plan");
    flip_bit(&folder.path().join("cluster"), b"words of plan");
    assert!(run(binary::NODE, &["repair", data]).1.contains("Lost: "));

    let readable = || {
        [ben.role(&first), guest.role(&first), ben.role(&second), ben.role("notes")].map(|it| !it.is_null())
    };
    for _ in 0..2 {
        service.start();
        assert_eq!(readable(), [false, false, false, true]);
        service.kill();
    }
    service.start();
    assert_eq!(ben.list_field("/documents", "id"), ["notes"]);
    assert_eq!(root.list_field(&format!("/documents/{first}/links"), "id"), [guest.id.as_str()]);
    let mut meta = root.get(&format!("/documents/{first}"));
    assert_eq!(meta["quarantined"], true);
    root.request(&format!("PUT /documents/{first}/sharing"), meta["sharing"].take());
    assert_eq!(readable(), [true, true, false, true]);
    root.request("DELETE /quarantine", NULL);
    assert_eq!(readable(), [true; 4]);
}
