//! Sends random changes of access to two services at the same moment, and checks three laws against the
//! model in `sharing_rules`. To repeat a run, set `RUSTIDOCS_SEED`.
//!
//! - The responses and the resulting settings are those of some serial order.
//! - **Share** lists exactly the members who have access, and tokens and guests follow their creator.
//! - A preview names exactly the members who gain access.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Barrier;
use std::thread;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{Service, cases, test_seed};
use serde_json::{Value, json};

use super::sharing_rules::{Action, Caller, Grantee, Item, Key, Kind, Member, Model, Place, Role};
use crate::support::fixture::start_service_on;
use crate::support::http::TestResponse;
use crate::support::team::{TestUser, start_fixture};
use crate::support::tokens::{token, write_keys};

const NULL: Value = Value::Null;

/// Random changes gradually flatten the folders, so they are rebuilt after this many rounds.
const ROUNDS_PER_LAYOUT: usize = 14;

type Request = (Caller, Action);

/// The services under test, their users, and the state that they should be in.
struct Team<'a> {
    services: [&'a Service; 2],
    users: BTreeMap<Caller, TestUser>,
    group_id: String,
    ids: BTreeMap<Key, String>,
    model: Model,
}

impl<'a> Team<'a> {
    fn new(services: [&'a Service; 2], operator: TestUser) -> Team<'a> {
        let mut users = BTreeMap::new();
        for member in Member::ALL {
            let name = format!("{member:?}");
            let role = member.team_role().name();
            let user = if member == Member::ApiClient {
                let issued =
                    operator.request("POST /members", json!({ "name": name, "role": role, "program": true }));
                let mut client = operator.with_token(text(&issued["token"]));
                client.id = text(&issued["member"]["id"]).to_owned();
                client
            } else {
                operator.add_member(&name, role)
            };
            users.insert(Caller::Member(member), user);
        }
        let personal = users[&Caller::Member(Member::Ana)].create_token(json!({ "role": "write" }));
        let application = operator.with_token(&token(json!({ "workspace": "default", "role": "write" })));
        let group_id = text(&operator.request("POST /groups", json!({ "name": "Staff" }))["id"]).to_owned();
        users.insert(Caller::Token(Member::Ana), personal);
        users.insert(Caller::Application, application);
        users.insert(Caller::Operator, operator);
        Team { services, users, group_id, ids: BTreeMap::new(), model: Model::default() }
    }

    /// Returns a user of one of the services, which alternate with `turn`.
    fn user(&self, caller: Caller, turn: usize) -> TestUser {
        self.users[&caller].with_service(self.services[turn % 2])
    }

    fn path(&self, item: Key) -> String {
        format!("{}/{}", collection(self.model.items[&item].kind), self.ids[&item])
    }

    fn grantee_id(&self, grantee: Grantee) -> &str {
        match grantee {
            Grantee::Member(member) => &self.users[&Caller::Member(member)].id,
            Grantee::Group => &self.group_id,
            Grantee::Applications => "applications",
            Grantee::Everyone | Grantee::Administrators => unreachable!("{grantee:?} has no id"),
        }
    }

    fn member(&self, id: &Value) -> Option<Member> {
        Member::ALL.into_iter().find(|&member| *id == self.grantee_id(Grantee::Member(member)))
    }

    /// Reads a list such as `members` or `gains`.
    fn member_roles(&self, list: &Value) -> BTreeMap<Member, Role> {
        let read = |entry: &Value| (self.member(&entry["id"]).unwrap(), parse_role(&entry["role"]).unwrap());
        list.as_array().unwrap().iter().map(read).collect()
    }

    fn place_id(&self, kind: Kind, place: Place) -> &str {
        match (place, kind) {
            (Place::In(folder), _) => &self.ids[&folder],
            (_, Kind::Document) => "",
            (Place::Private, Kind::Folder) => "private",
            (Place::Team, Kind::Folder) => "team",
        }
    }

    /// Returns the request line and the body for an action.
    fn encode(&self, action: Action) -> (String, Value) {
        let share = |item: Key, change: Value| (format!("PATCH {}/sharing", self.path(item)), change);
        match action {
            Action::Create { item, kind, place } => {
                let parent = self.place_id(kind, place);
                let body = match kind {
                    Kind::Document => json!({ "kind": "text", "folder_id": parent }),
                    Kind::Folder => json!({ "name": format!("Folder {item}"), "parent_id": parent }),
                };
                (format!("POST {}", collection(kind)), body)
            }
            Action::Grant { item, grantee: Grantee::Everyone, role } => {
                share(item, json!({ "workspace": role.map(Role::name) }))
            }
            Action::Grant { item, grantee, role } => {
                share(item, json!({ "people": { self.grantee_id(grantee): role.map(Role::name) } }))
            }
            Action::Restrict { item, is_restricted } => share(item, json!({ "restricted": is_restricted })),
            Action::SetOwner { item, owner } => {
                share(item, json!({ "owner": self.grantee_id(Grantee::Member(owner)) }))
            }
            Action::Move { item, place } => {
                let kind = self.model.items[&item].kind;
                let body = json!({ parent_field(kind): self.place_id(kind, place) });
                (format!("PATCH {}", self.path(item)), body)
            }
            Action::CreateLink { item, role, .. } => {
                (format!("POST {}/links", self.path(item)), json!({ "role": role.name() }))
            }
            Action::SetMembership { member, is_in_group } => {
                let method = if is_in_group { "PUT" } else { "DELETE" };
                let member = self.grantee_id(Grantee::Member(member));
                (format!("{method} /groups/{}/members/{member}", self.group_id), NULL)
            }
        }
    }

    /// Remembers the id or the token that a successful request returned.
    fn record(&mut self, action: Action, response: &TestResponse) {
        match action {
            Action::Create { item, .. } => {
                self.ids.insert(item, text(&response.json()["id"]).to_owned());
            }
            Action::CreateLink { link, .. } => {
                let issued = response.json();
                let (_, secret) = text(&issued["address"]).split_once('#').unwrap();
                let guest = self.users[&Caller::Operator].with_token(secret);
                self.users.insert(Caller::Guest(link), guest);
            }
            _ => {}
        }
    }

    /// Replaces all documents and folders, so that the checks of a long run stay as fast as the first.
    fn rebuild(&mut self) {
        let mut old: Vec<Key> = self.model.items.keys().copied().collect();
        old.sort_by_key(|&item| self.model.lineage(item).len());
        for &item in old.iter().rev() {
            self.users[&Caller::Operator].request(&format!("DELETE {}", self.path(item)), NULL);
        }
        self.model.items.clear();
        self.model.links.clear();
        self.ids.clear();
        self.users.retain(|caller, _| !matches!(caller, Caller::Guest(_)));
        for (caller, action) in layout() {
            let (request, body) = self.encode(action);
            let response = self.users[&caller].try_request(&request, body);
            assert!(response.status < 300 && self.model.apply(caller, action), "{action:?}: {response:?}");
            self.record(action, &response);
        }
    }

    fn play(&mut self, round: usize, requests: &[Request]) {
        let before = self.model.clone();
        let preview = if let [only] = requests { self.preview(*only, round + 1) } else { None };
        let responses = self.send_together(requests, round);
        let mut outcomes = Vec::new();
        for (&request, response) in requests.iter().zip(&responses) {
            println!("round {round}: {request:?}: {}", response.status);
            assert!(response.status < 300 || [400, 401, 403, 409].contains(&response.status), "{response:?}");
            if response.status < 300 {
                self.record(request.1, response);
            }
            // A request that runs alone has nothing to conflict with.
            if requests.len() == 1 || response.status != 409 || !response.body.contains("try again") {
                outcomes.push((request, response.status < 300));
            }
        }

        let actual = self.observe(round);
        let Some(after) = find_serial_order(&before, &outcomes, &actual) else {
            let bodies: Vec<&str> = responses.iter().map(|response| response.body.as_str()).collect();
            panic!("no serial order explains {bodies:?}\nbefore: {before:?}\nafter: {actual:?}");
        };
        self.model = after;
        for (&item, members) in &actual.members {
            assert_eq!(*members, self.model.members(item), "members of {item} in {:?}", self.model);
        }
        self.check_access(round);
        if let Some((item, preview)) = preview {
            assert_eq!(preview.status < 300, responses[0].status < 300, "{preview:?}, {responses:?}");
            if preview.status < 300 {
                let gains = self.model.gains_since(&before, item);
                assert_eq!(self.member_roles(&preview.json()["gains"]), gains, "preview in {before:?}");
            }
        }
        self.forget_lapsed_links();
    }

    /// Returns the item and the preview, if the action has one and the caller may see who has access.
    fn preview(&self, (caller, action): Request, turn: usize) -> Option<(Key, TestResponse)> {
        if !matches!(caller, Caller::Member(_) | Caller::Operator) {
            return None;
        }
        let (item, body) = match action {
            Action::Move { item, place } => {
                (item, json!({ "move_to": self.place_id(self.model.items[&item].kind, place) }))
            }
            Action::Grant { item, .. } | Action::Restrict { item, .. } | Action::SetOwner { item, .. } => {
                (item, json!({ "sharing": self.encode(action).1 }))
            }
            _ => return None,
        };
        let request = format!("POST {}/sharing/previews", self.path(item));
        Some((item, self.user(caller, turn).try_request(&request, body)))
    }

    fn send_together(&self, requests: &[Request], round: usize) -> Vec<TestResponse> {
        let start = &Barrier::new(requests.len());
        thread::scope(|scope| {
            let mut threads = Vec::new();
            for (index, &(caller, action)) in requests.iter().enumerate() {
                let user = self.user(caller, round + index);
                let (request, body) = self.encode(action);
                threads.push(scope.spawn(move || {
                    start.wait();
                    user.try_request(&request, body)
                }));
            }
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        })
    }

    /// Reads the settings from the operator's lists, so that an item left by a refused request shows up too.
    fn observe(&self, turn: usize) -> Observation {
        let operator = self.user(Caller::Operator, turn);
        let key_of = |id: &Value| match self.ids.iter().find(|(_, known)| id == known.as_str()) {
            Some((&key, _)) => key,
            None => panic!("no successful request created {id}"),
        };
        let mut actual = Observation::default();
        for kind in [Kind::Document, Kind::Folder] {
            for entry in list(&operator, collection(kind)) {
                let view = operator.get(&format!("{}/{}/sharing", collection(kind), text(&entry["id"])));
                let item = Item {
                    kind,
                    parent: Some(&entry[parent_field(kind)]).filter(|id| !id.is_null()).map(key_of),
                    owner: self.member(&view["sharing"]["owner"]),
                    grants: self.grants(&view["sharing"]),
                    is_restricted: view["restricted"] == true,
                };
                actual.items.insert(key_of(&entry["id"]), item);
                actual.members.insert(key_of(&entry["id"]), self.member_roles(&view["members"]));
            }
        }
        for entry in list(&operator, "/members") {
            if entry["groups"].as_array().is_some_and(|groups| !groups.is_empty()) {
                actual.group.extend(self.member(&entry["id"]));
            }
        }
        actual
    }

    fn grants(&self, sharing: &Value) -> BTreeMap<Grantee, Role> {
        let named =
            Member::ALL.map(Grantee::Member).into_iter().chain([Grantee::Group, Grantee::Applications]);
        named
            .map(|grantee| (grantee, &sharing["people"][self.grantee_id(grantee)]))
            .chain([(Grantee::Everyone, &sharing["workspace"])])
            .filter_map(|(grantee, role)| Some((grantee, parse_role(role)?)))
            .collect()
    }

    /// Checks what every caller can really list and read.
    fn check_access(&self, round: usize) {
        let model = &self.model;
        let ids = &self.ids;
        thread::scope(|scope| {
            for (index, &caller) in self.users.keys().enumerate() {
                let user = self.user(caller, round + index);
                scope.spawn(move || check_caller(model, ids, caller, &user));
            }
        });
    }

    /// The guide does not say whether a link works again when its creator regains access.
    fn forget_lapsed_links(&mut self) {
        for (key, link) in self.model.links.clone() {
            if self.model.role(link.creator, link.document).is_none() {
                self.model.links.remove(&key);
                self.users.remove(&Caller::Guest(key));
            }
        }
    }
}

/// The state that the services report.
#[derive(Debug, Default)]
struct Observation {
    items: BTreeMap<Key, Item>,
    group: BTreeSet<Member>,
    members: BTreeMap<Key, BTreeMap<Member, Role>>,
}

/// Returns the model after an order of the requests that explains which succeeded, and the actual state.
fn find_serial_order(model: &Model, outcomes: &[(Request, bool)], actual: &Observation) -> Option<Model> {
    if outcomes.is_empty() {
        return (model.items == actual.items && model.group == actual.group).then(|| model.clone());
    }
    (0..outcomes.len()).find_map(|first| {
        let mut rest = outcomes.to_vec();
        let ((caller, action), succeeded) = rest.remove(first);
        let mut next = model.clone();
        if next.apply(caller, action) == succeeded { find_serial_order(&next, &rest, actual) } else { None }
    })
}

fn check_caller(model: &Model, ids: &BTreeMap<Key, String>, caller: Caller, user: &TestUser) {
    let mut listed = Vec::new();
    for kind in [Kind::Document, Kind::Folder] {
        let response = user.try_request(&format!("GET {}?limit=100", collection(kind)), NULL);
        let is_refused_guest = matches!(caller, Caller::Guest(_)) && [401, 403].contains(&response.status);
        if !is_refused_guest {
            assert_eq!(response.status, 200, "{caller:?}: {response:?}");
            listed.extend_from_slice(response.json()["data"].as_array().unwrap());
        }
    }
    for (&key, item) in &model.items {
        let id = ids[&key].as_str();
        let expected = model.role(caller, key);
        let role = listed.iter().find(|entry| entry["id"] == id).map(|entry| entry["role"].clone());
        assert_eq!(role, expected.map(|role| json!(role.name())), "{caller:?} lists {key} in {model:?}");
        if item.kind == Kind::Document {
            let status = user.status(&format!("GET /documents/{id}/content?as=text"), NULL);
            let allowed: &[u16] = if expected.is_some() { &[200] } else { &[401, 403] };
            assert!(allowed.contains(&status), "{caller:?} reads {key}: {status} in {model:?}");
        }
    }
}

/// Builds a private tree and a team tree, in which access comes from different levels.
fn layout() -> Vec<Request> {
    let ana = Caller::Member(Member::Ana);
    let ben = Caller::Member(Member::Ben);
    let folder = |item, place| Action::Create { item, kind: Kind::Folder, place };
    let document = |item, place| Action::Create { item, kind: Kind::Document, place };
    let grant = |item, grantee, role| Action::Grant { item, grantee, role: Some(role) };
    vec![
        (ana, folder(0, Place::Private)),
        (ana, folder(1, Place::In(0))),
        (ana, document(2, Place::In(1))),
        (ana, grant(0, Grantee::Member(Member::Ben), Role::Write)),
        (ana, grant(1, Grantee::Member(Member::Cleo), Role::Admin)),
        (ben, folder(3, Place::Team)),
        (ben, folder(4, Place::In(3))),
        (ben, document(5, Place::In(4))),
        (ben, grant(3, Grantee::Group, Role::Admin)),
        (ben, grant(3, Grantee::Member(Member::Ana), Role::Write)),
        (Caller::Application, document(6, Place::Private)),
        (Caller::Operator, Action::SetMembership { member: Member::ApiClient, is_in_group: true }),
        (Caller::Member(Member::Cleo), Action::CreateLink { item: 2, link: 7, role: Role::Write }),
    ]
}

/// Draws the requests of each round.
struct Generator {
    rng: Rng,
    last_key: Key,
}

impl Generator {
    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.below(choices.len() as u64) as usize]
    }

    fn new_key(&mut self) -> Key {
        self.last_key += 1;
        self.last_key
    }

    /// Most requests of a round concern one member, and one item or the folders above it, so that they race.
    fn round(&mut self, model: &Model, callers: &[Caller]) -> Vec<Request> {
        let items: Vec<Key> = model.items.keys().copied().collect();
        let lineage = model.lineage(self.pick(&items));
        let member = self.pick(&Member::ALL);
        let mut requests = Vec::new();
        for _ in 0..self.pick(&[1, 2, 3, 3]) {
            let item = if self.rng.below(5) == 0 { self.pick(&items) } else { self.pick(&lineage) };
            let subject = if self.rng.below(3) == 0 { self.pick(&Member::ALL) } else { member };
            let action = self.action(model, item, subject);
            let with_role = |role: Role| -> Vec<Caller> {
                callers.iter().copied().filter(|&caller| model.role(caller, item) >= Some(role)).collect()
            };
            // Callers drawn evenly would nearly always be refused.
            let caller = match (self.rng.below(9), action) {
                (0, _) => self.pick(callers),
                (1..3, _) => Caller::Member(member),
                (_, Action::SetMembership { .. }) => {
                    self.pick(&[Caller::Member(Member::Administrator), Caller::Operator])
                }
                (3..5, _) => self.pick(&with_role(Role::Write)),
                _ => self.pick(&with_role(Role::Admin)),
            };
            requests.push((caller, action));
        }
        requests
    }

    fn action(&mut self, model: &Model, item: Key, member: Member) -> Action {
        let Item { kind, ref grants, is_restricted, .. } = model.items[&item];
        match (self.rng.below(15), kind) {
            (0..2, _) if !grants.is_empty() => {
                let grantees: Vec<Grantee> = grants.keys().copied().collect();
                Action::Grant { item, grantee: self.pick(&grantees), role: None }
            }
            (0..5, _) => {
                let named = Grantee::Member(member);
                let grantee = self.pick(&[named, named, named, Grantee::Group, Grantee::Everyone]);
                let role = if self.rng.below(4) == 0 { Role::Admin } else { self.pick(&Role::ALL) };
                Action::Grant { item, grantee, role: Some(role) }
            }
            (5..7, Kind::Folder) => Action::Restrict { item, is_restricted: !is_restricted },
            (5..7, Kind::Document) => {
                Action::CreateLink { item, link: self.new_key(), role: self.pick(&Role::ALL[..3]) }
            }
            (7..9, _) => Action::SetOwner { item, owner: member },
            (9..12, _) => Action::Move { item, place: self.place(model, kind) },
            (12, _) => Action::SetMembership { member, is_in_group: !model.group.contains(&member) },
            _ => {
                let new_kind = self.pick(&[Kind::Document, Kind::Folder]);
                let place = if kind == Kind::Folder { Place::In(item) } else { self.place(model, new_kind) };
                Action::Create { item: self.new_key(), kind: new_kind, place }
            }
        }
    }

    fn place(&mut self, model: &Model, kind: Kind) -> Place {
        let folders = model.items.iter().filter(|(_, item)| item.kind == Kind::Folder);
        let mut places: Vec<Place> = folders.map(|(&key, _)| Place::In(key)).collect();
        places.push(Place::Private);
        places.extend((kind == Kind::Folder).then_some(Place::Team));
        self.pick(&places)
    }
}

fn collection(kind: Kind) -> &'static str {
    match kind {
        Kind::Document => "/documents",
        Kind::Folder => "/folders",
    }
}

fn parent_field(kind: Kind) -> &'static str {
    match kind {
        Kind::Document => "folder_id",
        Kind::Folder => "parent_id",
    }
}

fn list(user: &TestUser, path: &str) -> Vec<Value> {
    user.get(&format!("{path}?limit=100"))["data"].as_array().unwrap().clone()
}

fn parse_role(name: &Value) -> Option<Role> {
    Role::ALL.into_iter().find(|role| *name == role.name())
}

#[track_caller]
fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

#[test]
fn concurrent_changes_share_no_more_than_a_serial_order() {
    let seed = test_seed();
    println!("seed {seed}");
    let (stage, operator) = start_fixture(&[]);
    let keys = write_keys(stage.cluster.dir().path());
    let other = start_service_on(&stage.cluster, &keys.each_ref().map(String::as_str));
    let mut team = Team::new([&stage.service, &other], operator);
    // The layout uses fewer keys than it has requests.
    let mut generator = Generator { rng: Rng::from_seed(seed), last_key: layout().len() };

    for round in 0..cases(40, 600) {
        if round % ROUNDS_PER_LAYOUT == 0 {
            team.rebuild();
        }
        let callers: Vec<Caller> = team.users.keys().copied().collect();
        let requests = generator.round(&team.model, &callers);
        team.play(round, &requests);
    }
}
