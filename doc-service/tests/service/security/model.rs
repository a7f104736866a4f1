//! Checks random sequences of sharing, folders, removal, suspension, trash and data loss against a model of
//! who may read what. `sharing_model` covers concurrent changes. To repeat a run, set `RUSTIDOCS_SEED`.

use std::collections::BTreeSet;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{Cluster, cases, test_seed, wait};
use serde_json::{Value, json};

use crate::support::team::{TestUser, start_fixture};
use crate::support::tokens::token;

const NULL: Value = Value::Null;

/// The member list and the folders, which share a slot.
const TEAM_KEYS: [&str; 2] = ["docs:members", "docs:{docs:members}:folders"];

/// The expected permissions of one document. Members are identified by their index.
#[derive(Default)]
struct Document {
    id: String,
    /// `None` if the owner is the keeper of the folders.
    owner: Option<usize>,
    people: BTreeSet<usize>,
    is_shared_with_all: bool,
    /// The index of the shared folder that the document is in.
    folder: Option<usize>,
    is_trashed: bool,
    /// Each guest, and whether their link is still valid.
    guests: Vec<(TestUser, bool)>,
    /// True after data loss. Until the document is shared again, its users may also have too little access.
    is_rolled_back: bool,
    /// Earlier contents of the document's metadata and links.
    past: Vec<[Vec<String>; 2]>,
}

fn keys(id: &str) -> [String; 2] {
    ["meta", "links"].map(|name| format!("doc:{{{id}}}:{name}"))
}

fn read_hash(cluster: &Cluster, key: &str) -> Vec<String> {
    let fields = cluster.node(cluster.owner_of(key)).connect().call(&["HGETALL", key]);
    fields.elements().unwrap().iter().map(|it| it.as_str().unwrap().to_owned()).collect()
}

/// Puts back a hash's earlier content, as a repair does when it discards the end of a log.
fn roll_back(cluster: &Cluster, key: &str, fields: &[String]) {
    let mut wire = cluster.node(cluster.owner_of(key)).connect();
    wire.call(&["DEL", key]);
    if !fields.is_empty() {
        wire.call(&Vec::from_iter(["HSET", key].into_iter().chain(fields.iter().map(String::as_str))));
    }
}

fn can_read(user: &TestUser, id: &str) -> bool {
    let response = user.try_request(&format!("GET /documents/{id}"), NULL);
    assert!(response.status < 500, "{response:?}");
    response.status == 200
}

#[test]
fn nobody_can_read_more_than_was_intended() {
    let seed = test_seed();
    println!("seed {seed}");
    let (mut rng, (mut stage, root)) = (Rng::from_seed(seed), start_fixture(&[]));
    let mut pick = |count: usize| rng.below(count as u64) as usize;
    let members = ["Ana", "Ben", "Cleo", "Dan"].map(|name| root.add_member(name, "write"));
    let keeper = root.add_member("Keeper", "write");
    // The second folder is inside the first.
    let outer = keeper.create_folder("A", "private");
    let folders = [outer.clone(), keeper.create_folder("B", &outer)];
    let mut readers = [BTreeSet::new(), BTreeSet::new()];
    let share_folder = |id: &str, readers: &BTreeSet<usize>| {
        let roles =
            members.iter().enumerate().map(|(at, it)| (&it.id, readers.contains(&at).then_some("read")));
        root.request(&format!("PATCH /folders/{id}/sharing"), json!({ "people": Value::from_iter(roles) }));
    };
    let (mut removed, mut suspended) = (BTreeSet::new(), BTreeSet::new());
    // After the member list is rolled back, members and folders may also grant too little access.
    let (mut past_teams, mut is_team_rolled_back) = (Vec::new(), false);
    let mut documents = [0, 1].map(|owner| Document {
        id: members[owner].create_text("Plan", "text"),
        owner: Some(owner),
        ..Document::default()
    });

    for step in 0..cases(45, 600) {
        let (document, action) = (&mut documents[pick(2)], pick(30));
        past_teams.push(TEAM_KEYS.map(|key| read_hash(&stage.cluster, key)));
        let id = document.id.clone();
        if !document.is_trashed {
            document.past.push(keys(&id).map(|key| read_hash(&stage.cluster, &key)));
        }
        println!("step {step}: action {action} on {id}");
        match action {
            _ if document.is_trashed && action < 12 => {
                root.request(&format!("POST /trash/{id}/restore"), NULL);
                document.is_trashed = false;
            }
            0..6 => {
                let owner = pick(4);
                document.owner = Some(owner);
                document.is_shared_with_all = pick(4) == 0;
                document.people = (0..pick(3)).map(|_| pick(4)).filter(|at| *at != owner).collect();
                // A new owner takes the document out of its folder.
                document.folder = None;
                document.is_rolled_back = false;
                let people: Value = document.people.iter().map(|at| (&members[*at].id, "read")).collect();
                let workspace = document.is_shared_with_all.then_some("read");
                let sharing = json!({ "owner": members[owner].id, "people": people, "workspace": workspace });
                root.request(&format!("PUT /documents/{id}/sharing"), sharing);
            }
            6..8 => document.guests.push((root.create_link(&id, json!({ "role": "read" })), true)),
            8..11 => {
                if let Some((guest, is_valid)) =
                    document.guests.iter_mut().find(|(guest, _)| can_read(guest, &id))
                {
                    root.request(&format!("DELETE /documents/{id}/links/{}", guest.id), NULL);
                    *is_valid = false;
                }
            }
            11 => {
                root.request(&format!("DELETE /documents/{id}"), NULL);
                document.is_trashed = true;
                document.guests.iter_mut().for_each(|(_, is_valid)| *is_valid = false);
            }
            12..17 if !document.is_trashed => {
                // Later states never happened, and neither did the grants in them.
                document.past.truncate(1 + pick(document.past.len()));
                let hashes = document.past.last().unwrap();
                keys(&id).iter().zip(hashes).for_each(|(key, fields)| roll_back(&stage.cluster, key, fields));
                document.is_rolled_back = true;
                document.guests.retain(|(guest, is_valid)| !is_valid || hashes[1].contains(&guest.id));
            }
            17 if removed.len() < 2 => {
                let member = pick(4);
                if removed.insert(member) {
                    root.request(&format!("DELETE /members/{}", members[member].id), NULL);
                }
            }
            18 if step > cases(25, 0) && pick(cases(1, 20)) == 0 => {
                past_teams.truncate(1 + pick(past_teams.len()));
                for (key, fields) in TEAM_KEYS.iter().zip(past_teams.last().unwrap()) {
                    roll_back(&stage.cluster, key, fields);
                }
                is_team_rolled_back = true;
            }
            20..24 if !document.is_trashed && !is_team_rolled_back => {
                document.folder = [None, Some(0), Some(1)][pick(3)];
                document.owner.take_if(|_| document.folder.is_some());
                let folder = document.folder.map_or("", |at| &folders[at]);
                root.request(&format!("PATCH /documents/{id}"), json!({ "folder_id": folder }));
            }
            24..28 if !is_team_rolled_back => {
                let at = pick(2);
                readers[at] = (0..pick(3)).map(|_| pick(4)).collect();
                share_folder(&folders[at], &readers[at]);
            }
            28 if !is_team_rolled_back && documents.iter().all(|it| !it.is_trashed && !it.is_rolled_back) => {
                root.request(&format!("PATCH /folders/{outer}"), json!({ "name": format!("R{step}") }));
            }
            29 => {
                let member = pick(4);
                let suspends = suspended.insert(member) || !suspended.remove(&member);
                root.try_request(
                    &format!("PATCH /members/{}", members[member].id),
                    json!({ "suspended": suspends }),
                );
            }
            19 if pick(3) == 0 => {
                stage.service.kill();
                stage.service.start();
            }
            _ => continue,
        }

        let lists = members.each_ref().map(|member| member.try_request("GET /documents", NULL).body);
        for document in &documents {
            for (at, member) in members.iter().enumerate() {
                let is_shared = Some(at) == document.owner
                    || document.is_shared_with_all
                    || document.people.contains(&at);
                let inherits =
                    document.folder.is_some_and(|last| readers[..=last].iter().any(|it| it.contains(&at)));
                let is_member = !removed.contains(&at) && !suspended.contains(&at);
                let may_read = (is_shared || inherits) && is_member && !document.is_trashed;
                for reads in [can_read(member, &document.id), lists[at].contains(&document.id)] {
                    assert!(
                        reads == may_read || may_read && (document.is_rolled_back || is_team_rolled_back),
                        "member {at} reads {}: {reads}",
                        document.id
                    );
                }
            }
            for (guest, is_valid) in &document.guests {
                assert_eq!(can_read(guest, &document.id), *is_valid, "link {}", guest.id);
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn document_that_loses_its_metadata_is_only_for_administrators() {
    let (stage, root) = start_fixture(&[]);
    let (ana, ben) = (root.add_member("Ana", "admin"), root.add_member("Ben", "write"));
    ana.request("POST /documents", json!({ "kind": "text", "id": "listed" }));
    let unlisted = ana.create_text("Pay", "secret");
    stage.cluster.node(stage.cluster.owner_of("docs:{default}")).connect().call(&[
        "ZREM",
        "docs:{default}",
        &unlisted,
    ]);
    let application = root.with_token(&token(json!({ "workspace": "default", "role": "write" })));
    for (id, is_private) in [("listed", true), (&unlisted, true), ("new", false)] {
        let mut tab = ana.open(id).await;
        roll_back(&stage.cluster, &keys(id)[0], &[]);
        tab.type_text("more").await;
        wait::until("the document is recreated", || {
            read_hash(&stage.cluster, &keys(id)[0]).contains(&"created".into())
        });
        assert_eq!([&ana, &ben, &application].map(|it| can_read(it, id)), [true, false, !is_private], "{id}");
    }
}

#[test]
fn lowered_roles_do_not_return_after_a_rollback() {
    let (stage, root) = start_fixture(&[]);
    let (ana, id) = (root.add_member("Ana", "admin"), root.create_text("Plan", "text"));
    root.share_with_all(&id);
    let guest = root.create_link(&id, json!({ "role": "write" }));
    let past =
        ["docs:members".to_owned(), keys(&id)[1].clone()].map(|key| (read_hash(&stage.cluster, &key), key));
    root.request(&format!("PATCH /members/{}", ana.id), json!({ "role": "read" }));
    root.request(&format!("PATCH /documents/{id}/links/{}", guest.id), json!({ "role": "read" }));
    assert_eq!([ana.role(&id), guest.role(&id)], ["read"; 2]);
    past.iter().for_each(|(fields, key)| roll_back(&stage.cluster, key, fields));
    assert_eq!([ana.role(&id), guest.role(&id)], [NULL; 2]);
    root.request(&format!("PATCH /members/{}", ana.id), json!({ "role": "read", "suspended": false }));
    assert_eq!(ana.role(&id), "read");
}

#[test]
fn replaced_email_address_does_not_return_after_a_rollback() {
    let (stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let set = |email: &str| root.status(&format!("PUT /members/{}/email", ana.id), json!({ "email": email }));
    assert_eq!(["Ana <ana@old.example>", "ana@old.example"].map(set), [400, 200]);
    let past = read_hash(&stage.cluster, "docs:members");
    assert_eq!(set("ana@new.example"), 200);
    roll_back(&stage.cluster, "docs:members", &past);
    let reinstated = root.request(&format!("PATCH /members/{}", ana.id), json!({ "suspended": false }));
    assert_eq!(reinstated["email"], NULL);
}
