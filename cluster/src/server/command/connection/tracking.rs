//! CLIENT TRACKING, CACHING, TRACKINGINFO and GETREDIR.

use std::sync::atomic::Ordering;

use crate::command::{Args, CommandError, Reply, Result, bail, ensure};
use crate::server::command::SessionContext;
use crate::server::tracking::{Tracking, TrackingMode};

/// Maximum number of prefixes per client.
const PREFIXES_MAX: usize = 1_024;

/// Maximum prefix length, in bytes.
const PREFIX_BYTES_MAX: usize = 1_024;

/// CLIENT TRACKING options.
#[derive(Default)]
struct Options<'a> {
    /// ID of the client that receives the invalidation messages, or 0 for the calling client.
    redirect: u64,
    prefixes: Vec<&'a [u8]>,
    bcast: bool,
    optin: bool,
    optout: bool,
    noloop: bool,
}

impl<'a> Options<'a> {
    fn parse(context: &SessionContext<'_>, args: &Args<'a>) -> Result<Options<'a>> {
        let mut options = Options::default();
        args.for_each_option(3, |name, values| {
            match name {
                b"redirect" => {
                    let at = values.index()?;
                    ensure!(options.redirect == 0, "ERR A client can only redirect to a single other client");
                    let client =
                        u64::try_from(args.int(at)?).ok().and_then(|id| context.node.clients.get(id));
                    let unknown = "ERR The client ID you want redirect to does not exist";
                    options.redirect = client.ok_or(CommandError::from_static(unknown))?.id;
                }
                b"prefix" => options.prefixes.push(values.bytes()?),
                b"bcast" => options.bcast = true,
                b"optin" => options.optin = true,
                b"optout" => options.optout = true,
                b"noloop" => options.noloop = true,
                _ => return Err(CommandError::Syntax),
            }
            Ok(())
        })?;
        Ok(options)
    }

    /// Returns the mode, if the options are compatible with each other and the current mode.
    fn mode(&self, old: Option<TrackingMode>) -> Result<TrackingMode> {
        let switch = |what: &str| {
            CommandError::owned(format!(
                "ERR You can't switch {what} before disabling tracking for this client, and then re-enabling it with a different mode."
            ))
        };
        if !self.bcast && !self.prefixes.is_empty() {
            bail!("ERR PREFIX option requires BCAST mode to be enabled");
        }
        if old.is_some_and(|old| (old == TrackingMode::Broadcast) != self.bcast) {
            return Err(switch("BCAST mode on/off"));
        }
        match (self.bcast, self.optin, self.optout, old) {
            (true, false, false, _) => Ok(TrackingMode::Broadcast),
            (true, ..) => {
                Err(CommandError::from_static("ERR OPTIN and OPTOUT are not compatible with BCAST"))
            }
            (_, true, true, _) => {
                Err(CommandError::from_static("ERR You can't specify both OPTIN mode and OPTOUT mode"))
            }
            (_, true, _, Some(TrackingMode::OptOut)) | (_, _, true, Some(TrackingMode::OptIn)) => {
                Err(switch("OPTIN/OPTOUT mode"))
            }
            (_, true, ..) => Ok(TrackingMode::OptIn),
            (_, _, true, _) => Ok(TrackingMode::OptOut),
            _ => Ok(TrackingMode::Reads),
        }
    }

    /// Rejects prefixes that exceed the limit, overlap each other, or overlap a prefix in `old`.
    fn check_prefixes(&self, old: &[Vec<u8>]) -> Result {
        let is_long = self.prefixes.iter().any(|prefix| prefix.len() > PREFIX_BYTES_MAX);
        if is_long || old.len() + self.prefixes.len() > PREFIXES_MAX {
            bail!(
                "ERR A client can have at most {PREFIXES_MAX} prefixes of up to \
                 {PREFIX_BYTES_MAX} bytes each."
            );
        }
        for (index, prefix) in self.prefixes.iter().enumerate() {
            let old = old.iter().map(|other| ("an existing", &other[..]));
            let mut others =
                old.chain(self.prefixes[index + 1..].iter().map(|other| ("another provided", *other)));
            if let Some((kind, other)) =
                others.find(|(_, other)| other.starts_with(prefix) || prefix.starts_with(other))
            {
                let (prefix, other) = (prefix.escape_ascii(), other.escape_ascii());
                bail!(
                    "ERR Prefix '{prefix}' overlaps with {kind} prefix '{other}'. Prefixes for a single client must not overlap."
                );
            }
        }
        Ok(())
    }
}

/// `CLIENT TRACKING ON|OFF [REDIRECT id] [PREFIX prefix]… [BCAST] [OPTIN] [OPTOUT] [NOLOOP]`: if tracking is
/// already enabled, ON adds the given prefixes and replaces all other options.
pub(super) fn tracking(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let mut options = Options::parse(context, &args)?;
    if args.is_keyword(2, "off") {
        context.session.stop_tracking();
        return reply.finish(Reply::OK);
    }
    ensure!(args.is_keyword(2, "on"), CommandError::Syntax);
    if options.bcast && context.in_transaction() {
        // This takes every partition lock, and the transaction may hold one.
        bail!("ERR CLIENT TRACKING with BCAST cannot run in a transaction");
    }
    let session = &mut *context.session;
    let mode = options.mode(session.tracking.as_ref().map(|old| old.mode))?;
    options.check_prefixes(&prefixes(session.tracking.as_ref()))?;
    if options.bcast && options.prefixes.is_empty() {
        options.prefixes.push(b"");
    }
    let client = &session.client;
    client.redirect.store(options.redirect, Ordering::Relaxed);
    client.redirect_is_broken.store(false, Ordering::Relaxed);
    client.tracks.store(true, Ordering::Relaxed);
    let tracking = session.tracking.get_or_insert_with(|| Tracking::new(context.node, client, mode));
    tracking.mode = mode;
    tracking.pushes.ignores_own.store(options.noloop, Ordering::Relaxed);
    let mut prefixes = tracking.pushes.prefixes.write();
    prefixes.extend(options.prefixes.iter().map(|prefix| prefix.to_vec()));
    client.prefixes.store(prefixes.len(), Ordering::Relaxed);
    reply.finish(Reply::OK)
}

fn prefixes(tracking: Option<&Tracking>) -> Vec<Vec<u8>> {
    tracking.map(|tracking| tracking.pushes.prefixes.read().iter().cloned().collect()).unwrap_or_default()
}

/// `CLIENT CACHING YES|NO`
pub(super) fn caching(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let tracking = context.session.tracking.as_mut().ok_or(CommandError::from_static(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
    ))?;
    let (word, mode, option) = match () {
        () if args.is_keyword(2, "yes") => ("YES", TrackingMode::OptIn, "OPTIN"),
        () if args.is_keyword(2, "no") => ("NO", TrackingMode::OptOut, "OPTOUT"),
        () => return Err(CommandError::Syntax),
    };
    if tracking.mode != mode {
        bail!("ERR CLIENT CACHING {word} is only valid when tracking is enabled in {option} mode.");
    }
    tracking.caching = true;
    reply.finish(Reply::OK)
}

/// `CLIENT TRACKINGINFO`
pub(super) fn info(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let tracking = context.session.tracking.as_ref();
    let flags = tracking.map_or(vec!["off"], |Tracking { mode, caching, pushes }| {
        let flags = [
            (true, "on"),
            (*mode == TrackingMode::Broadcast, "bcast"),
            (*mode == TrackingMode::OptIn, "optin"),
            (*mode == TrackingMode::OptIn && *caching, "caching-yes"),
            (*mode == TrackingMode::OptOut, "optout"),
            (*mode == TrackingMode::OptOut && *caching, "caching-no"),
            (pushes.ignores_own.load(Ordering::Relaxed), "noloop"),
            (context.session.client.redirect_is_broken.load(Ordering::Relaxed), "broken_redirect"),
        ];
        flags.into_iter().filter_map(|(is_set, flag)| is_set.then_some(flag)).collect()
    });
    let prefixes = prefixes(tracking);
    reply.map(3);
    reply.field("flags").set(flags.len());
    flags.iter().for_each(|flag| reply.bulk(flag.as_bytes()));
    getredir(context, args, reply.field("redirect"))?;
    reply.field("prefixes").bulks(prefixes);
    Ok(())
}

/// `CLIENT GETREDIR`
pub(super) fn getredir(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.session.client.redirect_id())
}
