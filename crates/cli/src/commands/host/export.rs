//! Runs `export` and `host export`: writes a file atomically, and reports what it leaves out.

mod yaml;

use super::all_hosts;
use crate::args::host::{Export, ExportKind};
use client::atomic_file::replace;
use client::export::{Names, note_losses};
use client::output::{Output, to_stderr};
use client::{Answer, Client, View};
use hosts::limits::{CHANGE_BYTES_MAX, FILE_BYTES_MAX, IMPORT_ROWS_MAX};
use hosts::{Host, HostFields, counted};
use hosts_formats::{FileFormat, Invalid, ParseFault, parse};
use reports::failure::{Failure, reasons};
use reports::import::Exported;
use resolver_export::Resolver;
use std::path::Path;

/// Runs `export`.
pub(in crate::commands) async fn all(
    arguments: Export,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    if arguments.owner.is_some() && arguments.to != ExportKind::Yaml {
        return Err(Failure::usage("--owner needs --to yaml"));
    }
    let view = super::view(arguments.at, arguments.read, client).await?;
    let file = arguments.output.as_deref();
    let reader = match arguments.to {
        ExportKind::Json => return all_as_json(file, view, client, output).await,
        ExportKind::Yaml => return yaml::run(arguments.owner, file, view, client, output).await,
        ExportKind::Dnsmasq => Resolver::Dnsmasq,
        ExportKind::Pihole => Resolver::PiHole,
        ExportKind::Unbound => Resolver::Unbound,
    };
    let names = Names::read(view, client).await?;
    let revision = names.revision;
    let export = names.render(reader)?;
    write(file, export.text.as_bytes(), revision, output)?;
    note_losses(&export, output);
    output
        .note("settings have no tags and comments: `router-hosts export` without --to saves them");
    Ok(())
}

async fn all_as_json(
    file: Option<&Path>,
    view: View,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let Answer { value, revision } = client.export_all(view).await?;
    warn_of_size(FileFormat::Json, &value);
    write(file, &value, revision, output)?;
    if !output.is_quiet() {
        // The export is already written, so an error is only a message.
        match client.status_without_hashes().await {
            Ok(status) if status.routers.is_empty() && status.access_points.is_empty() => {}
            Ok(_) => {
                output.note("an export has no routers: `router-hosts backup create` saves them")
            }
            Err(failure) => output.warn([format!(
                "the export lacks routers, if there are any: {}",
                failure.message
            )]),
        }
    }
    Ok(())
}

pub(super) async fn run(
    file: Option<&Path>,
    format: FileFormat,
    view: View,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let Answer {
        value: bytes,
        revision,
    } = client.export_hosts(format, view).await?;
    warn_of_size(format, &bytes);
    write(file, &bytes, revision, output)?;
    // The export is already written, so an error is only a message.
    if !output.is_quiet()
        && let Err(failure) = left_out(format, view, client, output).await
    {
        let cause = failure.message;
        output.note(&format!("cannot count what the export leaves out: {cause}"));
    }
    Ok(())
}

fn warn_of_size(format: FileFormat, bytes: &[u8]) {
    if let Some(why) = beyond_one_import(format, bytes) {
        // Also with --quiet: a script that makes backups must not hide it.
        to_stderr(&format!(
            "warning: this export cannot be imported in one piece: {why}; to restore it, split a CSV export into \
             files that each begin with its first line, and import them one after the other\n"
        ));
    }
}

/// Replaces a file atomically and reports that, or writes to standard output.
pub(in crate::commands) fn write(
    file: Option<&Path>,
    bytes: &[u8],
    revision: Option<hosts::Revision>,
    output: &Output,
) -> Result<(), Failure> {
    let Some(path) = file.filter(|path| *path != Path::new("-")) else {
        return client::output::bytes(bytes);
    };
    let flushed = replace(path, bytes).map_err(|cause| {
        Failure::of(
            reasons::OUTPUT_FILE,
            format!("cannot write {}: {cause}", path.display()),
        )
    })?;
    if let Err(cause) = flushed {
        let path = path.display();
        output.note(&format!(
            "warning: {path} is written, but a power cut may restore the previous file: {cause}"
        ));
    }
    if output.is_quiet() {
        return Ok(());
    }
    output.report(&Exported {
        path: path.display().to_string(),
        bytes: bytes.len(),
        revision: revision.map(hosts::Revision::get),
    })
}

/// The limit of an import that this export exceeds.
fn beyond_one_import(format: FileFormat, export: &[u8]) -> Option<String> {
    if export.len() > FILE_BYTES_MAX {
        return Some(format!("it is larger than {} MiB", FILE_BYTES_MAX >> 20));
    }
    if export.len() <= IMPORT_ROWS_MAX * LINE_BYTES_MIN {
        return None;
    }
    match parse(format, export, Invalid::Skip) {
        Ok(parsed) => {
            let bytes: usize = parsed.rows.iter().map(|row| logged_bytes(&row.host)).sum();
            let most = CHANGE_BYTES_MAX >> 20;
            (bytes > CHANGE_BYTES_MAX).then(|| format!("its hosts take more than {most} MiB"))
        }
        Err(errors) => {
            let mut faults = errors.shown.iter().map(|error| &error.fault);
            let has_too_many = faults.any(|fault| matches!(fault, ParseFault::TooManyRows));
            has_too_many.then(|| format!("it has more than {IMPORT_ROWS_MAX} hosts"))
        }
    }
}

/// The shortest line of a host: `::1 a`.
const LINE_BYTES_MIN: usize = 6;

/// An upper bound of the size of a new host in a change: its id, address and field numbers, and its texts.
fn logged_bytes(host: &HostFields) -> usize {
    let names = [&host.hostname].into_iter().chain(&host.aliases);
    let names = names.map(|name| name.as_str());
    let tags = host.tags.iter().map(|tag| tag.as_str());
    let comment = host.comment.iter().map(|comment| comment.as_str());
    let texts = names.chain(tags).chain(comment);
    64 + texts.map(|text| text.len() + 3).sum::<usize>()
}

/// Reports the records, and what else a hosts file cannot contain.
async fn left_out(
    format: FileFormat,
    view: View,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let records = client.all_records(view).await?.len();
    if records > 0 {
        let records = counted(records, "DNS record");
        output.note(&format!(
            "left out: {records}; `router-hosts export` writes hosts and records"
        ));
    }
    if format != FileFormat::Hosts {
        return Ok(());
    }
    let hosts = all_hosts(None, view, client).await?;
    if let Some(lost) = lost(&hosts) {
        output.note(&format!(
            "{lost}: a hosts file cannot contain them; use .json"
        ));
    }
    let with_policy = hosts.iter().filter(|host| host.policy.is_some()).count();
    if with_policy > 0 {
        output.note(&format!(
            "hosts with a site or failover: {with_policy}; a hosts file has only the current answers of one \
             node; use .json"
        ));
    }
    let timed = hosts
        .iter()
        .filter(|host| host.ttl.is_some() || host.expires.is_some())
        .count();
    if timed > 0 {
        output.note(&format!(
            "hosts with a TTL or an expiry time: {timed}; a hosts file has neither; use .json"
        ));
    }
    let reserved = hosts.iter().filter(|host| host.mac.is_some()).count();
    if reserved > 0 {
        output.note(&format!(
            "hosts with a MAC address: {reserved}; a hosts file has none; use .json"
        ));
    }
    Ok(())
}

/// A sentence that counts the hosts and tags left out; `None` if there are none.
fn lost(hosts: &[Host]) -> Option<String> {
    let disabled = hosts.iter().filter(|host| !host.enabled).count();
    let tagged = hosts
        .iter()
        .filter(|host| host.enabled && !host.tags.is_empty());
    let tagged = tagged.count();
    let mut parts = Vec::new();
    match disabled {
        0 => {}
        1 => parts.push("1 disabled host".to_owned()),
        many => parts.push(format!("{many} disabled hosts")),
    }
    match tagged {
        0 => {}
        1 => parts.push("the tags of 1 host".to_owned()),
        many => parts.push(format!("the tags of {many} hosts")),
    }
    if parts.is_empty() {
        return None;
    }
    let verb = if disabled == 1 && tagged == 0 {
        "is"
    } else {
        "are"
    };
    Some(format!("{} {verb} left out", parts.join(" and ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fmt::Write as _;

    fn export(hosts: usize, comment: &str) -> Vec<u8> {
        let mut text = String::new();
        for n in 0..hosts {
            writeln!(text, "10.0.0.1 n{n}.lan{comment}").unwrap();
        }
        text.into_bytes()
    }

    #[test]
    fn an_export_beyond_a_limit_of_imports_is_reported() {
        let comment = format!(" # {}", "c".repeat(1000));
        for (export, why) in [
            (export(IMPORT_ROWS_MAX, ""), None),
            (
                export(IMPORT_ROWS_MAX + 1, ""),
                Some("it has more than 200000 hosts"),
            ),
            (
                export(64_000, &comment),
                Some("its hosts take more than 64 MiB"),
            ),
            (
                vec![0; FILE_BYTES_MAX + 1],
                Some("it is larger than 128 MiB"),
            ),
        ] {
            let found = beyond_one_import(FileFormat::Hosts, &export);
            assert_eq!(found.as_deref(), why);
        }
    }
}
