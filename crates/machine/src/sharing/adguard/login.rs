//! Gets the login of an AdGuard Home, tries it, and stores it for the service.

use super::failed_call;
use crate::User;
use crate::system::files::unusable;
use crate::system::{own_node::config_path, remove_file};
use identity::new_file::NewFile;
use node_config::config::SharedRewrites;
use node_config::image::system_directory;
use reports::failure::{Failure, reasons};
use resolving::adguard::{Api, ApiError, Login};
use std::fs::{File, Permissions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Access to an instance.
pub(crate) struct Session {
    pub(crate) api: Api,
    /// The accepted `USER:PASSWORD`; `None` if the instance has no login.
    pub(crate) login: Option<String>,
}

/// Logs in if the instance demands it: with the `given` file, else with the stored login, else with a typed one.
pub(crate) async fn open(
    table: &SharedRewrites,
    given: Option<&Path>,
    is_on_this_machine: bool,
    user: &impl User,
) -> Result<Session, Failure> {
    let url = &table.url;
    if let Some(session) = attempt(url, None).await? {
        return Ok(session);
    }
    refuse_glinet(url).await?;
    let mut cause = ApiError::LoginNeeded;
    if given.is_none()
        && let Some(stored) = stored(table)?
    {
        if let Some(session) = attempt(url, Some(stored)).await? {
            return Ok(session);
        }
        cause = ApiError::LoginRefused;
    }

    if !is_on_this_machine && url.starts_with("http:") {
        user.tell(&format!(
            "warning: {url} has no TLS, so others in the network can read the password. Prefer https, or a node on that machine.\n"
        ));
    }
    let line = match given {
        Some(path) => File::open(path)
            .and_then(text_of)
            .map_err(|cause| unreadable(path, &cause))?,
        None if user.is_present() => {
            let name = user
                .line(&format!("User name of AdGuard Home at {url}: "))
                .await?;
            let password = user.secret("Password (stays on this machine): ").await?;
            format!("{}:{password}", name.trim())
        }
        None => return Err(failed_call(url, &cause)),
    };
    let session = attempt(url, Some(line)).await?;
    session.ok_or_else(|| failed_call(url, &ApiError::LoginRefused))
}

async fn refuse_glinet(url: &str) -> Result<(), Failure> {
    let mut api = Api::new(url, None).map_err(|cause| failed_call(url, &cause))?;
    // A proxy may pass on only the API, and the login reports any other failure.
    if api.is_of_glinet().await == Ok(true) {
        return Err(failed_call(url, &ApiError::Glinet));
    }
    Ok(())
}

/// As [`open`], without a question.
pub(super) async fn with_stored(table: &SharedRewrites) -> Result<Api, Failure> {
    match attempt(&table.url, stored(table)?).await? {
        Some(session) => Ok(session.api),
        None => Err(failed_call(&table.url, &ApiError::LoginRefused)),
    }
}

/// Writes the login for those who may read the configuration. Returns the file.
pub(crate) fn store(table: &SharedRewrites, line: &str) -> Result<PathBuf, Failure> {
    let path = own_file(table);
    let write = || {
        let service = config_path().metadata()?;
        let new = create_beside(&path)?;
        new.file().write_all(line.as_bytes())?;
        fchown(new.file(), Some(service.uid()), Some(service.gid()))?;
        new.file()
            .set_permissions(Permissions::from_mode(service.mode() & 0o640))?;
        new.rename(&path)?
    };
    write().map_err(|cause| unusable(&path, cause))?;
    Ok(path)
}

/// Deletes what [`store`] has written. A file of the user stays.
pub(crate) fn delete(table: &SharedRewrites) -> Result<(), Failure> {
    let path = own_file(table);
    remove_file(&path)
        .map(drop)
        .map_err(|cause| unusable(&path, cause))
}

/// The line in the login file of `table`. Root sends only a file with the owner of that table.
pub(crate) fn stored(table: &SharedRewrites) -> Result<Option<String>, Failure> {
    let path = table.login_file.clone().unwrap_or_else(|| own_file(table));
    if !path.exists() {
        return Ok(None);
    }
    let read = || {
        let file = File::open(&path)?;
        if file.metadata()?.uid() != config_path().metadata()?.uid() {
            return Ok(None);
        }
        text_of(file).map(Some)
    };
    let line = read().map_err(|cause| unreadable(&path, &cause))?;
    Ok(line.filter(|line| Login::parse(line).is_some()))
}

/// Makes one call. `None` if the instance wants another login.
async fn attempt(url: &str, line: Option<String>) -> Result<Option<Session>, Failure> {
    let mut login = None;
    if let Some(line) = &line {
        let malformed = || {
            Failure::usage("the login of AdGuard Home is incomplete: give one line USER:PASSWORD")
        };
        login = Some(Login::parse(line).ok_or_else(malformed)?);
        if recent_refusals() >= REFUSALS_MAX {
            let message = format!(
                "AdGuard Home has refused {REFUSALS_MAX} logins, and would block this machine after more"
            );
            return Err(Failure::of(reasons::RESOLVER_SETUP, message)
                .hint("run the command again in a minute"));
        }
    }
    let mut api = Api::new(url, login).map_err(|cause| failed_call(url, &cause))?;
    match api.list().await {
        Ok(_) => Ok(Some(Session { api, login: line })),
        Err(ApiError::LoginNeeded) => Ok(None),
        Err(ApiError::LoginRefused) => {
            count_refusal().map_err(|cause| unusable(&refusals_file(), cause))?;
            Ok(None)
        }
        Err(cause) => Err(failed_call(url, &cause)),
    }
}

/// The refused logins of all commands, which is the length of a file.
fn recent_refusals() -> u64 {
    let Ok(file) = refusals_file().metadata() else {
        return 0;
    };
    let age = file.modified().ok().and_then(|time| time.elapsed().ok());
    if age.is_some_and(|age| age < REFUSAL_MEMORY) {
        file.len()
    } else {
        0
    }
}

fn count_refusal() -> io::Result<()> {
    let path = refusals_file();
    let new = create_beside(&path)?;
    new.file().set_len(recent_refusals() + 1)?;
    new.rename(&path)?
}

fn refusals_file() -> PathBuf {
    system_directory().join(".refused-logins")
}

/// The name has the scheme, so that a login for HTTPS is never sent without TLS.
fn own_file(table: &SharedRewrites) -> PathBuf {
    let (scheme, _) = table.url.split_once(':').unwrap_or_default();
    system_directory().join(format!("adguard-{scheme}-{}.login", table.id()))
}

fn create_beside(path: &Path) -> io::Result<NewFile> {
    // A killed run may have left this file.
    let temporary = path.with_extension("tmp");
    remove_file(&temporary)?;
    NewFile::create(temporary, 0o600)
}

fn text_of(file: File) -> io::Result<String> {
    let text = io::read_to_string(file.take(LOGIN_BYTES_MAX + 1))?;
    if text.len() as u64 > LOGIN_BYTES_MAX {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    Ok(text)
}

fn unreadable(path: &Path, cause: &io::Error) -> Failure {
    Failure::usage(format!(
        "cannot read the login in {}: {cause}",
        path.display()
    ))
}

const LOGIN_BYTES_MAX: u64 = 1024;

/// By default, AdGuard Home blocks an address for 15 minutes after five refused logins in a minute. One may be the node's.
const REFUSALS_MAX: u64 = 3;
const REFUSAL_MEMORY: Duration = Duration::from_secs(60);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_for_https_is_not_that_for_http() {
        let file = |url: &str| {
            own_file(&SharedRewrites {
                url: url.to_owned(),
                login_file: None,
                is_resolver: false,
                short_names: dns::ShortNames::default(),
            })
        };
        assert_ne!(file("https://shed"), file("http://shed"));
    }
}
