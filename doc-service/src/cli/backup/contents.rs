//! Finds what can be restored from an archive and from the earlier ones that it depends on.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufReader, Read};
use std::path::Path;

use bytes::Bytes;
use rustidocs_runtime::fs::File;
use serde::de::DeserializeOwned;
use shared::limits::HISTORY_READ_BYTES_MAX;
use shared::names::DocumentId;

use super::chain::{self, CHAIN, Chain};
use super::reader::ArchiveReader;
use super::{ArchivedDocument, CONTENTS, Manifest, OBJECTS, Report, SPARE, VERSION};
use crate::runtime::fetch::Failure;

/// The readable archives, by their position in the chain.
pub(super) type Archives = BTreeMap<usize, OpenArchive>;

/// One archive of a chain.
pub(super) struct OpenArchive {
    pub(super) reader: ArchiveReader<File>,
    /// The objects to restore from this archive.
    pub(super) objects: Vec<String>,
}

impl OpenArchive {
    /// Reads an entry and verifies its checksum.
    pub(super) fn read(&mut self, name: &str) -> Result<Bytes, Failure> {
        self.reader.read(name, HISTORY_READ_BYTES_MAX)
    }
}

/// Opens an archive and the earlier ones. The manifest lists the documents from all that are readable.
pub(super) fn open_chain(
    file: &Path,
    only: Option<&DocumentId>,
    faults: &mut Report,
) -> Result<(Manifest, Archives), Failure> {
    let opened = open(file, faults);
    let (mut contents, chain, last) =
        opened.map_err(|why| format!("{} is not a readable backup: {why}", file.display()))?;
    let mut archives = Archives::from([(chain.earlier.len(), last)]);

    for (at, (name, id)) in chain.earlier.iter().enumerate() {
        let opened = open_earlier(&file.with_file_name(name), *id, faults);
        let Some((Manifest { mut documents, .. }, then, mut archive)) = faults.record(name, opened) else {
            report_lost(&chain, at, only, faults);
            continue;
        };
        let is_here = |item: Option<&(u64, usize)>| item.is_some_and(|(_, held_by)| *held_by == at);
        documents.retain(|it| is_here(chain.documents.get(it.meta.id.as_str())));
        let folders: BTreeSet<_> = documents.iter().map(ArchivedDocument::history_dir).collect();
        archive.objects.retain(|name| match then.objects.contains_key(name) {
            true => is_here(chain.objects.get(name)),
            // History that was still in the cluster belongs to its document.
            false => name.rsplit_once('/').is_some_and(|(folder, _)| folders.contains(folder)),
        });
        contents.documents.extend(documents);
        archives.insert(at, archive);
    }
    Ok((contents, archives))
}

/// Lists the documents and objects that are only in the archive at this position.
fn report_lost(chain: &Chain, position: usize, only: Option<&DocumentId>, faults: &mut Report) {
    let (archive, _) = &chain.earlier[position];
    for (kind, items) in [("document", &chain.documents), ("object", &chain.objects)] {
        for (name, (_, held_by)) in items {
            if *held_by == position && only.is_none_or(|id| id.as_str() == name) {
                faults.skip(format_args!("{kind} {name}"), format_args!("it is in {archive}"));
            }
        }
    }
}

fn open_earlier(
    file: &Path,
    id: u64,
    faults: &mut Report,
) -> Result<(Manifest, Chain, OpenArchive), Failure> {
    let (contents, chain, archive) = open(file, faults)?;
    if chain.id != Some(id) {
        chain::check_id(file, id)?;
    }
    Ok((contents, chain, archive))
}

fn open(file: &Path, faults: &mut Report) -> Result<(Manifest, Chain, OpenArchive), Failure> {
    let mut reader = ArchiveReader::new(File::open(file)?);
    for damage in &reader.damage {
        faults.skip(format_args!("part of {}", file.display()), damage);
    }
    let mut contents: Manifest = read_either_copy(&mut reader, CONTENTS, faults)?;
    let chain = match contents.version {
        1 => Chain::default(),
        VERSION => {
            let chain = read_either_copy(&mut reader, CHAIN, faults);
            faults.record("any earlier archives", chain).unwrap_or_default()
        }
        other => return Err(format!("format version {other} requires a newer rustidocs-server").into()),
    };
    if contents.version == VERSION && reader.is_incomplete {
        println!("Warning: {} is incomplete. An earlier backup may have the missing data.", file.display());
    }

    for document in &mut contents.documents {
        document.archive = chain.earlier.len();
    }
    let objects = reader.names().filter_map(|name| name.strip_prefix(OBJECTS)).map(str::to_owned).collect();
    Ok((contents, chain, OpenArchive { reader, objects }))
}

/// Reads a JSON entry, or its spare copy if the entry is damaged.
fn read_either_copy<T: DeserializeOwned>(
    reader: &mut ArchiveReader<File>,
    name: &str,
    faults: &mut Report,
) -> Result<T, Failure> {
    let parse = |entry: &mut dyn Read| Ok(serde_json::from_reader(BufReader::new(entry))?);
    reader.read_with(name, parse).or_else(|why| {
        let Ok(spare) = reader.read_with(&format!("{SPARE}{name}"), parse) else { return Err(why) };
        faults.skip(format_args!("{name} and used its spare copy"), why);
        Ok(spare)
    })
}
