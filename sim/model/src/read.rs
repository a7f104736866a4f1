//! A QUORUM read.

use crate::config::{Config, ProtocolFault};
use crate::ids::CopyId;
use crate::primary::{required_acks, safe_offset};
use crate::state::{ModelState, QuorumRead};

pub(crate) fn can_request(config: &Config, state: &ModelState, primary: CopyId) -> bool {
    config.read && state.read.is_none() && state.node(primary).is_serving()
}

pub(crate) fn request(state: &mut ModelState, primary: CopyId) {
    let epoch = state.node(primary).config_epoch;
    state.read =
        Some(QuorumRead { copy: primary, epoch, must_show: state.saved, confirmed: 0, answered: false });
}

/// Returns true if a replica can confirm that the node handling the read is still its primary.
pub(crate) fn can_confirm(state: &ModelState, copy: CopyId) -> bool {
    let node = state.node(copy);
    state.read.is_some_and(|read| {
        !read.answered
            && read.copy != copy
            && read.confirmed & copy.bit() == 0
            && node.config_epoch == read.epoch
            && !node.is_candidate
            && !node.frozen
    })
}

pub(crate) fn confirm(state: &mut ModelState, copy: CopyId) {
    if let Some(read) = &mut state.read {
        read.confirmed |= copy.bit();
    }
}

/// Returns true if the read can be served. Every node that is required to acknowledge *saved* writes must
/// have confirmed the primary since the read began, and must have all the entries that the primary inherited.
pub(crate) fn can_reply(config: &Config, state: &ModelState) -> bool {
    let Some(read) = state.read else { return false };
    let node = state.node(read.copy);
    if read.answered || !node.is_serving() || node.config_epoch != read.epoch {
        return false;
    }
    if config.has_fault(ProtocolFault::ReadByMajorityOfCopies) {
        return 1 + read.confirmed.count_ones() as usize > config.copies / 2;
    }
    let waited_for = required_acks(config, state, read.copy, read.epoch);
    waited_for.iter().all(|(copy, _)| read.confirmed & copy.bit() != 0)
        && safe_offset(config, state, read.copy) >= usize::from(node.floor)
}

/// Replies with all safely replicated writes. A value that was returned to a client must not be lost, so it
/// counts as saved from now on.
pub(crate) fn reply(config: &Config, state: &mut ModelState) {
    let Some(read) = &mut state.read else { return };
    read.answered = true;
    let QuorumRead { copy, must_show, .. } = *read;
    if config.has_fault(ProtocolFault::ReadByMajorityOfCopies) {
        state.broken.read_missed |= !state.node(copy).log.starts_with(&must_show);
        return;
    }
    let safe = safe_offset(config, state, copy);
    let node = state.node_mut(copy);
    node.floor = node.floor.max(safe as u8);
    let shown =
        if config.has_fault(ProtocolFault::ReadShowsUnsaved) { node.log } else { node.log.prefix(safe) };
    state.broken.read_missed |= !shown.starts_with(&must_show);
    state.report_saved(shown);
}
