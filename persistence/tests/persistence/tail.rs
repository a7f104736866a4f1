//! Tests for invalid data at the end of a log. If a crash could have caused it, recovery truncates and
//! reports it. Otherwise, recovery fails with the file name and offset, and changes nothing.

use std::fs;
use std::path::PathBuf;

use persistence::Error;

use crate::format::{header, number, record};
use crate::model::{KeyspaceState, on_demand_config, open, slot};
use crate::test_dir::TestDir;

const SECTOR: usize = 512;

/// An empty store whose range 0 log is supplied by the test.
struct Log {
    folder: TestDir,
    path: PathBuf,
    manifest: (PathBuf, Vec<u8>),
}

/// Result of opening the store.
#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    /// The store opened and replayed this many mutations. `cut` is the truncation position and the number of
    /// bytes removed.
    Opened {
        effects: usize,
        cut: Option<(u64, u64)>,
    },
    Damaged {
        at: u64,
        what: String,
    },
}

impl Log {
    fn new() -> Log {
        let folder = TestDir::in_memory();
        drop(open(&on_demand_config(&folder)).unwrap());
        let range = folder.path().join("range-00");
        let manifest = range.join("manifest");
        let bytes = fs::read(&manifest).unwrap();
        Log { path: range.join("log.1"), manifest: (manifest, bytes), folder }
    }

    /// Opens the store with these bytes as its log. No other file records that the log was longer.
    fn open_with(&self, bytes: &[u8]) -> Outcome {
        fs::write(&self.manifest.0, &self.manifest.1).unwrap();
        fs::write(&self.path, bytes).unwrap();
        match open(&on_demand_config(&self.folder)) {
            Ok((_store, keyspace, report)) => {
                let torn: Vec<_> = report.truncated_tails().collect();
                let left = fs::read(&self.path).unwrap();
                assert!(bytes.starts_with(&left));
                assert_eq!(
                    torn.len(),
                    usize::from(left.len() < bytes.len()),
                    "every truncation should be reported"
                );
                assert!(torn.iter().all(|torn| torn.file == self.path));
                let effects = keyspace.state().values().map(Vec::len).sum();
                Outcome::Opened { effects, cut: torn.first().map(|torn| (torn.at, torn.bytes)) }
            }
            Err(Error::Damaged { file, offset, what }) => {
                assert_eq!(file, self.path);
                assert_eq!(fs::read(&self.path).unwrap(), bytes, "a rejected file should be left unchanged");
                Outcome::Damaged { at: offset, what }
            }
            Err(other) => panic!("{other}"),
        }
    }

    #[track_caller]
    fn assert_rejected(&self, at: usize, bytes: &[u8]) {
        match self.open_with(bytes) {
            Outcome::Damaged { at: found, .. } => assert_eq!(found, at as u64),
            opened => panic!("{opened:?} of {}", bytes.escape_ascii()),
        }
    }

    #[track_caller]
    fn assert_truncated(&self, at: usize, effects: usize, bytes: &[u8]) {
        let cut = Some((at as u64, (bytes.len() - at) as u64));
        assert_eq!(self.open_with(bytes), Outcome::Opened { effects, cut });
    }
}

fn log_header() -> Vec<u8> {
    header(b"RUSTILOG", 0, 1, 0)
}

/// Returns a log with three records, along with the positions of the header, each record, and the end of the
/// log.
fn three_records() -> (Vec<u8>, Vec<usize>) {
    let (mut bytes, mut places) = (log_header(), vec![0]);
    for effects in 1..=3 {
        places.push(bytes.len());
        let offset = (bytes.len() - 32) as u64;
        let values: Vec<_> = (0..effects).map(|value| number(0x0102_0304_0506_0708 * (value + 1))).collect();
        let items: Vec<_> = values.iter().map(|value| (effects as u16, &value[..])).collect();
        bytes.extend(record(offset, &items));
    }
    places.push(bytes.len());
    (bytes, places)
}

/// Returns the number of mutations in the complete records before this position, and the end position of the
/// last of those records.
fn complete_records_before(places: &[usize], byte: usize) -> (usize, usize) {
    let parts = places[1..].iter().take_while(|end| **end <= byte).count();
    ((0..parts).sum(), places[parts])
}

/// Returns a log with one short record and one long record that spans nearly five sectors, along with the
/// byte offset of the long record.
fn long_record() -> (Vec<u8>, usize) {
    let short = record(0, &[(0, &number(1))]);
    let value: Vec<u8> = (0..2_400).map(|at| (at % 251 + 1) as u8).collect();
    let long = record(short.len() as u64, &[(0, &value)]);
    let at = 32 + short.len();
    ([log_header(), short, long].concat(), at)
}

/// Builds a record of exactly `length` bytes from eight-byte items, padded with empty items.
fn record_of_length(length: usize) -> Vec<u8> {
    let empty = (0..7).find(|empty| (length - 16 - empty * 6).is_multiple_of(14)).unwrap();
    let value = number(u64::MAX);
    let effects = (length - 16 - empty * 6) / 14;
    let items: Vec<_> = (0..empty).map(|_| &b""[..]).chain((0..effects).map(|_| &value[..])).collect();
    record(0, &items.into_iter().map(|bytes| (0, bytes)).collect::<Vec<_>>())
}

#[test]
fn recovery_accepts_a_log_truncated_at_any_offset() {
    let (log, (whole, places)) = (Log::new(), three_records());
    for length in 0..=whole.len() {
        let (effects, end) = complete_records_before(&places, length);
        if length == end {
            assert_eq!(log.open_with(&whole[..length]), Outcome::Opened { effects, cut: None });
        } else {
            log.assert_truncated(end, effects, &whole[..length]);
        }
    }
}

#[test]
fn recovery_accepts_a_log_with_trailing_zeros() {
    let (log, (whole, places)) = (Log::new(), three_records());
    for part in &places {
        for zeros in [1, 15, 16, 55, SECTOR, 10_000] {
            // Nothing else is in the sector, so losing the header means losing everything.
            let bytes = [&whole[..*part], &vec![0; zeros]].concat();
            log.assert_truncated(*part, complete_records_before(&places, *part).0, &bytes);
        }
    }
}

#[test]
fn zeros_within_a_sector_are_reported_as_corruption() {
    let (log, (whole, places)) = (Log::new(), three_records());
    for (part, next) in places.iter().zip(&places[1..]) {
        for from in part + 1..*next {
            let mut bytes = whole.clone();
            bytes[from..].fill(0);
            // The disk loses a sector from the point where a write began, which is never mid-record.
            if bytes[*part..*next] != whole[*part..*next] {
                log.assert_rejected(*part, &bytes);
            }
        }
    }
}

#[test]
fn lost_sector_is_treated_as_an_incomplete_write() {
    let (log, (whole, at)) = (Log::new(), long_record());
    let sectors = (at / SECTOR)..whole.len().div_ceil(SECTOR);
    assert!(sectors.len() >= 4);
    for sector in sectors {
        let lost = at.max(sector * SECTOR)..whole.len().min((sector + 1) * SECTOR);
        let mut bytes = whole.clone();
        bytes[lost.clone()].fill(0);
        log.assert_truncated(at, 1, &bytes);
        // One byte of the sector survives, so it was modified, not lost.
        bytes[lost.end - 1] = 7;
        log.assert_rejected(at, &bytes);
    }
    let mut without_first = whole.clone();
    without_first[..SECTOR].fill(0);
    log.assert_truncated(0, 0, &without_first);
    without_first[SECTOR - 1] = 7;
    log.assert_rejected(0, &without_first);
}

#[test]
fn tolerates_partially_written_header_at_a_sector_boundary() {
    let log = Log::new();
    for before in (2..16).step_by(2) {
        // The first sector holds `before` bytes of the second record's header.
        let at = SECTOR - before;
        let first = record_of_length(at - 32);

        let second = record(first.len() as u64, &[(0, &[5; 1_000])]);
        let whole = [log_header(), first, second].concat();
        for lost in [at..SECTOR, SECTOR..2 * SECTOR] {
            let mut bytes = whole.clone();
            bytes[lost].fill(0);
            let Outcome::Opened { cut: Some((cut, _)), .. } = log.open_with(&bytes) else {
                panic!("{before}")
            };
            assert_eq!(cut, at as u64);
        }
    }
}

#[test]
fn any_bit_flip_in_a_log_is_detected() {
    let log = Log::new();
    for (whole, step) in [(three_records().0, 1), (long_record().0, 37)] {
        for bit in (0..whole.len() * 8).step_by(step) {
            let mut bytes = whole.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(matches!(log.open_with(&bytes), Outcome::Damaged { .. }), "bit {bit}");
        }
    }
}

#[test]
fn unrelated_file_is_not_accepted_as_a_log() {
    let log = Log::new();
    let (records, _) = three_records();
    let elf = [&b"\x7fELF\x02\x01\x01"[..], &[0; 600]].concat();
    let foreign: Vec<Vec<u8>> = [
        &b"This is fifty-five bytes of a letter to somebody else.\n"[..],
        b"R",
        b"RUSTILOX",
        b"RUSTILOG and then no header at all, but words of somebody",
        b"RUSTIBAS",
        b"\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0a",
        b"{\"appendonly\": true}",
        b"rustidocs range manifest 1\nrange 0\nbase none\nlogs 0 1\nreaches 0\n",
        b"REDIS0011\xfa\x09redis-ver\x057.2.4",
        b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n",
        b"\n",
        b" ",
        &[0xff; 55],
        &[0xff; 5_000],
        &[b' '; 1_000],
        &elf,
        &header(b"RUSTIBAS", 0, 1, 0),
        &header(b"RUSTIBAS", 0, 1, 0)[..20],
        &header(b"RUSTILOG", 1, 1, 0),
        &header(b"RUSTILOG", 1, 1, 0)[..16],
        &header(b"RUSTILOG", 0, 2, 0)[..31],
        &header(b"RUSTILOG", 0, 1, 99),
        &records[1..],
        &records[32..],
        &[&[0; 55][..], b"."].concat(),
    ]
    .into_iter()
    .filter(|bytes| !log_header().starts_with(bytes))
    .map(<[u8]>::to_vec)
    .collect();
    assert_eq!(foreign.len(), 24, "a lone `R` is a valid header prefix");
    for bytes in &foreign {
        log.assert_rejected(0, bytes);
    }
}

#[test]
fn trailing_garbage_is_rejected_and_its_offset_is_reported() {
    let (log, (whole, places)) = (Log::new(), three_records());
    for foreign in [
        &b"somebody wrote more here"[..],
        b"0123456789abcdef",
        &[0xff; 16],
        &[0xff; 3_000],
        &whole[..32],
        // A duplicate record with a valid CRC, as a stale disk block might produce.
        &whole[places[1]..places[2]],
        // Nine bytes that contain an impossible offset.
        b"\0\0\0\0\x08\0\0\0\x01",
        // An impossible length.
        b"abcd\x01\0\0\0",
        b"abcd\xff\xff\xff\xff",
    ] {
        for part in &places[1..] {
            if *part > 32 || !whole[32..].starts_with(foreign) {
                log.assert_rejected(*part, &[&whole[..*part], foreign].concat());
            }
        }
    }
    // A tail this short could be a record's CRC and the start of its length field, since it is shorter than
    // any logged mutation.
    for few in 1..8 {
        log.assert_truncated(whole.len(), 6, &[&whole[..], &b"zyxwvut"[..few]].concat());
    }
}

#[test]
fn invalid_record_length_is_not_treated_as_an_incomplete_write() {
    let (log, (mut whole, places)) = (Log::new(), three_records());
    whole[places[3] + 6] ^= 1;
    let Outcome::Damaged { at, what } = log.open_with(&whole) else { panic!("taken") };
    assert_eq!((at, what.as_str()), (places[3] as u64, "incorrect record length"));
}

#[test]
fn loss_of_previously_recovered_data_is_detected() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, _syncer) = store.drivers().unwrap();
    for value in 0..5 {
        keyspace.add(&store, slot(0), value).unwrap();
        writer.step().unwrap();
    }
    drop((store, writer, _syncer)); // as after SIGKILL: the manifest does not say where the log ends
    drop(open(&on_demand_config(&folder)).unwrap());
    let log = folder.path().join("range-00/log.1");
    let whole = fs::read(&log).unwrap();
    // Truncate the log between two records, within the last one, within the header, and to zero. Only the
    // manifest records that the log was longer.
    for length in [whole.len() - 30, whole.len() - 7, 32, 20, 0] {
        fs::write(&log, &whole[..length]).unwrap();
        let Err(Error::Damaged { file, what, .. }) = open(&on_demand_config(&folder)).map(drop) else {
            panic!("taken")
        };
        assert_eq!(file, log);
        assert!(what.ends_with("but was durable up to 150"), "{what}");
    }
    fs::write(&log, &whole).unwrap();
    assert_eq!(
        open(&on_demand_config(&folder)).unwrap().1.state(),
        KeyspaceState::from([(slot(0), vec![0, 1, 2, 3, 4])])
    );
}

#[test]
fn rejects_nonempty_log_missing_from_manifest() {
    let folder = TestDir::new();
    let range = folder.path().join("range-00");
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, _syncer) = store.drivers().unwrap();
    keyspace.add(&store, slot(0), 1).unwrap();
    writer.step().unwrap();
    let old_manifest = fs::read(range.join("manifest")).unwrap();
    let rewrite = store.begin_rewrite(0).unwrap();
    keyspace.add(&store, slot(0), 2).unwrap();
    writer.step().unwrap();
    keyspace.add(&store, slot(0), 3).unwrap();
    writer.step().unwrap();
    drop((rewrite, store, writer, _syncer));
    // Restore an old manifest.
    let manifest = fs::read(range.join("manifest")).unwrap();
    fs::write(range.join("manifest"), &old_manifest).unwrap();
    let error = open(&on_demand_config(&folder)).map(drop).unwrap_err().to_string();
    assert!(error.contains("range-00/log.2: damaged at byte 0: the file contains data"), "{error}");
    fs::write(range.join("manifest"), manifest).unwrap();
    assert_eq!(
        open(&on_demand_config(&folder)).unwrap().1.state(),
        KeyspaceState::from([(slot(0), vec![1, 2, 3])])
    );
}
