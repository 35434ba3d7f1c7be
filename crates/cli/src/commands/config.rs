//! Runs `router-hosts config`: shows and checks settings.

use super::with_settings;
use crate::args::Config;
use crate::output::{Checked, Shown};
use client::flags::Global;
use client::load_tls;
use client::output::Output;
use client::settings::{Settings, Sourced};
use reports::failure::{Failure, reasons};
use std::path::Path;
use std::process::ExitCode;

pub(super) fn run(command: Config, global: &Global) -> ExitCode {
    match command {
        Config::Show => with_settings(global, |settings, output| output.report(&shown(settings))),
        #[cfg(feature = "node")]
        Config::OwnNode(command) => super::own_node::config::run(command, global),
        #[cfg(not(feature = "node"))]
        Config::Check => with_settings(global, |settings, output| check(settings, None, output)),
    }
}

fn shown(settings: &Settings) -> Shown {
    let Settings {
        file,
        server,
        cert,
        key,
        ca,
        format,
        session: _, // a secret
        state: _,
    } = settings;
    let mut shown = Shown {
        file: file.as_deref().map(text),
        settings: Vec::new(),
    };
    let nodes = (!server.value.is_empty()).then(|| nodes(server).join(","));
    shown.add("server", nodes, server.source);
    for (key, Sourced { value, source }) in [("cert", cert), ("key", key), ("ca", ca)] {
        shown.add(key, value.as_deref().map(text), source);
    }
    let Sourced { value, source } = format;
    shown.add(
        "format",
        value.map(|format| format.as_str().to_owned()),
        source,
    );
    shown
}

/// Checks all files that a call needs, without a call. `node_config` is the configuration of a node that was checked.
pub(super) fn check(
    settings: &Settings,
    node_config: Option<String>,
    output: &Output,
) -> Result<(), Failure> {
    if settings.server.value.is_empty() {
        return Err(settings.no_server());
    }
    let tls = load_tls(settings)?;
    let Some(own) = tls.own() else {
        return Err(Failure::of(
            reasons::NO_CERTIFICATE,
            "no client certificate is configured",
        ));
    };
    tls.check_own()
        .map_err(|error| Failure::of(error.row(), error))?;
    if let Some(key) = settings.key.value.as_deref() {
        warn_if_readable(key, output);
    }
    output.report(&Checked {
        server: nodes(&settings.server),
        certificate: Some(text(&own.path)),
        identity: own.identity.clone(),
        certificate_expires_at: Some(own.not_after.to_string()),
        node_config,
    })
}

/// Warns if other users can read the client's key.
fn warn_if_readable(key: &Path, output: &Output) {
    use std::os::unix::fs::PermissionsExt as _;
    const OTHERS: u32 = 0o077;
    if let Ok(found) = std::fs::metadata(key)
        && found.permissions().mode() & OTHERS != 0
    {
        let key = key.display();
        output.note(&format!(
            "warning: other users can read the key {key}: run `chmod 600 {key}`"
        ));
    }
}

fn nodes(server: &Sourced<Vec<client::endpoint::Endpoint>>) -> Vec<String> {
    server.value.iter().map(ToString::to_string).collect()
}

pub(super) fn text(path: impl AsRef<Path>) -> String {
    path.as_ref().display().to_string()
}
