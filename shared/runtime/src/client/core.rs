//! Delivery of a payload to the node that must execute it. It follows redirects, and tries again after lost
//! connections.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::address::Address;
use super::backoff::Backoff;
use super::capabilities::KnownCapabilities;
use super::command::{Command, Route};
use super::config::ClientConfig;
use super::connection::{Failure, Request};
use super::error::ClientError;
use super::nodes::{Lane, Nodes};
use super::redirect::{self, Refusal};
use super::topology::{self, Topology};
use crate::rng::Rng;
use crate::task;
use crate::time::{Duration, Instant, sleep_until};
use shared::resp::{ServerError, Value, write};

/// Number of redirects that are followed at once. From then on there is a wait before each.
const REDIRECTIONS_AT_ONCE: usize = 4;

/// State that all parts of a client share.
#[derive(Debug)]
pub(crate) struct Core {
    pub(crate) config: Arc<ClientConfig>,
    pub(crate) topology: Topology,
    pub(crate) nodes: Nodes,
    pub(crate) capabilities: KnownCapabilities,
    rng: Mutex<Rng>,
    refresh_wanted: Arc<Notify>,
}

/// The payload of a delivery: a command or a transaction.
#[derive(Debug)]
pub(crate) struct Payload {
    bytes: Bytes,
    replies: usize,
    shape: Shape,
    route: Route,
    idempotent: bool,
    blocks: Duration,
}

/// The relation between the commands of a payload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shape {
    /// One command.
    One,
    /// Several commands. If one of them is refused, the payload counts as refused.
    Series,
    /// A transaction: MULTI … EXEC.
    Transaction,
}

/// Chooses the connection to a node for each attempt.
pub(crate) trait LaneChoice {
    /// A value that is kept during an attempt. If the attempt fails, it is dropped.
    type Guard;

    /// The connection for an attempt at this node.
    fn choose(&self, node: &Address) -> (Lane, Self::Guard);
}

/// Always chooses this lane.
pub(crate) struct FixedLane(pub(crate) Lane);

impl LaneChoice for FixedLane {
    type Guard = ();

    fn choose(&self, _: &Address) -> (Lane, ()) {
        (self.0, ())
    }
}

/// Always chooses this lane, and notes the node that an attempt used.
pub(crate) struct NotedLane(pub(crate) Lane);

impl LaneChoice for NotedLane {
    type Guard = Address;

    fn choose(&self, node: &Address) -> (Lane, Address) {
        (self.0, node.clone())
    }
}

/// Result of a successful delivery.
#[derive(Debug)]
pub(crate) struct Delivered<P> {
    /// The reply to a command, or the replies in the result of EXEC.
    pub(crate) values: Vec<Value>,
    /// The value of the attempt that succeeded.
    pub(crate) guard: P,
    /// Number of the connection that carried it.
    pub(crate) connection: u64,
}

impl Payload {
    /// A payload of one command.
    pub(crate) fn command(command: &Command) -> Payload {
        Payload {
            bytes: command.to_request(),
            replies: 1,
            shape: Shape::One,
            route: command.route().clone(),
            idempotent: command.is_idempotent(),
            blocks: command.blocking_time(),
        }
    }

    /// A payload of MULTI, these commands and EXEC. It is sent in one piece to the owner of the slot.
    pub(crate) fn transaction(route: Route, commands: &[Command]) -> Payload {
        const FRAME_BYTES: usize = 64;
        let bytes = commands.iter().map(Command::request_bytes).sum::<usize>() + FRAME_BYTES;
        let mut out = BytesMut::with_capacity(bytes);
        write::request(&mut out, &["MULTI"]);
        commands.iter().for_each(|command| command.write_to(&mut out));
        write::request(&mut out, &["EXEC"]);
        Payload {
            bytes: out.freeze(),
            replies: commands.len() + 2,
            shape: Shape::Transaction,
            route,
            idempotent: commands.iter().all(Command::is_idempotent),
            blocks: Duration::ZERO,
        }
    }

    /// A payload of commands that only read. It is sent in one piece to the owner of the slot.
    pub(crate) fn series(route: Route, commands: &[Command]) -> Payload {
        let mut out = BytesMut::with_capacity(commands.iter().map(Command::request_bytes).sum());
        commands.iter().for_each(|command| command.write_to(&mut out));
        Payload {
            bytes: out.freeze(),
            replies: commands.len(),
            shape: Shape::Series,
            route,
            idempotent: true,
            blocks: Duration::ZERO,
        }
    }

    pub(crate) fn request(&self, asking: bool, timeout: Duration) -> Request {
        let mut request = Request {
            bytes: self.bytes.clone(),
            replies: self.replies,
            timeout: timeout + self.blocks,
            only_on: None,
        };
        if asking {
            let mut bytes = BytesMut::with_capacity(self.bytes.len() + 16);
            write::request(&mut bytes, &["ASKING"]);
            bytes.extend_from_slice(&self.bytes);
            request.bytes = bytes.freeze();
            request.replies += 1;
        }
        request
    }
}

impl Core {
    /// Starts the core of a client. Its slot map knows only the first seed until the first update.
    pub(crate) fn start(config: ClientConfig) -> Result<Arc<Core>, ClientError> {
        let first = config.seeds.first().cloned().ok_or(ClientError::NoSeeds)?;
        let config = Arc::new(config);
        let refresh_wanted = Arc::new(Notify::new());
        let core = Arc::new(Core {
            topology: Topology::new(first, Arc::clone(&refresh_wanted)),
            nodes: Nodes::new(Arc::clone(&config), Arc::clone(&refresh_wanted)),
            capabilities: KnownCapabilities::default(),
            rng: Mutex::new(Rng::from_system()),
            refresh_wanted: Arc::clone(&refresh_wanted),
            config,
        });
        task::spawn(topology::keep_fresh(
            Arc::downgrade(&core),
            refresh_wanted,
            core.config.refresh_interval,
        ));
        Ok(core)
    }

    /// Delivers a payload to the node of its route. Follows `MOVED` and `ASK`. Tries again, with growing
    /// waits, after errors that had no effect, until the deadline.
    pub(crate) async fn deliver<E: LaneChoice>(
        &self,
        payload: &Payload,
        lanes: &E,
    ) -> Result<Delivered<E::Guard>, ClientError> {
        self.deliver_until(payload, lanes, Instant::now() + self.config.call_deadline + payload.blocks).await
    }

    /// Delivers a payload like [`Core::deliver`], with a deadline of its own.
    pub(crate) async fn deliver_until<E: LaneChoice>(
        &self,
        payload: &Payload,
        lanes: &E,
        deadline: Instant,
    ) -> Result<Delivered<E::Guard>, ClientError> {
        if payload.route == Route::Cross {
            return Err(ClientError::CrossSlot);
        }
        let mut backoff = Backoff::new(self.config.backoff_min, self.config.backoff_max);
        let mut ask: Option<Address> = None;
        let mut redirections = 0;
        loop {
            let asking = ask.is_some();
            let Some(node) = ask.take().or_else(|| self.target(&payload.route)) else {
                self.wait("nobody owns the slot", &mut backoff, deadline).await?;
                continue;
            };
            let (lane, guard) = lanes.choose(&node);
            let request = payload.request(asking, self.config.reply_deadline);
            let why = match self.nodes.link(&node, lane).send(request, deadline).await {
                Ok(mut reply) => {
                    if asking {
                        reply.values.remove(0);
                    }
                    let refusal = match outcome(reply.values, payload.shape, &node)? {
                        Outcome::Done(values) => {
                            return Ok(Delivered { values, guard, connection: reply.connection });
                        }
                        Outcome::Refused(refusal) => refusal,
                    };
                    redirections += 1;
                    let at_once =
                        redirections <= REDIRECTIONS_AT_ONCE && !matches!(payload.route, Route::Node(_));
                    match Refusal::of(&refusal, &node) {
                        Refusal::Moved(slot, owner) => {
                            self.topology.learn(slot, owner);
                            if at_once {
                                continue;
                            }
                        }
                        Refusal::Ask(importer) => {
                            ask = Some(importer);
                            if at_once {
                                continue;
                            }
                        }
                        Refusal::NotPrimary | Refusal::Later => {}
                        Refusal::Final => return Err(refusal.into()),
                    }
                    refusal.to_string()
                }
                Err(Failure::NotSent(why)) => why,
                Err(Failure::Unknown(why)) if payload.idempotent => why,
                Err(failure) => return Err(failure.into_error(&node)),
            };
            drop(guard);
            self.wait(&why, &mut backoff, deadline).await?;
        }
    }

    /// A random number below `bound`, or 0 if `bound` is 0.
    pub(crate) fn random_below(&self, bound: usize) -> usize {
        self.rng.lock().below(bound as u64) as usize
    }

    /// The next waiting time of a backoff.
    pub(crate) fn next_wait(&self, backoff: &mut Backoff) -> Duration {
        backoff.wait(&mut self.rng.lock())
    }

    fn target(&self, route: &Route) -> Option<Address> {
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

    /// Requests a new slot map, and waits before the next attempt. Returns an error if the deadline comes
    /// first.
    async fn wait(&self, why: &str, backoff: &mut Backoff, deadline: Instant) -> Result<(), ClientError> {
        self.topology.request_refresh();
        let again = Instant::now() + self.next_wait(backoff);
        if again >= deadline {
            return Err(ClientError::Deadline(why.to_owned()));
        }
        sleep_until(again).await;
        Ok(())
    }
}

impl Drop for Core {
    fn drop(&mut self) {
        // Wakes the task that updates the map. It finds that the core is gone, and ends.
        self.refresh_wanted.notify_one();
    }
}

enum Outcome {
    Done(Vec<Value>),
    /// The server refused the payload, which had no effect.
    Refused(ServerError),
}

/// Interprets the replies to a payload.
fn outcome(mut values: Vec<Value>, shape: Shape, node: &Address) -> Result<Outcome, ClientError> {
    if shape != Shape::Transaction {
        return Ok(match values.iter().find_map(Value::as_error) {
            Some(error) => Outcome::Refused(error.clone()),
            None => Outcome::Done(values),
        });
    }
    let executed = values.pop().unwrap_or(Value::Null);
    let multi = values.first().and_then(Value::as_error);
    let first_error = values.iter().find_map(Value::as_error).cloned();
    if let (Some(error), true) = (multi, values.iter().any(|value| value.as_error().is_none())) {
        // Without MULTI, the server has executed each command on its own.
        return Err(ClientError::Unknown(format!("{node} refused MULTI: {error}")));
    }
    match (executed, first_error) {
        (Value::Array(values), None) => Ok(Outcome::Done(values)),
        (Value::Error(_), Some(error)) if Refusal::of(&error, node) == Refusal::Final => {
            Err(ClientError::Discarded(error))
        }
        (Value::Error(_), Some(error)) => Ok(Outcome::Refused(error)),
        (Value::Error(error), None) => Ok(Outcome::Refused(redirect::cause(error))),
        (other, _) => Err(ClientError::unexpected("EXEC", &other)),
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

    fn of(texts: &[&'static str]) -> Result<Outcome, ClientError> {
        outcome(values(texts), Shape::Transaction, &Address::new("h", 1))
    }

    #[test]
    fn a_transaction_is_done_refused_or_discarded() {
        assert!(matches!(of(&["OK", "QUEUED", "[]"]), Ok(Outcome::Done(_))));
        let moved = of(&["OK", "-MOVED 1 h:2", "-EXECABORT no"]);
        assert!(matches!(moved, Ok(Outcome::Refused(error)) if error.code() == "MOVED"));
        let moved = of(&["OK", "QUEUED", "-MOVED 1 h:2"]);
        assert!(matches!(moved, Ok(Outcome::Refused(error)) if error.code() == "MOVED"));
        assert!(matches!(
            of(&["OK", "-ERR unknown command", "-EXECABORT no"]),
            Err(ClientError::Discarded(_))
        ));
        let full =
            of(&["OK", "QUEUED", "-EXECABORT Transaction discarded because of: MISCONF Errors writing"]);
        assert!(matches!(full, Ok(Outcome::Refused(error)) if error.code() == "MISCONF"));
        let loading = of(&["-LOADING", "-LOADING", "-ERR EXEC without MULTI"]);
        assert!(matches!(loading, Ok(Outcome::Refused(error)) if error.code() == "LOADING"));
    }

    #[test]
    fn commands_without_their_multi_may_have_happened() {
        let error = of(&["-LOADING", "OK", "-ERR EXEC without MULTI"]);
        assert!(matches!(error, Err(error) if error.may_have_happened()));
    }
}
