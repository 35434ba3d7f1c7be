//! Runs `router remove`, which can turn the router's copy into settings of its own.

use super::settings::{MAIN_FILE, RouterSettings};
use super::{destination, kind_of_copy};
use crate::{Client, Observer, RequestKey};
use dns_compare::{Comparison, Questions, SavedAnswers, Server, Source};
use dnsmasq::{PathOption, SYSTEM_HOSTS};
use migrate::entries::{Syntax, UCI_FILE, move_to_uci};
use reports::failure::{Failure, reasons};
use reports::router::RouterRemoved;
use reports::{Csv, Page, Report, escape_controls};
use resolver_control::ssh::RouterShell;
use resolver_control::{Edit, Target as _, Transaction};
use resolver_export::kept::{self, DnsmasqNames};
use serde::Serialize;
use std::path::Path;

/// Removes the router with this name or address.
pub async fn remove(
    name: &str,
    keep_names: bool,
    client: &mut Client,
    observer: &impl Observer,
) -> Result<Removal, Failure> {
    if !keep_names {
        let _spinner = observer.spinner("removing the router");
        let router = client.remove_router(name, &RequestKey::random()?).await?;
        return Ok(Removal { router, kept: None });
    }
    let router = client.router(name).await?;
    if kind_of_copy(&router).is_none() {
        let message = format!(
            "the router {} has no copy of the names that it could keep",
            router.name
        );
        return Err(Failure::of(reasons::ROUTER_UNSUITABLE, message)
            .hint("enter the names of `router-hosts host list` there, and omit --keep-names"));
    }
    let shell = RouterShell::open(destination(&router)?, None).await?;
    remove_and_keep_names(&shell, client, observer).await
}

/// Restarts dnsmasq with the new settings before the copy goes, so that the router has the names after a failure at any step.
async fn remove_and_keep_names(
    shell: &RouterShell,
    client: &mut Client,
    observer: &impl Observer,
) -> Result<Removal, Failure> {
    let settings = RouterSettings::read(shell, &|text| observer.note(text)).await?;
    let hosts = shell.run("read the copy", &["copied_hosts"]).await?;
    let directives = shell.run("read the copy", &["copied_directives"]).await?;
    if hosts.is_empty() {
        return Err(shell.failure(
            "keep the names",
            "it has no copy of them; see `router-hosts router list`",
        ));
    }
    shell.check().await?;
    let names = DnsmasqNames::of_files(&hosts, &directives);
    let edits = edits(names, &settings, shell).await?;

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
    let paths = edits.iter().map(|edit| edit.path.display().to_string());
    let files = paths.collect();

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

/// The edits that add the names. OpenWrt gets no new file, which its jail and a firmware upgrade would leave out.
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

    let mut uci_edit = None;
    let additions = if shell.router.is_openwrt {
        if let Some(text) = shell.read(Path::new(UCI_FILE)).await? {
            uci_edit = Some(Edit {
                path: UCI_FILE.into(),
                after: Some(move_to_uci(&text, &mut names.hosts, &mut names.directives)),
                before: Some(text),
            });
        }
        names.in_system_files(options.reads(Path::new(SYSTEM_HOSTS)))
    } else if options
        .paths_of(PathOption::ConfDir)
        .any(|path| Some(path) == Path::new(kept::DNSMASQ_FILE).parent())
    {
        names.in_own_files(kept::DNSMASQ_FILE)
    } else {
        names.in_own_files(MAIN_FILE)
    };

    let mut edits = Vec::new();
    for (path, lines) in additions {
        let before = shell.read(Path::new(path)).await?;
        let after = kept::appended(before.as_deref().unwrap_or_default(), &lines);
        edits.push(Edit {
            path: path.into(),
            before,
            after: Some(after),
        });
    }
    edits.extend(uci_edit);
    Ok(edits)
}

/// Writes the files, and restarts dnsmasq. After a failure, the router has its earlier files, copy and consent.
async fn apply(shell: &RouterShell, edits: &[Edit]) -> Result<(), Failure> {
    let transaction = Transaction::new(edits.to_vec());
    shell.refuse_pending_edits(&transaction.paths()).await?;
    let records = shell.run("read the copy", &["copied_records"]).await?;

    // Until the router is removed, its follower could take a kept name for an outdated entry.
    let consent = shell.read(Path::new(RouterShell::CONSENT_FILE)).await?;
    if consent.is_some() {
        shell.set_consent(false).await?;
    }

    let Err(mut failure) = transaction.apply(shell).await else {
        return Ok(());
    };
    if consent.is_some()
        && let Err(further) = shell.set_consent(true).await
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
