//! Incremental backups: what has changed, and which archive holds the rest
//! (`docs/decisions/backups.md`).

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;

use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::fs::File;
use serde::{Deserialize, Serialize};

use crate::runtime::fetch::Failure;

/// The name of the [`Chain`] in an archive.
pub(super) const CHAIN: &str = "chain.json";

/// The digest of an item that the next backup must read again.
pub(super) const UNKNOWN: u64 = 0;

/// Everything that existed at the time of a backup.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Chain {
    /// The archive's id. In older archives, it is only in the zip comment, which has no checksum.
    pub(super) id: Option<u64>,
    /// The backup time, in Unix milliseconds.
    pub(super) time: u64,
    /// The file name and id of each earlier archive, starting with the full backup.
    pub(super) earlier: Vec<(String, u64)>,
    /// For each document and each stored object, its digest and the position of the archive that holds it.
    pub(super) documents: BTreeMap<String, (u64, usize)>,
    pub(super) objects: BTreeMap<String, (u64, usize)>,
}

impl Chain {
    /// Reads the chain of a complete archive, and adds that archive to `earlier`.
    pub(super) fn ending_with(path: &Path) -> Result<Chain, Failure> {
        let ((mut file, id), mut json) = (open(path)?, Vec::new());
        zip::read::read_zipfile_from_stream(&mut file)?.ok_or("it is damaged")?.read_to_end(&mut json)?;
        let mut chain: Chain = serde_json::from_slice(&json)?;
        chain.earlier.push((path.file_name().unwrap_or_default().to_string_lossy().into(), id));
        Ok(chain)
    }

    /// Checks that all earlier archives are in the same directory as `file`.
    pub(super) fn check_earlier(&self, file: &Path) -> Result<(), Failure> {
        self.earlier.iter().try_for_each(|(name, id)| check_id(&file.with_file_name(name), *id))
    }
}

/// Checks that the zip comment of an earlier archive has this id.
pub(super) fn check_id(path: &Path, id: u64) -> Result<(), Failure> {
    if open(path).is_ok_and(|(_, found)| found == id) {
        return Ok(());
    }
    Err(format!("the earlier backup {} is missing or was replaced", path.display()).into())
}

/// Returns the zip comment of a complete archive. It has the offset of the chain, because reading the zip
/// directory of a large archive would take longer than an incremental backup.
pub(super) fn comment(id: u64, chain_offset: u64) -> String {
    format!("{id:016x}{chain_offset:016x}")
}

/// Opens an archive at its chain, and returns its id.
fn open(path: &Path) -> Result<(File, u64), Failure> {
    let (mut file, mut comment) = (File::open(path)?, [0; 32]);
    file.seek(SeekFrom::End(-32))?;
    file.read_exact(&mut comment)?;
    let numbers = u128::from_str_radix(&String::from_utf8_lossy(&comment), 16);
    let numbers = numbers.map_err(|_| "it is incomplete or was written by an earlier version")?;
    file.seek(SeekFrom::Start(numbers as u64))?;
    Ok((file, (numbers >> 64) as u64))
}

/// Returns a digest of all keys of each document in these slots, and possibly of other documents.
pub(super) async fn digests(
    client: &Client,
    slots: &BTreeSet<u16>,
) -> Result<BTreeMap<String, u64>, Failure> {
    let mut digests = Vec::new();
    for shard in client.slot_map().shards() {
        let mut next = slots.first();
        while let Some(slot) = next {
            let read = Command::new("TAGDIGESTS").int((*slot).into()).arg("doc:{*").idempotent();
            let page = client.call(read.on_node(&shard.primary)).await?;
            let Some([end, pairs]) = page.elements() else { return Err("unexpected reply".into()) };
            let pairs = pairs.elements().unwrap_or_default().chunks(2);
            digests.extend(
                pairs.filter_map(|it| Some((it[0].as_str()?.to_owned(), it.get(1)?.as_int()? as u64))),
            );
            next = end.as_int().filter(|end| *end > 0).and_then(|end| slots.range(end as u16..).next());
        }
    }
    Ok(digests.into_iter().collect())
}
