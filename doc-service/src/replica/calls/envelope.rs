//! The envelope in which HTTP, the JSON WebSocket, `docs:control` and MCP carry commands. A transport removes
//! its own fields, such as a correlation id, and passes the rest to [`CommandEnvelope::parse`].

use serde::Deserialize;
use serde_json::{Value, json};
use shared::limits::API_COMMANDS_MAX;
use utoipa::ToSchema;

use super::call::{ApiTask, Base, Idempotency, WriteOp};
use super::commands::pointer;
use super::revision::Revision;
use super::schemas::AnyCommand;
use super::{ApiCall, Problem};
use crate::auth::Claims;

/// Commands to run atomically, with the conditions under which they run.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"commands": [{"do": "type", "cell": "B2", "text": "=A2*2"}]}))]
pub struct CommandEnvelope {
    /// The commands, in order. If one is rejected, none are applied.
    // They are parsed when they run, because their type depends on the kind of document.
    #[schema(value_type = Vec<AnyCommand>)]
    pub commands: Vec<Value>,
    /// The locale for parsing numbers and dates, such as `de_DE`.
    pub locale: Option<String>,
    /// A `revision`. The request fails if the document has been edited since then.
    pub if_match: Option<String>,
    /// The `revision` that the offsets or addresses in the commands refer to. They are adjusted to the edits
    /// made since then, and the request fails if it conflicts with those.
    pub base: Option<String>,
    /// An arbitrary string. Repeated requests with the same key are applied only once.
    #[schema(min_length = 1, max_length = 255)]
    pub idempotency_key: Option<String>,
}

impl CommandEnvelope {
    /// Parses an envelope.
    ///
    /// # Errors
    ///
    /// Fails if a field is missing, unknown or invalid, or if there are too many commands.
    pub fn parse(json: Value) -> Result<CommandEnvelope, Problem> {
        let Value::Object(fields) = &json else {
            return Err(Problem::invalid(r#"expected an object such as {"commands": […]}"#));
        };
        // Serde does not report which field is invalid, so each one is tried separately.
        for (name, value) in fields.iter().filter(|(name, _)| *name != "commands") {
            CommandEnvelope::deserialize(json!({ "commands": [], name: value }))
                .map_err(|error| Problem::invalid(error).with_pointer(&pointer(name)))?;
        }
        let envelope = CommandEnvelope::deserialize(json)
            .map_err(|error| Problem::invalid(error).with_pointer("/commands"))?;

        if envelope.commands.len() > API_COMMANDS_MAX {
            let message = format!("a request can contain at most {API_COMMANDS_MAX} commands");
            return Err(Problem::too_large(message));
        }
        Ok(envelope)
    }

    /// Returns the call that runs the commands. A retry is recognized even if it uses another transport.
    ///
    /// # Errors
    ///
    /// Fails if the locale is unknown, or the base or the idempotency key is invalid.
    pub fn into_call(self, claims: &Claims) -> Result<ApiCall, Problem> {
        let CommandEnvelope { commands, locale, if_match, base, idempotency_key } = self;
        let base = base.map(|base| base.parse::<Revision>()).transpose();
        let base = base.map_err(|error| Problem::invalid(error).with_pointer("/base"))?;
        let named_base = base.map(|base| base.to_string()).unwrap_or_default();
        let idempotency = idempotency_key
            .map(|key| {
                Idempotency::new(
                    &key,
                    &[json!([commands, locale]).to_string().as_bytes(), named_base.as_bytes()],
                )
            })
            .transpose()
            .map_err(|problem| problem.with_pointer("/idempotency_key"))?;

        let task = ApiTask::Write(WriteOp::Commands(commands));
        let mut call = ApiCall::new(claims, locale.as_deref(), task)
            .map_err(|problem| problem.with_pointer("/locale"))?;
        // A string that is not a revision matches nothing.
        call.options.if_match = if_match.map(|revision| Vec::from_iter(revision.parse::<Revision>()));
        call.options.idempotency = idempotency;
        call.options.base = base.map(Base::new);
        Ok(call)
    }
}
