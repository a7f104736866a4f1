//! Archives, and damaged files: `docs/BACKUP.md`.

use std::io::Read;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::testing::{Service, TempFolder, binary, ports, wait};
use serde_json::{Value, json};

use crate::support::stage::Stage;
use crate::support::team::{User, objects, stage};

const NULL: Value = Value::Null;

/// Runs a program. Returns true if it succeeds, and what it has printed.
fn run(program: &str, arguments: &[&str]) -> (bool, String) {
    let output = Command::new(binary::ours(program)).args(arguments).output().unwrap();
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// Runs `backup` or `restore` on the cluster of a stage.
#[track_caller]
fn task(stage: &Stage, words: &[&str]) {
    let (url, objects) = (stage.cluster.url(), objects(stage.cluster.folder().path()));
    let (is_done, printed) =
        run(binary::SERVER, &[words, &["--cluster", &url, "--objects", &objects]].concat());
    assert!(is_done, "{printed}");
}

fn archived(file: &str, ending: &str) -> Vec<u8> {
    let (mut zip, mut bytes) =
        (zip::ZipArchive::new(std::fs::File::open(file).unwrap()).unwrap(), Vec::new());
    let name = zip.file_names().flatten().find(|name| name.ends_with(ending)).unwrap().into_owned();
    zip.by_name(&name).unwrap().read_to_end(&mut bytes).unwrap();
    bytes
}

#[test]
fn a_backup_under_load_is_equal_in_an_empty_service() {
    let (old, root) = stage(&[]);
    let (ana, file) =
        (root.welcomes("Ana", "write"), old.cluster.folder().path().join("all.zip").display().to_string());
    let [plan, busy, gone] = ["Plan", "Busy", "Gone"].map(|title| ana.writes(title, "one"));
    let (named, guest) = (ana.names(&plan, "First"), ana.links(&plan, json!({ "role": "read" })));
    ana.appends(&plan, " two");
    let comments = format!("/documents/{plan}/comments");
    ana.does(&format!("POST {comments}"), json!({ "do": "add", "find": "two", "text": "Why?" }));
    let threads = ana.gets(&comments)["threads"].take();
    ana.does(&format!("DELETE /documents/{gone}"), NULL);
    root.does("POST /documents", json!({ "kind": "sheet", "id": "shop", "workspace": "other" }));
    root.does("PUT /documents/shop/values/A1", json!({ "values": [[3, "=A1*2"]] }));
    let is_done = AtomicBool::new(false);
    let before = std::thread::scope(|scope| {
        scope.spawn(|| {
            (0..1_000)
                .take_while(|_| !is_done.load(Ordering::Relaxed))
                .for_each(|at| ana.appends(&busy, &format!(" {at}")))
        });
        let before =
            wait::until_some("somebody types", || Some(ana.reads(&busy)).filter(|text| text != "one"));
        task(&old, &["backup", &file]);
        is_done.store(true, Ordering::Relaxed);
        before
    });
    let kept = String::from_utf8(archived(&file, "Busy.md")).unwrap();
    assert!(
        kept.starts_with(before.as_str().unwrap()) && ana.reads(&busy).as_str().unwrap().starts_with(&kept),
        "{kept}"
    );
    assert!(archived(&file, "shop.xlsx").starts_with(b"PK"));

    let (new, _) = stage(&[]);
    task(&new, &["restore", &file]);
    for (user, path) in [
        (&guest, format!("/documents/{plan}/content")),
        (&ana, format!("{named}?as=text")),
        (&ana, format!("/documents/{plan}/versions/current/changes")),
        (&ana, format!("/links/{plan}")),
        (&ana, "/trash".into()),
        (&root, "/members".into()),
        (&root, "/documents/shop/values/A1:B1?as=formulas".into()),
    ] {
        assert_eq!(user.at(&new.service).gets(&path), user.gets(&path), "{path}");
    }
    let ana = ana.at(&new.service);
    assert_eq!(ana.gets(&comments)["threads"], threads);
    ana.does(&format!("POST /trash/{gone}/restore"), NULL);
    assert_eq!([ana.reads(&busy), ana.reads(&gone)], [&kept, "one"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_is_an_edit_that_open_tabs_follow_and_it_gives_no_right_back() {
    let (stage, root) = stage(&[]);
    let (ben, file) =
        (root.welcomes("Ben", "write"), stage.cluster.folder().path().join("all.zip").display().to_string());
    let [plan, notes] = ["Plan", "Notes"].map(|title| root.writes(title, "one"));
    let guest = root.links(&plan, json!({ "role": "write" }));
    task(&stage, &["backup", &file]);
    [&plan, &notes].iter().for_each(|id| root.appends(id, " two"));
    root.does(&format!("DELETE /links/{plan}?link={}", guest.id), NULL);
    root.does(&format!("DELETE /members/{}", ben.id), NULL);

    let mut tab = root.opens(&plan).await;
    task(&stage, &["restore", &file, "--document", &plan]);
    tab.wait_text("one").await;
    assert_eq!(root.reads(&notes), "one two");
    task(&stage, &["restore", &file]);
    assert_eq!([root.reads(&plan), root.reads(&notes)], ["one", "one"]);
    assert_eq!(
        [&guest, &ben].map(|user| user.tries(&format!("GET /documents/{plan}"), NULL).status),
        [401, 401]
    );
}

#[test]
fn a_member_whose_removal_the_cluster_has_lost_is_removed_again_at_the_start() {
    let (mut stage, root) = stage(&[]);
    let ben = root.welcomes("Ben", "admin");
    let mut wire = stage.cluster.node(stage.cluster.owner_of("docs:members")).wire();
    let fields = wire.call(&["HGETALL", "docs:members"]).into_elements().unwrap();
    root.does(&format!("DELETE /members/{}", ben.id), NULL);
    wire.call(
        &["HSET", "docs:members"]
            .into_iter()
            .chain(fields.iter().map(|it| it.as_str().unwrap()))
            .collect::<Vec<_>>(),
    );
    ben.gets("/documents");
    stage.service.kill();
    stage.service.start();
    assert_eq!(ben.tries("GET /documents", NULL).status, 401);
}

/// Flips a bit of these letters in each file of a range that has them.
fn flip(path: &Path, letters: &[u8]) {
    std::fs::read_dir(path).into_iter().flatten().flatten().for_each(|entry| flip(&entry.path(), letters));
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
fn with_a_flipped_bit_the_service_starts_and_names_the_document_and_a_backup_brings_it_back() {
    let folder = TempFolder::new("damage");
    let (data, file) = (folder.path().to_str().unwrap(), folder.path().join("all.zip").display().to_string());
    let mut service = Service::start_alone(folder.path(), ports::free_port(), &[]);
    let user = User::admin(&service);
    for id in ["notes", "plan"] {
        user.does("POST /documents", json!({ "kind": "text", "id": id }));
        user.appends(id, &format!("the words of {id}"));
    }
    assert!(run(binary::SERVER, &["backup", &file, "--data", data]).0);
    service.terminate();
    flip(&folder.path().join("cluster"), b"the words of plan");
    let (is_sound, printed) = run(binary::NODE, &["check", data]);
    assert!(!is_sound && printed.contains("is damaged"), "{printed}");

    service.start();
    let refused = user.tries("GET /documents/plan/content", NULL);
    assert!(refused.status == 500 && refused.error().contains("need a repair"), "{refused:?}");
    assert_eq!(user.reads("notes"), "the words of notes");
    wait::until("health names it", || {
        user.gets("/healthz")["damage"].as_str().is_some_and(|words| words.contains("\"plan\""))
    });
    assert!(user.lists("/documents", "documents", "damaged").contains(&json!(true)));
    service.terminate();

    assert!(run(binary::NODE, &["repair", data]).0);
    let (is_done, printed) = run(binary::SERVER, &["restore", &file, "--document", "plan", "--data", data]);
    assert!(is_done, "{printed}");
    service.start();
    assert_eq!(user.reads("plan"), "the words of plan");
}
