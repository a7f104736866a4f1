//! One budget per member, including their share links.

use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use rustidocs_runtime::testing::service::full_path;
use rustidocs_runtime::testing::{Cluster, wait};
use serde_json::{Value, json};
use sha1::{Digest, Sha1};

use crate::support::http::send;
use crate::support::team::{TestUser, start_fixture};

const NULL: Value = Value::Null;

fn set_budget(root: &TestUser, member: &TestUser, part: &str, value: u32) {
    let path = format!("PATCH /members/{}", member.id);
    let mut budget = root.request(&path, json!({}))["budget"].take();
    budget[part] = value.into();
    root.request(&path, json!({ "budget": budget }));
}

/// Starts uploading a file, and sends all of it but the `missing` last bytes.
fn upload(address: &str, user: &TestUser, path: &str, file: &[u8], missing: usize) -> TcpStream {
    let (mut socket, length) = (TcpStream::connect(address).unwrap(), file.len() + missing);
    let path = full_path(path);
    let head = format!("POST {path} HTTP/1.1\r\nhost: {address}\r\nauthorization: Bearer {}\r\n", user.token);
    write!(socket, "{head}expect: 100-continue\r\ncontent-length: {length}\r\n\r\n").unwrap();
    socket.write_all(file).unwrap();
    socket
}

fn import(address: &str, user: &TestUser, name: &str, file: &[u8]) -> String {
    let socket = std::io::BufReader::new(upload(address, user, &format!("/imports?name={name}"), file, 0));
    let lines = std::io::BufRead::lines(socket).map(Result::unwrap);
    lines
        .filter_map(|line| Some(line.strip_prefix("HTTP/1.1 ")?[..3].to_owned()))
        .find(|it| it != "100")
        .unwrap()
}

#[test]
fn links_share_the_upload_slots_and_request_rate_of_their_creator() {
    let (stage, root) = start_fixture(&[]);
    let [eve, ben] = ["Eve", "Ben"].map(|name| root.add_member(name, "write"));
    let id = eve.create_text("Plan", "text");
    let guests: Vec<_> = (0..4).map(|_| eve.create_link(&id, json!({ "role": "write" }))).collect();
    let stall =
        |at: usize| upload(&stage.address(), &guests[at % 4], &format!("/documents/{id}/pastes"), b"", 100);
    let stalled: Vec<_> = (0..16).map(stall).collect();
    // The service asks for the body once an upload has a slot.
    stalled.iter().for_each(|socket| socket.set_nonblocking(true).unwrap());
    let running = || stalled.iter().filter(|socket| socket.peek(&mut [0]).is_ok()).count();
    wait::until("the uploads have started", || running() >= 4);
    assert_eq!((import(&stage.address(), &ben, "a.md", b"text"), running()), ("201".into(), 4));

    set_budget(&root, &eve, "requests_per_second", 1);
    let statuses = thread::scope(|scope| {
        let read = |at: usize| guests[at % 4].status(&format!("GET /documents/{id}"), NULL);
        let threads: Vec<_> = (0..60).map(|at| scope.spawn(move || read(at))).collect();
        Vec::from_iter(threads.into_iter().map(|thread| thread.join().unwrap()))
    });
    assert!(statuses.contains(&200) && statuses.contains(&429), "{statuses:?}");
    eve.request(&format!("DELETE /documents/{id}/links/{}", guests[0].id), NULL);
    ben.get("/documents");
}

#[tokio::test(flavor = "multi_thread")]
async fn imports_and_edits_stay_within_the_owners_storage_and_memory() {
    let (mut stage, root) = start_fixture(&[]);
    let [eve, ben] = ["Eve", "Ben"].map(|name| root.add_member(name, "write"));
    let (address, text) = (stage.address(), "word ".repeat(80_000));
    set_budget(&root, &eve, "storage_mib", 1);
    let mut zip = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for name in ["a.md", "b.md"] {
        zip.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(text.as_bytes()).unwrap();
    }
    assert_eq!(import(&address, &eve, "notes.zip", zip.finish().unwrap().get_ref()), "413");
    assert_eq!([0, 1].map(|_| import(&address, &eve, "a.md", text.as_bytes())), ["201", "413"]);
    let stored = root.get(&format!("/members/{}/usage", eve.id))["storage_bytes"].as_u64().unwrap();
    assert!((800_000..900_000).contains(&stored), "{stored}");
    let id = eve.list_field("/documents", "id").remove(0);
    assert_eq!(eve.status(&format!("POST /documents/{}/copies", id.as_str().unwrap()), json!({})), 413);
    eve.request(&format!("DELETE /documents/{}", id.as_str().unwrap()), NULL);
    assert_eq!([&eve, &ben].map(|user| import(&address, user, "a.md", text.as_bytes())), ["201"; 2]);

    set_budget(&root, &ben, "memory_mib", 2);
    let id = ben.create_text("Plan", "text");
    let guest = ben.create_link(&id, json!({ "role": "write" }));
    stage.service.kill();
    stage.service.start();
    let mut tab = guest.open(&id).await;
    tab.type_text(&text.repeat(8)).await;
    let closed = tab.wait_closed().await;
    assert!(closed.code == 4402 && closed.reason.contains("memory budget"), "{closed:?}");
    let large = json!([{ "do": "append", "text": text.repeat(8) }]);
    assert_eq!(guest.status(&format!("POST /documents/{id}/commands"), json!({ "commands": large })), 413);
    guest.append(&id, " and more");
    assert_eq!(ben.read(&id), "text and more");
}

#[test]
fn history_and_trash_use_the_storage_budget_until_they_are_deleted_forever() {
    let (stage, root) = start_fixture(&[]);
    let eve = root.add_member("Eve", "write");
    let usage = || root.get(&format!("/members/{}/usage", eve.id))["storage_bytes"].as_u64().unwrap();
    let notes = eve.create_text("Notes", "one");

    // A fifth of this text may stay in the log. The rest takes more than 1 MiB even when it is compressed.
    let hash = |number: u32| base16ct::lower::encode_string(&Sha1::digest(number.to_be_bytes())) + "\n";
    let text: String = (0..75_000).map(hash).collect();
    let draft = eve.create_text("Draft", "two");
    eve.append(&draft, &text);
    let read_size = |field: &str| {
        let key = format!("doc:{{{draft}}}:meta");
        let size = stage.cluster.node(stage.cluster.owner_of(&key)).connect().call(&["HGET", &key, field]);
        size.as_str().map_or(0, |size| size.parse::<u64>().unwrap())
    };
    wait::until("the history is counted", || {
        let content = read_size("bytes") + read_size("snapshot_bytes");
        read_size("history_bytes") > 1 << 20 && usage() > content + (1 << 20)
    });
    set_budget(&root, &eve, "storage_mib", 1);
    let create = || eve.try_request("POST /documents", json!({ "kind": "text" }));
    assert!(create().error().contains("storage budget"));

    eve.request(&format!("DELETE /documents/{draft}"), NULL);
    assert!(usage() > 1 << 20);
    let append = json!({ "commands": [{ "do": "append", "text": " rejected" }] });
    assert_eq!(eve.status(&format!("POST /documents/{notes}/commands"), append), 413);

    eve.request(&format!("DELETE /trash/{draft}"), NULL);
    eve.append(&notes, " more");
    assert_eq!(eve.read(&notes), "one more");
    assert_eq!(create().status, 201);
}

#[tokio::test(flavor = "multi_thread")]
async fn sync_requests_on_a_websocket_use_the_request_budget() {
    let (_stage, root) = start_fixture(&[]);
    let eve = root.add_member("Eve", "write");
    let id = eve.create_text("Plan", "text");
    let guest = eve.create_link(&id, json!({ "role": "read" }));
    set_budget(&root, &eve, "requests_per_second", 1);
    let start = Instant::now();
    let mut tab = guest.open(&id).await;
    // The first 20 requests are a burst.
    for _ in 0..20 {
        tab.sync().await;
    }
    assert!(start.elapsed() >= Duration::from_millis(1_500), "{:?}", start.elapsed());
}

#[test]
fn document_that_is_given_away_uses_the_givers_budget_until_it_is_accepted() {
    let (_stage, root) = start_fixture(&[]);
    let [eve, ben, rita] = [("Eve", "write"), ("Ben", "write"), ("Rita", "read")]
        .map(|(name, role)| root.add_member(name, role));
    let id = eve.create_text("Plan", "text");
    let share = format!("PUT /documents/{id}/sharing");
    let pays = |user: &TestUser| user.get(&format!("/members/{}/usage", user.id))["storage_bytes"] != 0;
    let give = |to: &TestUser| eve.status(&share, json!({ "owner": to.id, "people": { &eve.id: "admin" } }));
    assert_eq!([&rita, &ben, &ben].map(give), [409, 200, 200]);
    eve.request(&format!("DELETE /documents/{id}"), NULL);
    eve.request(&format!("POST /trash/{id}/restore"), NULL);
    assert_eq!([&eve, &ben].map(pays), [true, false]);
    ben.request(&share, json!({ "owner": ben.id }));
    assert_eq!([&eve, &ben].map(pays), [false, true]);
}

fn commands_processed(cluster: &Cluster) -> u64 {
    let count = |node| {
        let info = cluster.node(node).connect().call(&["INFO", "stats"]);
        let digits = info.as_str().unwrap().split_once("total_commands_processed:").unwrap().1;
        digits[..digits.find(|it: char| !it.is_ascii_digit()).unwrap()].parse::<u64>().unwrap()
    };
    (0..3).map(count).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn cost_of_a_readers_request_does_not_depend_on_other_connections() {
    let (stage, root) = start_fixture(&[]);
    let (ana, rita) = (root.add_member("Ana", "write"), root.add_member("Rita", "read"));
    let id = ana.create_text("Plan", "text");
    let _tabs = join_all((0..300).map(|_| ana.open(&id))).await;
    let cost = |work: &dyn Fn()| {
        // Connections also recheck their access on a timer, which the minimum leaves out.
        let round = |_| {
            let before = commands_processed(&stage.cluster);
            (0..10).for_each(|_| work());
            (commands_processed(&stage.cluster) - before) / 10
        };
        (0..3).map(round).min().unwrap()
    };
    let patch = cost(&|| drop(rita.request(&format!("PATCH /members/{}", rita.id), json!({}))));
    let sign_in = cost(&|| drop(rita.sign_in_as(&rita.id).request("DELETE /session", NULL)));
    println!("commands per empty PATCH: {patch}; per invitation, sign-in and sign-out: {sign_in}");
    assert!(patch <= 10 && sign_in < 300, "{patch} {sign_in}");
}

#[test]
fn comment_links_cannot_use_up_the_space_for_comments() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let id = ana.create_text("Plan", "text");
    let long = "\u{1}".repeat(4_999);
    let comment = json!({ "do": "add", "find": "text", "text": format!("x{long}"), "suggestion": long });
    let fill = |user: &TestUser| {
        let statuses = std::iter::repeat_with(|| {
            user.status(&format!("POST /documents/{id}/comments"), comment.clone())
        });
        statuses.take(30).take_while(|status| *status == 200).count()
    };
    let accepted = [(); 6].map(|()| fill(&ana.create_link(&id, json!({ "role": "comment" }))));
    assert_eq!((accepted, fill(&ana)), ([4, 4, 4, 4, 1, 0], 8));
}

#[test]
fn strangers_cannot_block_sign_ins() {
    // The provider holds each request until the test lets it fail.
    let provider = TcpListener::bind("127.0.0.1:0").unwrap();
    let issuer = format!("http://{}", provider.local_addr().unwrap());
    let (stage, _) = start_fixture(&["--oidc-issuer", &issuer, "--oidc-client-id", "docs"]);
    let address = stage.address();
    let sign_in = |from: &str| {
        let mut socket = TcpStream::connect(&address).unwrap();
        let head = format!("GET /oidc HTTP/1.1\r\nhost: {address}\r\nx-forwarded-for: {from}\r\n");
        socket.write_all(format!("{head}connection: close\r\n\r\n").as_bytes()).unwrap();
        socket
    };
    let _strangers: Vec<_> = (0..48).map(|_| sign_in("10.0.0.1")).collect();
    let mut held: Vec<_> = provider.incoming().take(16).collect();
    // After this round trip, the service has seen the strangers' requests.
    send(&address, "GET", "/session", &[], None);
    let member = sign_in("10.0.0.2");
    send(&address, "GET", "/session", &[], None);
    held.extend(provider.incoming().take(1));
    drop((held, provider));
    let response = std::io::read_to_string(member).unwrap();
    assert!(response.contains("Sign-in failed") && !response.contains("too many"), "{response}");
}
