//! Tests expiry on a history with overlapping parts, a full state and two named versions.

use rustidocs_catalog::Catalog;
use rustidocs_document::users::Author;
use rustidocs_document::{DocumentKind, TextDocument};
use rustidocs_runtime::client::Client;
use rustidocs_runtime::testing::{TestDir, TestNode};

use super::*;
use crate::room::save::load;
use crate::store::history::last_missing;
use crate::store::history::store::{Store, StoreAddress};
use crate::store::memory::MemoryBudget;

const DAY_MS: u64 = 86_400_000;

/// One entry for each day, starting with day 1. A capital letter names a version, and any other is typed.
const DAYS: &str = "abXcdeYfgh";

/// The last day that the cluster's state includes.
const ARCHIVED: u64 = 9;

struct Fixture {
    history: HistoryStore,
    meta: Meta,
    _node: TestNode,
    _directory: TestDir,
}

fn day(number: u64) -> LogId {
    LogId { ms: number * DAY_MS, sequence: 0 }
}

fn typed_until(last_day: u64) -> String {
    DAYS.chars().take(last_day as usize).filter(char::is_ascii_lowercase).collect()
}

fn log_entries() -> Vec<LogEntry> {
    let mut text = TextDocument::new(1).unwrap();
    let mut entries = Vec::new();
    for (number, letter) in (1..).zip(DAYS.chars()) {
        if letter.is_ascii_lowercase() {
            let offset = typed_until(number - 1).len();
            let update = text.splice(offset, 0, &letter.to_string(), 0).unwrap().unwrap();
            entries.push(LogEntry::new(day(number), update.into()));
        } else {
            let label = Some(letter.to_string());
            let marker = Marker { version: Some(HistoryReason::Named), label, ..Marker::default() };
            let author = serde_json::to_vec(&marker).unwrap().into();
            entries.push(LogEntry { id: day(number), update: vec![0, 0].into(), author });
        }
    }
    entries
}

async fn merge(content: CatchUp) -> Result<Bytes, CatalogError> {
    Ok(load::encode(&MemoryBudget::new(1 << 30), DocumentKind::Text.into(), content).await?.update)
}

fn text_of(content: CatchUp) -> String {
    rustidocs_document::text::plain_text(&load::merge(DocumentKind::Text, content).unwrap().document).unwrap()
}

impl Fixture {
    async fn new() -> Fixture {
        let directory = TestDir::new("expiry");
        let node = TestNode::start_redis(directory.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        let store = Store::open(&StoreAddress::Folder(directory.path().join("objects"))).unwrap();
        let history = HistoryStore::new(client.clone(), store);
        let meta = Meta::default_for(&"plan".parse().unwrap(), 1);
        let fixture = Fixture { history, meta, _node: node, _directory: directory };

        let entries = log_entries();
        let state_at = |number: u64| {
            merge(CatchUp {
                state: None,
                entries: entries[..number as usize].to_vec(),
                position: day(number),
            })
        };
        for (from, to) in [(0, 2), (2, 4), (4, 6), (5, 8), (8, 9), (9, 10)] {
            let edits = part::encode(&entries[from as usize..to as usize]);
            fixture.put(HistoryPart::Edits { from: day(from), to: day(to) }, edits).await;
        }
        fixture.put(HistoryPart::State(day(2)), state_at(2).await.unwrap()).await;

        let id = &fixture.meta.id;
        let state = StoredState::encode(day(ARCHIVED), &state_at(ARCHIVED).await.unwrap());
        let content = vec![
            Command::new("SET").key(id.state_key()).arg(state),
            DocumentClient::new(&client, id).log_command_at(day(10), &entries[9].update),
        ];
        Catalog::new(client).create(&fixture.meta, content).await.unwrap();
        fixture
    }

    async fn put(&self, part: HistoryPart, bytes: Bytes) {
        self.history.store.put(&format!("{}/{part}", history_dir("plan", 1)), bytes).await.unwrap();
    }

    async fn objects(&self) -> Vec<String> {
        self.history.store.list(&history_dir("plan", 1)).await.unwrap()
    }

    async fn expire(&self, last_day: u64) -> Result<(), CatalogError> {
        self.history.expire_history(&self.meta, day(last_day).ms + SETTLED_MS, merge).await
    }

    async fn start_expiry(&self, cut: LogId) -> Expiry<'_> {
        let folder = history_dir("plan", 1);
        let timeline = self.history.build_timeline(folder, HistoryParts::new(), day(ARCHIVED)).await.unwrap();
        Expiry { history: &self.history, timeline, cut, written: Vec::new() }
    }

    /// Returns the days of the listed versions. Checks their content and names, and that a backup would
    /// accept the history.
    async fn verified_versions(&self) -> Vec<u64> {
        let timeline = self.history.timeline(&self.meta).await.unwrap();
        let versions = timeline.versions(&self.meta, None, 100, day(11).ms).await.unwrap();
        let mut days = Vec::new();
        for version in versions.iter().rev() {
            let number = version.time / DAY_MS;
            let content = timeline.content(day(number)).await.unwrap().unwrap();
            assert_eq!(text_of(content), typed_until(number));
            days.push(number);
        }
        let names: Vec<_> = versions.iter().filter_map(|version| version.name.as_deref()).collect();
        assert_eq!(names, ["Y", "X"]);

        let parts: Vec<_> = timeline.parts.iter().map(HistoryPart::to_string).collect();
        assert_eq!(last_missing(parts.iter().map(String::as_str), day(10), Some(day(ARCHIVED))), None);
        days
    }
}

#[tokio::test]
async fn old_versions_expire_but_named_and_later_ones_remain() {
    let fixture = Fixture::new().await;
    fixture.expire(0).await.unwrap();
    assert_eq!(fixture.verified_versions().await, [1, 3, 4, 5, 7, 8, 9, 10]);

    // The part from day 5 to day 8 crosses this cut.
    fixture.expire(6).await.unwrap();
    assert_eq!(fixture.verified_versions().await, [3, 6, 7, 8, 9, 10]);
    let timeline = fixture.history.timeline(&fixture.meta).await.unwrap();
    assert!(timeline.content(day(5)).await.unwrap().is_none());

    // Day 10 is still in the log, so it does not expire.
    fixture.expire(100).await.unwrap();
    assert_eq!(fixture.verified_versions().await, [3, 7, 9, 10]);
    let objects = fixture.objects().await;
    assert_eq!(objects.iter().filter(|name| name.ends_with(".edits")).count(), 1, "{objects:?}");
    fixture.expire(100).await.unwrap();
    assert_eq!(fixture.objects().await, objects);
}

#[tokio::test]
async fn named_versions_are_paged_after_their_edits_expire() {
    let fixture = Fixture::new().await;
    fixture.expire(9).await.unwrap();
    let timeline = fixture.history.timeline(&fixture.meta).await.unwrap();
    for (before, name) in [(9, "Y"), (7, "X")] {
        let page = timeline.versions(&fixture.meta, Some(day(before)), 1, day(11).ms).await.unwrap();
        assert_eq!(page[0].name.as_deref(), Some(name));
    }
}

#[tokio::test]
async fn history_is_intact_wherever_expiry_is_interrupted() {
    for deleted in 0..=5 {
        let fixture = Fixture::new().await;
        let mut expiry = fixture.start_expiry(day(6)).await;
        expiry.preserve(merge).await.unwrap();
        let obsolete = parts_before(&expiry.timeline.parts, day(6));
        assert_eq!(obsolete.len(), 5);
        expiry.delete(&obsolete[..deleted]).await.unwrap();
        assert!(fixture.verified_versions().await.ends_with(&[7, 8, 9, 10]));

        fixture.expire(6).await.unwrap();
        assert_eq!(fixture.verified_versions().await, [3, 6, 7, 8, 9, 10]);
    }
}

#[tokio::test]
async fn slow_service_does_not_damage_a_later_cut() {
    let fixture = Fixture::new().await;
    let mut slow = fixture.start_expiry(day(4)).await;
    let mut slower = fixture.start_expiry(day(6)).await;
    slow.preserve(merge).await.unwrap();
    fixture.expire(8).await.unwrap();

    slow.delete(&parts_before(&slow.timeline.parts, day(4))).await.unwrap();
    assert!(slower.preserve(merge).await.is_err());
    assert_eq!(fixture.verified_versions().await, [3, 7, 8, 9, 10]);
}

#[tokio::test]
async fn nothing_is_deleted_if_a_kept_version_cannot_be_built() {
    let fixture = Fixture::new().await;
    let objects = fixture.objects().await;
    let busy = |_| std::future::ready(Err(CatalogError::Busy));
    assert!(fixture.history.expire_history(&fixture.meta, day(9).ms, busy).await.is_err());
    assert_eq!(fixture.objects().await, objects);
}

#[tokio::test]
async fn document_with_expired_history_is_restored_from_the_trash() {
    let fixture = Fixture::new().await;
    fixture.expire(100).await.unwrap();
    let trashed = fixture.history.put_in_trash(&fixture.meta, Author::default(), 5).await.unwrap();
    assert_eq!(text_of(fixture.history.last_content(&trashed).await.unwrap()), typed_until(10));
}

#[tokio::test]
async fn expiry_leaves_nothing_of_a_document_that_is_purged_meanwhile() {
    let fixture = Fixture::new().await;
    let Fixture { history, meta, .. } = &fixture;
    let purge_and_merge = |content| async move {
        Catalog::new(history.client.clone()).delete(&meta.id, &meta.workspace).await?;
        history.delete_history("plan", 1).await?;
        merge(content).await
    };
    history.expire_history(meta, day(9).ms, purge_and_merge).await.unwrap();
    assert_eq!(fixture.objects().await, [""; 0]);
}

#[test]
fn state_is_kept_while_a_kept_version_is_built_from_it() {
    let parts = BTreeSet::from([
        HistoryPart::State(day(1)),
        HistoryPart::Edits { from: day(1), to: day(2) },
        HistoryPart::State(day(2)),
    ]);
    assert_eq!(find_cut(&parts, day(2), day(2).ms + SETTLED_MS - 1), None);
    assert_eq!(find_cut(&parts, day(2), day(2).ms + SETTLED_MS), Some(day(2)));
}
