//! Asks the server why it is not saving the edits on the visible page.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use rustidocs_runtime::time::Instant;

use super::Driver;
use crate::session::limits::HEALTH_WAIT;
use crate::session::saving::SaveProgress;
use crate::session::status::Outage;

pub(super) type HealthCheck = BoxFuture<'static, Option<Outage>>;

impl Driver {
    pub(super) fn check_health_if_overdue(&mut self) {
        if self.is_hidden || self.health_check.is_some() || Instant::now() < self.health_check_at {
            return;
        }
        if self.room.saving.progress(!self.room.pending.is_empty(), self.now_ms()) == SaveProgress::Late {
            let directory = Arc::clone(&self.context.directory);
            self.health_check = Some(Box::pin(async move { directory.outage().await }));
        }
    }

    pub(super) fn on_health_checked(&mut self, outage: Option<Outage>) {
        self.room.outage = outage;
        self.health_check = None;
        self.health_check_at = Instant::now() + HEALTH_WAIT;
    }
}
