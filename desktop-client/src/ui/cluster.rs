//! The admin dialog that lists the servers in the storage cluster.

use std::rc::Rc;

use adw::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::cluster::{ClusterReport, MachineReport, ReplicaReport};
use shared::limits::SLOTS;

use super::panel::{Panel, PanelResult, Rows, format_date_time, row};
use crate::i18n::tr;
use crate::session::Api;

struct ClusterDialog {
    state: Rows,
    machines: Rows,
}

/// Opens the server list.
pub fn open(around: (&adw::ApplicationWindow, Api)) {
    let page = adw::PreferencesPage::new();
    let parts =
        ClusterDialog { state: Rows::add_to(&page, ""), machines: Rows::add_to(&page, tr("Servers")) };
    Panel::open(around, tr("Cluster"), (660, 480), &page, parts).run(async |panel| panel.read().await);
}

impl Panel<ClusterDialog> {
    async fn read(self: &Rc<Self>) -> PanelResult {
        let ClusterReport { machines, risk, last_backup, problems } = self.api.get("/cluster").await?;
        let backup =
            last_backup.map(|time| tr!("Last backup: {time}.", time = format_date_time(time.as_millis())));
        let refresh = self.button(tr("Refresh"), tr("Refresh"), async |panel| Box::pin(panel.read()).await);
        let summary = row(
            risk.as_deref().unwrap_or(tr("The cluster can survive the loss of any one server.")),
            backup.as_deref().unwrap_or(tr("No backups on record.")),
            [refresh.upcast()],
        );
        let problems = problems.iter().map(|problem| {
            let row = row(&problem.message, &problem.advice, []);
            row.add_css_class("error");
            row
        });
        self.parts.state.set(std::iter::once(summary).chain(problems));
        self.parts.machines.set(machines.iter().map(machine_row));
        Ok(())
    }
}

fn machine_row(machine: &MachineReport) -> adw::ActionRow {
    let copies = machine.replicas.iter().map(|ReplicaReport { of, lag_bytes }| match lag_bytes {
        Some(lag) => tr!("replica of {of}, {lag} bytes behind", of, lag),
        None => tr!("replica of {of}, disconnected", of),
    });
    let facts = std::iter::once(tr!("{count} of {all} slots", count = machine.slots, all = SLOTS))
        .chain(copies)
        .collect::<Vec<_>>()
        .join(" · ");
    let state = gtk::Label::new(Some(if machine.is_up { tr("running") } else { tr("not responding") }));
    state.add_css_class(if machine.is_up { "dim-label" } else { "error" });
    row(&machine.name, &facts, [state.upcast()])
}
