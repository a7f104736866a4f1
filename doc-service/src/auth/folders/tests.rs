//! Tests for the folder tree's rules and its migration, without a cluster.

use rustidocs_document::catalog::{Meta, Sharing};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::test_seed;
use serde_json::json;
use shared::limits::FOLDER_DEPTH_MAX;
use shared::names::DEFAULT_WORKSPACE;

use super::{FolderTree, PathUse, Place, StoredFolder, legacy_folders};
use crate::auth::claims::{AccessRole, Claims, Identity, TokenScope};

const MEMBERS: [&str; 3] = ["ana", "ben", "cleo"];
const ROLES: [AccessRole; 4] = [AccessRole::Read, AccessRole::Comment, AccessRole::Write, AccessRole::Admin];

fn editor(id: &str) -> Claims {
    Claims {
        scope: TokenScope::Workspace(DEFAULT_WORKSPACE.into()),
        role: AccessRole::Write,
        identity: Some(Identity { name: None, id: Some(id.into()) }),
        pass: Some(String::new()),
        ..Claims::unrestricted()
    }
}

fn pick<T: Copy>(rng: &mut Rng, options: &[T]) -> T {
    options[rng.below(options.len() as u64) as usize]
}

fn random_sharing(rng: &mut Rng, owners: &[&str]) -> Sharing {
    let workspace = (rng.below(4) == 0).then(|| pick(rng, &ROLES));
    let mut sharing = Sharing { owner: pick(rng, owners).into(), workspace, ..Sharing::default() };
    for _ in 0..rng.below(3) {
        sharing.grant(pick(rng, &MEMBERS), pick(rng, &ROLES));
    }
    sharing
}

/// The expected role follows the rule of the earlier versions: the highest that the document itself or any of
/// the folders in its list grants.
#[test]
fn migration_changes_nobodys_role() {
    let seed = test_seed();
    println!("seed {seed}");
    let rng = &mut Rng::from_seed(seed);
    for _ in 0..500 {
        let mut shared = Vec::new();
        for path in ["A", "A b", "A/B", "A/B/C", "D/E"] {
            if rng.below(3) > 0 {
                shared.push((path, random_sharing(rng, &MEMBERS)));
            }
        }
        let fields = Vec::from_iter(shared.iter().map(|(path, sharing)| {
            (
                format!("folder:{path}"),
                json!({ "path": path, "sharing": sharing, "version": path }).to_string(),
            )
        }));
        let mut tree = FolderTree::default();
        tree.adopt_folders(&legacy_folders(fields.iter().map(|(field, json)| (&field[..], json.as_bytes()))));

        let mut documents = Vec::new();
        for _ in 0..8 {
            let path = pick(rng, &["A", "A/B", "A/B/C/x", "A/x", "A b", "D", "D/E", "F"]);
            let containing =
                shared.iter().filter(|(folder, _)| format!("{path}/").starts_with(&format!("{folder}/")));
            let inherited = Vec::from_iter(containing.filter(|_| rng.below(4) > 0));
            let old = Meta {
                folder: path.into(),
                sharing: if rng.below(4) == 0 {
                    Sharing::open()
                } else {
                    random_sharing(rng, &["", "ana", "ben"])
                },
                shared_folders: inherited.iter().map(|(id, _)| (*id).to_owned()).collect(),
                ..Meta::default_for(&"plan".parse().unwrap(), 1)
            };
            let all = inherited.iter().map(|(_, sharing)| sharing).chain([&old.sharing]);
            let roles = MEMBERS.map(|member| all.clone().filter_map(|it| it.role_of(Some(member))).max());
            documents.push((tree.adopt_document(&old), old.clone(), roles));
        }
        for (new, old, roles) in documents {
            assert_eq!(MEMBERS.map(|member| tree.granted_role(&editor(member), &new)), roles, "{old:?}");
            assert_eq!(tree.path(&new.folder_id), old.folder);
            assert_eq!(new.budget_holder(), old.budget_holder());
        }
    }
}

/// Documents in the trash are not migrated until they are restored.
#[test]
fn administrators_manage_an_unmigrated_document_only_if_it_was_in_a_shared_folder() {
    let anas = Sharing { owner: "ana".into(), ..Sharing::default() };
    let record = json!({ "path": "Team", "sharing": anas, "version": "1" }).to_string();
    let mut tree = FolderTree::default();
    tree.adopt_folders(&legacy_folders([("folder:team", record.as_bytes())].into_iter()));

    let administrator = Claims { scope: TokenScope::Everything, role: AccessRole::Admin, ..editor("ben") };
    let private = Meta { sharing: anas, ..Meta::default_for(&"plan".parse().unwrap(), 1) };
    let shared = Meta { shared_folders: vec!["team".into()], ..private.clone() };
    assert_eq!(tree.granted_role(&administrator, &shared), Some(AccessRole::Admin));
    assert_eq!(tree.granted_role(&administrator, &private), None);
}

#[test]
fn path_leads_only_to_the_callers_own_folders() {
    let mut tree = FolderTree::default();
    let [ana, eve] = ["ana", "eve"].map(editor);
    let find = |tree: &mut FolderTree, claims: &Claims, usage| {
        tree.ensure_path(claims, (DEFAULT_WORKSPACE, "Notes/2026"), usage, &Sharing::default())
    };
    let eves = find(&mut tree, &eve, PathUse::Named).unwrap();
    assert_eq!(find(&mut tree, &eve, PathUse::Imported).unwrap(), eves);
    let id = eves.folder_id().unwrap();
    tree.share(&eve, id, Sharing::open(), false).unwrap();

    assert!(find(&mut tree, &ana, PathUse::Named).unwrap_err().to_string().contains(id));
    let imported = find(&mut tree, &ana, PathUse::Imported).unwrap();
    assert_eq!(tree.root(&imported), Place::Private("ana".into()));
    assert_eq!(find(&mut tree, &ana, PathUse::Named).unwrap(), imported);
    // An import does not even go into a folder that the caller has shared.
    assert_ne!(find(&mut tree, &eve, PathUse::Imported).unwrap(), eves);
}

#[test]
fn depth_limit_also_applies_to_moves() {
    let mut tree = FolderTree::default();
    let ana = editor("ana");
    let mut ensure =
        |path: &str| tree.ensure_path(&ana, (DEFAULT_WORKSPACE, path), PathUse::Named, &Sharing::default());
    let deep = ensure(&"a/".repeat(FOLDER_DEPTH_MAX - 1)).unwrap();
    assert!(ensure(&"a/".repeat(FOLDER_DEPTH_MAX + 1)).is_err());
    let [leaf, parent] = ["b/c", "b"].map(|path| ensure(path).unwrap());
    assert!(tree.move_folder(&ana, parent.folder_id().unwrap(), deep.clone()).is_err());
    assert!(tree.move_folder(&ana, leaf.folder_id().unwrap(), deep).is_ok());
}

#[test]
fn document_in_a_lost_or_circular_folder_is_not_its_creators() {
    let circular = StoredFolder::new("Loop", Place::Folder("loop".into()), "ana");
    let tree = FolderTree::from_iter([("loop".to_owned(), circular)]);
    for folder_id in ["lost", "loop"] {
        let sharing = Sharing { owner: "ana".into(), ..Sharing::default() };
        let meta =
            Meta { folder_id: folder_id.into(), sharing, ..Meta::default_for(&"plan".parse().unwrap(), 1) };
        assert_eq!(tree.granted_role(&editor("ana"), &meta), None);
    }
}

#[test]
fn successor_manages_the_restricted_folders_that_would_have_no_manager() {
    let mut tree = FolderTree::default();
    let [ana, ben] = ["ana", "ben"].map(editor);
    let [open, restricted] = [false, true].map(|is_restricted| {
        let id = tree.create(&ana, "HR", Place::default_team(), &Sharing::default()).unwrap();
        let grants = tree.get(&id).unwrap().grants.clone();
        tree.share(&ana, &id, grants, is_restricted).unwrap();
        id
    });
    tree.hand_over("ana", "ben");
    assert_eq!([&open, &restricted].map(|id| tree.role(&ben, id)), [None, Some(AccessRole::Admin)]);
}
