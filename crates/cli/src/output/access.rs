//! Reports of `cert list` and `cluster invite --cancel`.

use super::{Page, Report};
use client::output::table::{Columns, columns, header, record, records};
use client::{Access, OpenInvitation};
use serde::Serialize;

/// Report of `cert list`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct AccessList(pub(crate) Access);

/// The fields of an invitation.
const INVITATION: [&str; 5] = ["id", "name", "role", "ends_at", "created_by"];

impl Report for AccessList {
    fn table(&self, page: Page) -> String {
        let Access {
            certificates,
            invitations,
            has_unknown_clients,
        } = &self.0;
        let layout = |header| Columns {
            header,
            flowing: &["NAME", "CREATED BY"],
            spare: &[],
        };
        let rows = certificates.iter().map(|holder| {
            let until = match (&holder.valid_until, holder.state) {
                (Some(end), _) => end.split('T').next().unwrap_or_default(),
                (None, "revoked") => "-",
                (None, _) if holder.dns_key.is_some() => "-",
                (None, _) => "unknown",
            };
            let role = holder
                .dns_key
                .as_ref()
                .map_or(holder.role.as_str(), |_| "DNS key");
            let row = [&holder.name, role, until, holder.state];
            row.map(str::to_owned).into()
        });
        let mut text = columns(
            page,
            layout(&["NAME", "ROLE", "VALID UNTIL", "STATE"]),
            rows,
        );
        if !invitations.is_empty() {
            let header = &["INVITATION", "NAME", "ROLE", "ENDS", "CREATED BY"];
            let rows = invitations.iter().map(|one| record(&INVITATION, one));
            text += "\n";
            text += &columns(page, layout(header), rows);
        }
        if *has_unknown_clients {
            text +=
                "\nClients with certificates made by hand are listed only if they are revoked.\n";
        }
        text
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = ["identity", "name", "role", "valid_until", "state"];
        let holders = self.0.certificates.iter().map(|one| record(&fields, one));
        let invitations = self.0.invitations.iter().map(|one| {
            let mut row = record(&["id", "name", "role", "ends_at"], one);
            row.push("invited".to_owned());
            row
        });
        let header = header(&["id", "name", "role", "valid_until", "state"]);
        [header]
            .into_iter()
            .chain(holders)
            .chain(invitations)
            .collect()
    }
}

/// Report of `cluster invite --cancel`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct InvitationCancelled {
    pub(crate) cancelled: OpenInvitation,
}

impl Report for InvitationCancelled {
    fn done(&self) -> Option<String> {
        Some("the invitation is cancelled".to_owned())
    }

    fn table(&self, _: Page) -> String {
        cancelled_line(&self.cancelled)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&INVITATION, [&self.cancelled])
    }
}

pub(super) fn cancelled_line(OpenInvitation { id, name, role, .. }: &OpenInvitation) -> String {
    match name {
        Some(name) => format!("cancelled invitation {id} for the {role} {name}\n"),
        None => format!("cancelled invitation {id} for any {role}\n"),
    }
}
