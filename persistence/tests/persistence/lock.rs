//! Tests that only one process at a time can open a store directory.

use persistence::Error;

use crate::child::{Child, KEEP_OPEN};
use crate::model::{on_demand_config, open};
use crate::test_dir::TestDir;

#[test]
fn directory_cannot_be_opened_twice_in_one_process() {
    let folder = TestDir::new();
    let (store, ..) = open(&on_demand_config(&folder)).unwrap();
    let Err(Error::InUse { dir, owner }) = open(&on_demand_config(&folder)).map(drop) else {
        panic!("the store was opened twice")
    };
    assert_eq!((dir.as_path(), owner), (folder.path(), Some(std::process::id().to_string())));
    store.close().unwrap();
    drop(store);
    open(&on_demand_config(&folder)).unwrap();
}

#[test]
fn second_process_cannot_open_the_store_until_the_first_exits() {
    let folder = TestDir::new();
    let mut child = Child::start(KEEP_OPEN, &folder);
    assert_eq!(child.read_line(), "open");
    let Err(error) = open(&on_demand_config(&folder)).map(drop) else { panic!("the store was opened twice") };
    assert!(error.to_string().contains(&format!("in use by another process ({})", child.id())), "{error}");
    child.kill();
    open(&on_demand_config(&folder)).unwrap();
}
