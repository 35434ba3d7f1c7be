//! Reads the whole settings of the dnsmasq on a router, with includes and hosts files.

use dnsmasq::files::{Step, Walk};
use dnsmasq::{PathOption, Settings};
use entries::{SettingsFile, Syntax};
use reports::failure::Failure;
use resolver_control::ssh::RouterShell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The settings of a router, without the copy.
#[derive(Default)]
pub struct RouterSettings {
    /// The user's files. Those that OpenWrt generates are left out.
    pub files: Vec<SettingsFile>,
    /// All options, also the generated ones.
    pub options: Settings,
}

impl RouterSettings {
    /// Reads them now. `note` gets a sentence for each file that is too large.
    pub async fn read(shell: &RouterShell, note: &dyn Fn(&str)) -> Result<Self, Failure> {
        let mut reader = Reader {
            shell,
            note,
            listed: BTreeSet::new(),
            sizes: BTreeMap::new(),
            file_count: 0,
            bytes: 0,
            found: Self::default(),
        };
        let words = shell.run("find dnsmasq", &["dnsmasq_arguments"]).await?;
        let mut arguments = Settings::of_arguments(words.lines());
        if shell.router.is_openwrt {
            reader
                .add(Path::new("/etc/config/dhcp"), Syntax::Uci)
                .await?;
        } else {
            reader.found.files.push(SettingsFile {
                path: "the arguments of dnsmasq".to_owned(),
                syntax: Syntax::Dnsmasq,
                text: arguments
                    .directives()
                    .map(|option| option.to_string() + "\n")
                    .collect(),
                is_writable: false,
            });
        }
        if !arguments.has_path(PathOption::ConfFile) {
            arguments.extend(Settings::of_file(&format!("conf-file={MAIN_FILE}")));
        }

        let mut walk = Walk::new(&arguments);
        while let Some(step) = walk.next() {
            match step {
                Step::Read(path, content) => {
                    let Some(syntax) = Syntax::of_dnsmasq(content) else {
                        continue;
                    };
                    if let Some(text) = reader.add(&path, syntax).await?
                        && syntax == Syntax::Dnsmasq
                    {
                        walk.include(&path, Settings::of_file(&text).directives().cloned());
                    }
                }
                Step::List(directory) => {
                    reader.list(&directory.path).await?;
                    let files = reader
                        .sizes
                        .keys()
                        .filter(|file| file.parent() == Some(&directory.path));
                    walk.enter(&directory, files.cloned());
                }
                Step::Cycle(_) => {}
            }
        }
        reader.found.options = walk.options();
        Ok(reader.found)
    }
}

struct Reader<'a> {
    shell: &'a RouterShell,
    note: &'a dyn Fn(&str),
    listed: BTreeSet<PathBuf>,
    /// The files that the listings have shown.
    sizes: BTreeMap<PathBuf, usize>,
    file_count: usize,
    bytes: usize,
    found: RouterSettings,
}

impl Reader<'_> {
    /// Learns the size of a file, or those of the files in a directory. Each path takes at most one call of SSH.
    async fn list(&mut self, path: &Path) -> Result<(), Failure> {
        if self.sizes.contains_key(path) || !self.listed.insert(path.to_owned()) {
            return Ok(());
        }
        let path = path.to_string_lossy();
        let listing = self
            .shell
            .run(&format!("read {path}"), &["list_files", &path])
            .await?;
        for line in listing.lines() {
            if let Some((size, file)) = line.trim_start().split_once(' ')
                && !file.contains(COPY)
            {
                self.sizes
                    .insert(file.into(), size.parse().unwrap_or(usize::MAX));
            }
        }
        Ok(())
    }

    /// Adds a file, and returns its text; `None` if it is missing, too large or a part of the copy.
    async fn add(&mut self, path: &Path, syntax: Syntax) -> Result<Option<String>, Failure> {
        self.list(path).await?;
        let Some(&size) = self.sizes.get(path) else {
            return Ok(None);
        };
        self.file_count += 1;
        if self.file_count > FILES_MAX || self.bytes > BYTES_MAX {
            let why = format!(
                "they have more than {FILES_MAX} files or {} MiB",
                BYTES_MAX >> 20
            );
            return Err(self.shell.failure("read the settings", &why));
        }

        let path = &*path.to_string_lossy();
        if size > FILE_BYTES_MAX {
            if !self.is_generated(path) {
                (self.note)(&format!(
                    "{path} stays as it is, because it has more than {} MiB",
                    FILE_BYTES_MAX >> 20
                ));
            }
            return Ok(None);
        }

        let bytes = self
            .shell
            .run_for_bytes(&format!("read {path}"), &["show_files", path])
            .await?;
        self.bytes += bytes.len();
        let text = String::from_utf8_lossy(&bytes);
        if !self.is_generated(path) {
            self.found.files.push(SettingsFile {
                path: path.to_owned(),
                syntax,
                text: text.to_string(),
                // Other bytes would not survive the way back.
                is_writable: text.as_bytes() == bytes && !text.contains('\0'),
            });
        }
        Ok(Some(text.into_owned()))
    }

    /// Whether the file is in memory, so that a program writes it after each boot.
    fn is_generated(&self, path: &str) -> bool {
        let var = if self.shell.router.is_openwrt {
            "/var/"
        } else {
            "/var/run/"
        };
        ["/tmp/", "/run/", var]
            .iter()
            .any(|directory| path.starts_with(directory))
    }
}

pub(super) const MAIN_FILE: &str = "/etc/dnsmasq.conf";

/// A part of the path of each file of the receiver.
const COPY: &str = "router-hosts-copy";

/// A larger file is a block list. The shell of a small router must hold a file in memory to replace it.
const FILE_BYTES_MAX: usize = 2 << 20;
const BYTES_MAX: usize = 32 << 20;
const FILES_MAX: usize = 256;
