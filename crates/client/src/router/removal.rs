//! Runs `router remove`, which turns the router's copy into settings of its own.

use super::settings::{MAIN_FILE, RouterSettings};
use super::{destination, kind_of_copy};
use crate::export::Names;
use crate::keeping::{self, DnsmasqLayout, OwnSettings};
use crate::{Client, Observer, RequestKey, View};
use dns_compare::{Comparison, Questions, SavedAnswers, Server, Source};
use dnsmasq::{PathOption, Value};
use entries::Syntax;
use hosts::Owner;
use reports::failure::{Failure, reasons};
use reports::router::RouterRemoved;
use reports::{Csv, Page, Report, escape_controls};
use resolver_control::ssh::RouterShell;
use resolver_control::{Edit, Target as _, Transaction};
use resolver_export::Resolver;
use resolver_export::kept::{self, DnsmasqNames};
use serde::Serialize;
use std::collections::BTreeSet;
use std::path::Path;

/// Removes the router with this name or address. One with a copy keeps the names, unless `drop_names` is set.
pub async fn remove(
    name: &str,
    drop_names: bool,
    client: &mut Client,
    observer: &impl Observer,
) -> Result<Removal, Failure> {
    if !drop_names {
        let router = client.router(name).await?;
        // Without a host key, no node has delivered a copy.
        if kind_of_copy(&router).is_some() && !router.host_key.is_empty() {
            let login = RouterShell::open(destination(&router)?, None).await;
            let shell = login.map_err(|failure| {
                failure.hint("the router needs your login to keep the names; if it is gone, add --drop-names")
            })?;
            let hosts = shell.run("read the copy", &["copied_hosts"]).await?;
            if !hosts.is_empty() {
                return Box::pin(remove_and_keep_names(&shell, hosts, client, observer)).await;
            }
        }
    }
    let _spinner = observer.spinner("removing the router");
    let router = client.remove_router(name, &RequestKey::random()?).await?;
    Ok(Removal { router, kept: None })
}

/// Restarts dnsmasq with the new settings before the copy goes, so that the router has the names after a failure at any step.
async fn remove_and_keep_names(
    shell: &RouterShell,
    hosts: String,
    client: &mut Client,
    observer: &impl Observer,
) -> Result<Removal, Failure> {
    let directives = shell.run("read the copy", &["copied_directives"]).await?;
    shell.check().await?;
    let outdated = outdated_entries(&shell.router.name, client).await?;
    let settings = disable(&outdated, shell, observer).await?;

    let mut names = Names::read(View::default(), client).await?;
    // The router may be at another site than the node that has answered.
    names.select_by(hosts.as_bytes())?;
    let rules = settings
        .options
        .only(|directive| matches!(directive.value(), Value::Rule(_)));
    let own = OwnSettings {
        owner: Owner::of_router(&shell.router.name),
        files: &settings.files,
        rules: &rules,
        outdated: &outdated,
        followed: None,
    };
    let mut export = keeping::missing_entries(names, Resolver::Dnsmasq, &own, observer)?;
    // These rules keep the other types of a name from the upstream servers.
    let lines = directives.split_inclusive('\n');
    export.extend(lines.filter(|line| line.starts_with("server=")));
    let edits = edits(DnsmasqNames::of_export(&export), &settings, shell).await?;

    let spinner = observer.spinner("keeping the names");
    let progress = |done, total| spinner(&format!("asking the router: {done} of {total}"));
    let server = Server {
        address: shell.router.address,
        rate_limit: None,
    };
    let copy = [
        ("the hosts of the copy".to_owned(), hosts),
        ("the records of the copy".to_owned(), directives),
    ];
    let own = settings
        .files
        .into_iter()
        .map(|file| (file.path, file.text));
    let sources: Vec<_> = copy
        .into_iter()
        .chain(own)
        .map(|(file, text)| Source { file, text })
        .collect();
    let earlier = SavedAnswers::ask(server, Questions::of(&sources), &progress)
        .await
        .map_err(|cause| Failure::of(reasons::RESOLVER_SILENT, cause))?;

    spinner("keeping the names");
    apply(shell, &edits).await?;
    let files = Transaction::new(edits).paths();

    // The settings stay after a failure from here on: the copy may be gone.
    spinner("removing the router");
    let removed = client
        .remove_router(&shell.router.name, &RequestKey::random()?)
        .await;
    let mut router = removed.map_err(|failure| {
        failure.hint("the router has the names in its own settings now: correct the cause, then run the command again")
    })?;
    // No node may have reached the receiver, or its removal may have left dnsmasq stopped.
    shell.run("remove the receiver", &["remove"]).await?;
    shell.restart().await?;
    router.steps.clear();

    let comparison = earlier.compare(server, &progress).await;
    Ok(Removal {
        router,
        kept: Some(Kept { files, comparison }),
    })
}

/// The keys of the router's entries that its receiver has yet to disable.
async fn outdated_entries(router: &str, client: &mut Client) -> Result<BTreeSet<String>, Failure> {
    let nodes = client.status_without_hashes().await?.answer.nodes;
    let reports = nodes.into_iter().flat_map(|node| node.following);
    let own = reports.filter(|report| report.router == router);
    Ok(own.flat_map(|report| report.outdated).collect())
}

/// Disables the `outdated` entries, and returns the settings afterwards.
async fn disable(
    outdated: &BTreeSet<String>,
    shell: &RouterShell,
    observer: &impl Observer,
) -> Result<RouterSettings, Failure> {
    let settings = RouterSettings::read(shell, &|text| observer.note(text)).await?;
    let edits = keeping::disabling(&settings.files, outdated)?;
    let transaction = Transaction::new(edits.into_iter().map(keeping::file_edit));
    if transaction.is_empty() {
        return Ok(settings);
    }
    shell.refuse_pending_edits(&transaction.paths()).await?;
    transaction.apply(shell).await?;
    RouterSettings::read(shell, &|_| {}).await
}

/// The edits that add the names.
async fn edits(
    mut names: DnsmasqNames,
    settings: &RouterSettings,
    shell: &RouterShell,
) -> Result<Vec<Edit>, Failure> {
    let options = &settings.options;
    let reservations = settings
        .files
        .iter()
        .filter(|file| matches!(file.syntax, Syntax::DhcpHosts | Syntax::Ethers));
    let reservations: Vec<_> = reservations.map(|file| file.text.as_str()).collect();
    names.leave_out_present(options, &reservations.join("\n"));

    let layout = if shell.router.is_openwrt {
        DnsmasqLayout::OpenWrt
    } else if options
        .paths_of(PathOption::ConfDir)
        .any(|path| Some(path) == Path::new(kept::DNSMASQ_FILE).parent())
    {
        DnsmasqLayout::Files(kept::DNSMASQ_FILE)
    } else {
        DnsmasqLayout::Files(MAIN_FILE)
    };
    keeping::dnsmasq_edits(names, layout, options, shell).await
}

/// Writes the files, and restarts dnsmasq. After a failure, the router has its earlier files, copy and permission to edit.
async fn apply(shell: &RouterShell, edits: &[Edit]) -> Result<(), Failure> {
    let transaction = Transaction::new(edits.to_vec());
    shell.refuse_pending_edits(&transaction.paths()).await?;
    let records = shell.run("read the copy", &["copied_records"]).await?;

    // Until the router is removed, its follower could take a kept name for an outdated entry.
    let allowance = shell.read(Path::new(RouterShell::ALLOW_EDITS_FILE)).await?;
    if allowance.is_some() {
        shell.set_edits(false).await?;
    }

    let Err(mut failure) = transaction.apply(shell).await else {
        return Ok(());
    };
    if allowance.is_some()
        && let Err(further) = shell.set_edits(true).await
    {
        failure.message = format!("{}; {}", failure.message, further.message);
    }
    if let Err(further) = restore_records(shell, edits, &records).await {
        failure.message = format!("{}; {}", failure.message, further.message);
    }
    Err(failure)
}

/// Gives the copy the aliases back that it has yielded to the edits. No node may be there to send them again.
async fn restore_records(
    shell: &RouterShell,
    edits: &[Edit],
    records: &str,
) -> Result<(), Failure> {
    // The last file has the aliases. If it could not be restored, dnsmasq would have them twice.
    if let Some(edit) = edits.last()
        && shell.read(&edit.path).await? == edit.before
    {
        shell
            .run("restore the copy", &["restore_records", records])
            .await?;
    }
    Ok(())
}

/// Report of `router remove`.
#[derive(Serialize)]
pub struct Removal {
    #[serde(flatten)]
    router: RouterRemoved,
    #[serde(skip_serializing_if = "Option::is_none")]
    kept: Option<Kept>,
}

#[derive(Serialize)]
struct Kept {
    files: Vec<String>,
    #[serde(flatten)]
    comparison: Comparison,
}

impl Report for Removal {
    const CSV: Csv = RouterRemoved::CSV;

    fn table(&self, page: Page) -> String {
        let mut text = self.router.table(page);
        if let Some(Kept { files, comparison }) = &self.kept {
            if !files.is_empty() {
                text += &format!("The router keeps the names in {}.\n", files.join(" and "));
            }
            text += &format!("{comparison}\n");
            for difference in &comparison.differences {
                text += &escape_controls(&format!("  {difference}\n"));
            }
        }
        text
    }

    fn done(&self) -> Option<String> {
        self.router.done()
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}
