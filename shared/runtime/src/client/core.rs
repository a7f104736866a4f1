//! Delivers payloads to the right node, following redirects and retrying after lost connections.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::address::Address;
use super::backoff::Backoff;
use super::capabilities::CapabilityCache;
use super::command::{Command, Route};
use super::config::ClientConfig;
use super::connection::{Failure, LinkRequest};
use super::error::ClientError;
use super::nodes::{Lane, Nodes};
use super::redirect::{self, RetryDecision};
use super::topology::{self, Topology};
use crate::rng::Rng;
use crate::task;
use crate::time::{Duration, Instant, sleep_until};
use shared::resp::{ServerError, Value, write};

/// Number of redirects to follow without delay. Further redirects are subject to backoff.
const REDIRECTIONS_AT_ONCE: usize = 4;

/// State shared by all parts of a client.
#[derive(Debug)]
pub(crate) struct Core {
    pub(crate) config: Arc<ClientConfig>,
    pub(crate) topology: Topology,
    pub(crate) nodes: Nodes,
    pub(crate) capabilities: CapabilityCache,
    rng: Mutex<Rng>,
}

/// A command or transaction to deliver.
#[derive(Debug)]
pub(crate) struct Payload {
    bytes: Bytes,
    replies: usize,
    shape: PayloadKind,
    route: Route,
    idempotent: bool,
}

/// How a payload's commands are grouped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PayloadKind {
    /// One or more commands. If any is rejected, the payload counts as rejected.
    Series,
    /// A transaction: MULTI … EXEC.
    Transaction,
}

/// Selects the connection to use for each attempt.
pub(crate) trait LaneSelector {
    /// A guard that is held during an attempt and dropped if the attempt fails.
    type Guard;

    /// Selects the connection for an attempt on this node.
    fn choose(&self, node: &Address) -> (Lane, Self::Guard);
}

/// A plain lane always selects itself.
impl LaneSelector for Lane {
    type Guard = ();

    fn choose(&self, _: &Address) -> (Lane, ()) {
        (*self, ())
    }
}

/// Result of a successful delivery.
#[derive(Debug)]
pub(crate) struct DeliveryResult<P> {
    /// The command's reply, or the replies in the EXEC result.
    pub(crate) values: Vec<Value>,
    /// The guard from the successful attempt.
    pub(crate) guard: P,
    /// The node that replied.
    pub node: Address,
    /// Id of the connection that the payload was sent on.
    pub(crate) connection: u64,
}

impl Payload {
    /// Creates a single-command payload.
    pub(crate) fn command(command: &Command) -> Payload {
        let payload = Payload::new(PayloadKind::Series, command.route.clone(), command.to_request(), 1);
        Payload { idempotent: command.is_idempotent(), ..payload }
    }

    /// Wraps these commands in MULTI and EXEC, sent as one batch to the slot's owner.
    pub(crate) fn transaction(route: Route, commands: &[Command]) -> Payload {
        const FRAME_BYTES: usize = 64;
        let bytes = commands.iter().map(Command::request_bytes).sum::<usize>() + FRAME_BYTES;
        let mut out = BytesMut::with_capacity(bytes);
        write::request_fast(&mut out, &[b"MULTI"]);
        commands.iter().for_each(|command| command.write_to(&mut out));
        write::request_fast(&mut out, &[b"EXEC"]);
        let idempotent = commands.iter().all(Command::is_idempotent);
        Payload { idempotent, ..Payload::encoded_transaction(route, out.freeze(), commands.len() + 2) }
    }

    /// Wraps an idempotent transaction that is already encoded, from MULTI to EXEC.
    pub(crate) fn encoded_transaction(route: Route, bytes: Bytes, replies: usize) -> Payload {
        Payload::new(PayloadKind::Transaction, route, bytes, replies)
    }

    fn new(shape: PayloadKind, route: Route, bytes: Bytes, replies: usize) -> Payload {
        Payload { bytes, replies, shape, route, idempotent: true }
    }

    /// Creates a payload of read-only commands, sent as one batch to the slot's owner.
    pub(crate) fn read_batch(route: Route, commands: &[Command]) -> Payload {
        let mut out = BytesMut::with_capacity(commands.iter().map(Command::request_bytes).sum());
        commands.iter().for_each(|command| command.write_to(&mut out));
        Payload::new(PayloadKind::Series, route, out.freeze(), commands.len())
    }

    pub(crate) fn request(&self, asking: bool, timeout: Duration) -> LinkRequest {
        let bytes = if asking {
            let mut out = BytesMut::new();
            write::request(&mut out, &["ASKING"]);
            out.extend_from_slice(&self.bytes);
            out.freeze()
        } else {
            self.bytes.clone()
        };
        let replies = self.replies + usize::from(asking);
        LinkRequest { bytes, replies, timeout, only_on: None }
    }
}

impl Core {
    /// Starts the client core. Until the first refresh, the slot map contains only the first seed.
    pub(crate) fn start(config: ClientConfig) -> Result<Arc<Core>, ClientError> {
        let first = config.seeds.first().cloned().ok_or(ClientError::NoSeeds)?;
        let config = Arc::new(config);
        let refresh_wanted = Arc::new(Notify::new());
        let core = Arc::new(Core {
            topology: Topology::new(first, Arc::clone(&refresh_wanted)),
            nodes: Nodes::new(Arc::clone(&config), Arc::clone(&refresh_wanted)),
            capabilities: CapabilityCache::default(),
            rng: Mutex::new(Rng::from_system()),
            config,
        });
        task::spawn(topology::refresh_loop(
            Arc::downgrade(&core),
            refresh_wanted,
            core.config.refresh_interval,
        ));
        Ok(core)
    }

    /// Routes a payload to the right node, following `MOVED` and `ASK` redirects. Failed attempts that had no
    /// effect are retried with backoff until the deadline.
    pub(crate) async fn deliver<E: LaneSelector>(
        &self,
        payload: &Payload,
        lanes: &E,
    ) -> Result<DeliveryResult<E::Guard>, ClientError> {
        self.deliver_until(payload, lanes, Instant::now() + self.config.call_deadline).await
    }

    /// Like [`Core::deliver`], with a custom deadline.
    pub(crate) async fn deliver_until<E: LaneSelector>(
        &self,
        payload: &Payload,
        lanes: &E,
        deadline: Instant,
    ) -> Result<DeliveryResult<E::Guard>, ClientError> {
        if payload.route == Route::Cross {
            return Err(ClientError::CrossSlot);
        }
        let mut backoff = Backoff::new(self.config.backoff_min, self.config.backoff_max);
        let mut ask: Option<Address> = None;
        let mut redirections = 0;
        loop {
            let asking = ask.is_some();
            let Some(node) = ask.take().or_else(|| self.target(&payload.route)) else {
                self.wait_before_retry("no node owns the slot", &mut backoff, deadline).await?;
                continue;
            };
            let (lane, guard) = lanes.choose(&node);
            let request = payload.request(asking, self.config.reply_deadline);
            let why = match self.nodes.link(&node, lane).send(request, deadline).await {
                Ok(mut reply) => {
                    if asking {
                        reply.values.remove(0);
                    }
                    let rejection = match interpret_replies(reply.values, payload.shape, &node)? {
                        Outcome::Done(values) => {
                            return Ok(DeliveryResult { values, guard, node, connection: reply.connection });
                        }
                        Outcome::Rejected(rejection) => rejection,
                    };
                    redirections += 1;
                    let at_once =
                        redirections <= REDIRECTIONS_AT_ONCE && !matches!(payload.route, Route::Node(_));
                    match RetryDecision::classify(&rejection, &node) {
                        RetryDecision::Moved(slot, owner) => {
                            self.topology.record_owner(slot, owner);
                            if at_once {
                                continue;
                            }
                        }
                        RetryDecision::Ask(importer) => {
                            ask = Some(importer);
                            if at_once {
                                continue;
                            }
                        }
                        RetryDecision::NotPrimary | RetryDecision::Later => {}
                        RetryDecision::Final => return Err(rejection.into()),
                    }
                    rejection.to_string()
                }
                Err(Failure::NotSent(why)) => why,
                Err(Failure::Unknown(why)) if payload.idempotent => why,
                Err(failure) => return Err(failure.into_error(&node)),
            };
            drop(guard);
            self.wait_before_retry(&why, &mut backoff, deadline).await?;
        }
    }

    /// A random number below `bound`, or 0 if `bound` is 0.
    pub(crate) fn random_below(&self, bound: usize) -> usize {
        self.rng.lock().below(bound as u64) as usize
    }

    /// Returns the next backoff delay.
    pub(crate) fn next_delay(&self, backoff: &mut Backoff) -> Duration {
        backoff.next_delay(&mut self.rng.lock())
    }

    pub(crate) fn target(&self, route: &Route) -> Option<Address> {
        let map = self.topology.map();
        match route {
            Route::Slot(slot) => map.owner(*slot).cloned(),
            Route::Node(node) => Some(node.clone()),
            Route::Any => {
                map.shards().get(self.random_below(map.shards().len())).map(|shard| shard.primary.clone())
            }
            Route::Cross => None,
        }
    }

    /// Requests a slot map refresh and backs off before the next attempt. Fails if the deadline would pass
    /// first.
    async fn wait_before_retry(
        &self,
        why: &str,
        backoff: &mut Backoff,
        deadline: Instant,
    ) -> Result<(), ClientError> {
        self.topology.request_refresh();
        let again = Instant::now() + self.next_delay(backoff);
        if again >= deadline {
            return Err(ClientError::Deadline(why.to_owned()));
        }
        sleep_until(again).await;
        Ok(())
    }
}

impl Drop for Core {
    fn drop(&mut self) {
        // Wake the refresh task so that it detects the dropped core and exits.
        self.topology.request_refresh();
    }
}

enum Outcome {
    Done(Vec<Value>),
    /// The server rejected the payload, which had no effect.
    Rejected(ServerError),
}

/// Interprets the replies to a payload.
fn interpret_replies(
    mut values: Vec<Value>,
    shape: PayloadKind,
    node: &Address,
) -> Result<Outcome, ClientError> {
    if shape != PayloadKind::Transaction {
        return Ok(match values.iter().find_map(Value::as_error) {
            Some(error) => Outcome::Rejected(error.clone()),
            None => Outcome::Done(values),
        });
    }
    let executed = values.pop().unwrap_or(Value::Null);
    let multi = values.first().and_then(Value::as_error);
    let first_error = values.iter().find_map(Value::as_error).cloned();
    if let (Some(error), true) = (multi, values.iter().any(|value| value.as_error().is_none())) {
        // Without MULTI, the server executed each command individually.
        return Err(ClientError::Unknown(format!("{node} rejected MULTI: {error}")));
    }
    match (executed, first_error) {
        (Value::Array(values), None) => Ok(Outcome::Done(values)),
        (Value::Error(_), Some(error)) if RetryDecision::classify(&error, node) == RetryDecision::Final => {
            Err(ClientError::Discarded(error))
        }
        (Value::Error(_), Some(error)) => Ok(Outcome::Rejected(error)),
        (Value::Error(error), None) => Ok(Outcome::Rejected(redirect::exec_abort_reason(error))),
        (other, _) => Err(ClientError::unexpected_reply("EXEC", &other)),
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    fn values(texts: &[&'static str]) -> Vec<Value> {
        let value = |text: &&'static str| match text.strip_prefix('-') {
            Some(error) => Value::Error(ServerError::new(error.as_bytes())),
            None if *text == "[]" => Value::Array(Vec::new()),
            None => Value::Simple(Bytes::from_static(text.as_bytes())),
        };
        texts.iter().map(value).collect()
    }

    fn outcome_of(texts: &[&'static str]) -> Result<Outcome, ClientError> {
        interpret_replies(values(texts), PayloadKind::Transaction, &Address::new("h", 1))
    }

    #[test]
    fn classifies_transaction_outcomes() {
        assert!(matches!(outcome_of(&["OK", "QUEUED", "[]"]), Ok(Outcome::Done(_))));
        let moved = outcome_of(&["OK", "-MOVED 1 h:2", "-EXECABORT no"]);
        assert!(matches!(moved, Ok(Outcome::Rejected(error)) if error.code() == "MOVED"));
        let moved = outcome_of(&["OK", "QUEUED", "-MOVED 1 h:2"]);
        assert!(matches!(moved, Ok(Outcome::Rejected(error)) if error.code() == "MOVED"));
        assert!(matches!(
            outcome_of(&["OK", "-ERR unknown command", "-EXECABORT no"]),
            Err(ClientError::Discarded(_))
        ));
        let full = outcome_of(&[
            "OK",
            "QUEUED",
            "-EXECABORT Transaction discarded because of: MISCONF Errors writing",
        ]);
        assert!(matches!(full, Ok(Outcome::Rejected(error)) if error.code() == "MISCONF"));
        let loading = outcome_of(&["-LOADING", "-LOADING", "-ERR EXEC without MULTI"]);
        assert!(matches!(loading, Ok(Outcome::Rejected(error)) if error.code() == "LOADING"));
    }

    #[test]
    fn outcome_is_unknown_if_multi_is_rejected() {
        let error = outcome_of(&["-LOADING", "OK", "-ERR EXEC without MULTI"]);
        assert!(matches!(error, Err(ClientError::Unknown(_))));
    }
}
