//! Tests matching, ranking and the index files.

use std::fs;
use std::path::PathBuf;

use super::*;

fn set(index: &mut SearchIndex, id: &str, time: u64, title: &str, text: &str) {
    let attributes = Attributes { time, bytes: time, ..Attributes::default() };
    let tags = vec![format!("parity:{}", time % 2)];
    index.set(id, Some(Entry { attributes, tags, title: title.into(), text: text.into() })).unwrap();
}

fn directory(name: &str) -> PathBuf {
    std::env::temp_dir().join(format!("rustidocs-search-{name}-{}/index", std::process::id()))
}

fn files(path: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    fs::read_dir(path).unwrap().flatten().map(|it| (it.path(), fs::read(it.path()).unwrap())).collect()
}

#[test]
fn search_matches_current_text_and_ranks_by_relevance() {
    let mut index = SearchIndex::open(None, 100).unwrap();
    set(&mut index, "often", 1, "", "old");
    set(&mut index, "tokyo", 1, "", "明日東京でPDF");
    set(&mut index, "kyoto", 1, "C++", "京都と東北");
    index.commit().unwrap();
    set(&mut index, "title", 1, "steam", "");
    set(&mut index, "often", 2, "", "tea tea tea");
    set(&mut index, "once", 3, "", "tea and cake");
    set(&mut index, "prefix", 4, "", "team and cake");
    index.commit().unwrap();
    for (query, wanted) in [
        ("old", ""),
        ("tea", "title often once prefix"),
        ("cake and", "prefix once"),
        ("東京 PDF", "tokyo"),
        ("都", "kyoto"),
        ("++", "kyoto"),
    ] {
        assert_eq!(index.find(&[], query, 9).unwrap().join(" "), wanted, "{query}");
    }
    assert_eq!(index.find(&[vec!["parity:0".into()]], "tea", 1).unwrap(), ["often"]);
}

#[test]
fn filters_give_the_same_results_before_and_after_a_commit() {
    let (mut index, odd) = (SearchIndex::open(None, 100).unwrap(), [vec!["parity:1".to_owned()]]);
    (1..8).for_each(|time| set(&mut index, &time.to_string(), time, "", ""));
    index.commit().unwrap();
    set(&mut index, "2", 9, "", "");
    set(&mut index, "7", 8, "", "");
    index.set("3", None).unwrap();
    for _ in 0..2 {
        assert_eq!(index.find(&odd, "", 2).unwrap(), ["2", "5"]);
        assert_eq!(index.total_bytes(&odd).unwrap(), 9 + 5 + 1);
        assert_eq!([0..99, 2..6, 6..9].map(|times| index.count_between(&times)), [6, 2, 2]);
        assert_eq!(Vec::from_iter(index.tags("parity:").unwrap()), ["0", "1"]);
        index.commit().unwrap();
    }
}

#[test]
fn all_versions_of_a_deleted_document_are_erased_even_after_a_crash() {
    let path = directory("erase");
    let mut index = SearchIndex::open(Some(&path), 100).unwrap();
    for version in ["one", "two"] {
        set(&mut index, "letter", 1, "", &format!("secret{version}"));
        set(&mut index, version, 1, "", "stays");
        index.commit().unwrap();
    }
    index.set("letter", None).unwrap();
    index.commit().unwrap();
    assert!(SearchIndex::open(Some(&path), 100).is_err(), "the directory should be locked");
    drop(index);
    let mut index = SearchIndex::open(Some(&path), 100).unwrap();
    let traces =
        || files(&path).iter().filter(|it| String::from_utf8_lossy(&it.1).contains("letter")).count();
    assert_eq!(traces(), 2);
    while index.erase().unwrap() {}
    let terms = index.segments.iter().map(|it| it.reader.inverted_index(TEXT).unwrap().terms().num_terms());
    assert_eq!((traces(), terms.collect()), (0, vec![1, 1]));
    assert_eq!(index.find(&[], "stays", 9).unwrap().len(), 2);
    fs::remove_dir_all(path.parent().unwrap()).unwrap();
}

#[test]
fn damaged_index_is_discarded() {
    let path = directory("damage");
    let mut index = SearchIndex::open(Some(&path), 100).unwrap();
    set(&mut index, "plan", 1, "", "words");
    index.commit().unwrap();
    drop(index);
    let (intact, count) =
        (files(&path), || SearchIndex::open(Some(&path), 100).unwrap().count_between(&(0..9)));
    for (file, bytes) in intact.iter().filter(|(_, bytes)| !bytes.is_empty()) {
        for damaged in [&[&[bytes[0] ^ 1], &bytes[1..]].concat(), &bytes[..5]] {
            intact.iter().for_each(|(file, bytes)| fs::write(file, bytes).unwrap());
            assert_eq!(count(), 1);
            fs::write(file, damaged).unwrap();
            assert_eq!(count(), 0, "{file:?}");
        }
    }
    fs::remove_dir_all(path.parent().unwrap()).unwrap();
}

#[test]
fn limited_list_is_the_start_of_the_full_list() {
    // The segments overlap in time, and many entries have the same time.
    let mut index = SearchIndex::open(None, 1).unwrap();
    for number in 0..120 {
        let attributes =
            Attributes { time: number / 10 + number * 7 % 4, version: number, ..Attributes::default() };
        let entry = Entry { attributes, tags: vec![format!("third:{}", number % 3)], ..Entry::default() };
        index.set(&number.to_string(), Some(entry)).unwrap();
        if number % 17 == 0 {
            index.commit().unwrap();
        }
    }
    let filter = [vec!["third:0".to_owned(), "third:2".to_owned()]];
    let all = index.find_from(&filter, "", Recency::NEWEST, usize::MAX).unwrap();
    assert_eq!(all.len(), 80);
    for (position, (start, _)) in all.iter().enumerate() {
        for limit in [1, 2, 9] {
            let expected = &all[position..all.len().min(position + limit)];
            assert_eq!(index.find_from(&filter, "", *start, limit).unwrap(), expected);
        }
    }
}
