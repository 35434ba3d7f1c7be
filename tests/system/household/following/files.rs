//! The owner's file of each resolver: its syntax, and how an edit is saved and loaded.

use std::ops::Range;
use std::path::PathBuf;
use std::{fmt, fs};

use super::acts::{ADDRESSES, CNAME, HOSTS, LEASE, NAMES, Source, WILDCARD, stem};
use super::oracle::Entries;
use crate::household::dhcp::mac;
use crate::household::house::House;
use crate::household::invariants::{ensure, until};
use crate::household::note;
use crate::household::steps::{self, Name, Shape};

struct Text {
    syntax: Syntax,
    lines: Vec<String>,
}

#[derive(Clone, Copy)]
enum Syntax {
    Dnsmasq,
    Unbound,
    Uci,
}

impl House {
    /// Replaces the whole file by that of the model.
    pub(crate) fn write_file(&self, source: Source) -> Result<(), String> {
        self.replace_file(source, &self.model.file(source).entries)
    }

    /// OpenWrt has its file also after a reset.
    pub(crate) fn write_blank_file(&self, source: Source) -> Result<(), String> {
        self.replace_file(source, &Entries::new())
    }

    pub(super) fn replace_file(&self, source: Source, entries: &Entries) -> Result<(), String> {
        let mut text = Text::blank(self.syntax(source));
        for (name, data) in entries {
            text.add(name, data);
        }
        self.save(source, &text)
    }

    /// Gives a name this entry, or none. What is disabled stays.
    pub(super) fn edit_file(
        &self,
        source: Source,
        name: Name,
        data: Option<&String>,
    ) -> Result<(), String> {
        let mut text = self.text(source);
        text.delete(name);
        if let Some(data) = data {
            text.add(name, data);
        }
        self.save(source, &text)
    }

    pub(super) fn enable_entry(
        &self,
        source: Source,
        name: Name,
        data: &str,
    ) -> Result<(), String> {
        let mut text = self.text(source);
        text.delete(name);
        let lines = text.find(name, data, uncommented);
        let lines =
            lines.ok_or_else(|| format!("{source} has no disabled entry {name}: {text}"))?;
        for line in &mut text.lines[lines] {
            *line = uncommented(line).unwrap().to_owned();
        }
        self.save(source, &text)
    }

    /// Whether the real file has the model's entry for a name, and no other one.
    pub(super) fn has_right_entry(&self, source: Source, name: Name) -> bool {
        let text = self.text(source);
        let right = self
            .model
            .file(source)
            .entries
            .get(name)
            .map(String::as_str);
        all_data(name).all(|data| text.entry(name, data).is_some() == (right == Some(data)))
    }

    pub(super) fn file_agrees(&self, source: Source) -> Result<(), String> {
        let text = self.text(source);
        let agrees = NAMES
            .into_iter()
            .all(|name| self.has_right_entry(source, name));
        ensure(agrees, || {
            let entries = &self.model.file(source).entries;
            format!("the file of {source} must have {entries:?}, and is: {text}")
        })?;

        let has_comment = text.lines.iter().any(|line| uncommented(line).is_some());
        ensure(!has_comment || self.model.allows_edits(source), || {
            format!("the read-only file of {source} was changed: {text}")
        })
    }

    /// Whether `dns connect` has given the dnsmasq of a box a fallback line for the wildcard.
    pub(super) fn has_fallback_line(&self, source: Source) -> bool {
        let path = self.path(source);
        let Ok(files) = fs::read_dir(path.parent().unwrap()) else {
            return false;
        };
        let line = format!("\naddress=/{WILDCARD}/");
        let mut texts = files.filter_map(|file| fs::read_to_string(file.ok()?.path()).ok());
        texts.any(|text| text.contains(&line))
    }

    /// A box has no file before its first entry.
    fn text(&self, source: Source) -> Text {
        let syntax = self.syntax(source);
        let path = self.path(source);
        if path.exists() {
            Text::new(syntax, &fs::read_to_string(path).unwrap())
        } else {
            Text::blank(syntax)
        }
    }

    fn save(&self, source: Source, text: &Text) -> Result<(), String> {
        let path = self.path(source);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text.to_string()).unwrap();
        match source {
            Source::Node(place) => {
                let restart = format!("systemctl restart {}", self.model.shape.resolver());
                self.on(place).run(&restart).map(drop)
            }
            Source::Router(gate) => {
                let router = self.routers[gate].system();
                // router.md, "Records on the router": dnsmasq does not start until the copy has lost a repeated CNAME.
                if let Err(error) = router.try_run("/etc/init.d/dnsmasq reload") {
                    note(&format!(
                        "on {source}, dnsmasq does not start: {}",
                        error.trim()
                    ));
                    until(|| router.try_run("pidof dnsmasq || /etc/init.d/dnsmasq start"))?;
                }
                Ok(())
            }
        }
    }

    fn path(&self, source: Source) -> PathBuf {
        let root = match source {
            Source::Node(place) => self.dir.join(self.model.name(place)),
            Source::Router(gate) => self.routers[gate].system().flash().to_owned(),
        };
        root.join(match self.syntax(source) {
            Syntax::Dnsmasq => "etc/dnsmasq.d/home.conf",
            Syntax::Unbound => "etc/unbound/unbound.conf.d/home.conf",
            Syntax::Uci => "etc/config/dhcp",
        })
    }

    fn syntax(&self, source: Source) -> Syntax {
        match source {
            Source::Router(_) => Syntax::Uci,
            Source::Node(_) if self.model.shape == Shape::Unbound => Syntax::Unbound,
            Source::Node(_) => Syntax::Dnsmasq,
        }
    }
}

impl Text {
    fn new(syntax: Syntax, text: &str) -> Self {
        let lines = text.lines().map(str::to_owned).collect();
        Self { syntax, lines }
    }

    fn blank(syntax: Syntax) -> Self {
        Self::new(syntax, syntax.head())
    }

    /// A wildcard of OpenWrt is an option of the first section.
    fn add(&mut self, name: Name, data: &str) {
        let position = match (self.syntax, name) {
            (Syntax::Uci, WILDCARD) => self.syntax.head().lines().count(),
            _ => self.lines.len(),
        };
        let entry = Self::new(self.syntax, &self.syntax.entry(name, data));
        self.lines.splice(position..position, entry.lines);
    }

    fn delete(&mut self, name: Name) {
        for data in all_data(name) {
            if let Some(lines) = self.entry(name, data) {
                self.lines.drain(lines);
            }
        }
    }

    fn entry(&self, name: Name, data: &str) -> Option<Range<usize>> {
        self.find(name, data, |line| Some(line))
    }

    /// The last lines that `read` takes for this entry. A comment may follow each.
    fn find(&self, name: Name, data: &str, read: fn(&str) -> Option<&str>) -> Option<Range<usize>> {
        let entry = self.syntax.entry(name, data);
        let count = entry.lines().count();
        let is_equal = |(line, wanted): (&String, &str)| {
            read(line).is_some_and(|line| line.split('#').next().unwrap().trim() == wanted.trim())
        };
        let mut windows = self.lines.windows(count);
        let start = windows.rposition(|lines| lines.iter().zip(entry.lines()).all(is_equal))?;
        Some(start..start + count)
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lines.iter().try_for_each(|line| writeln!(f, "{line}"))
    }
}

/// A disabled line as the owner enables it. Version 0.10.0 has its mark at the beginning.
fn uncommented(line: &str) -> Option<&str> {
    let old = line.strip_prefix("# moved to router-hosts: ");
    old.or(line
        .strip_prefix('#')
        .filter(|line| line.contains(" # router-hosts ")))
}

/// All that the owner can enter for a name.
fn all_data(name: Name) -> impl Iterator<Item = &'static str> {
    let data = match name {
        CNAME => vec![HOSTS[0], HOSTS[1], steps::HOSTS[0]],
        _ => ADDRESSES.to_vec(),
    };
    data.into_iter()
}

impl Syntax {
    /// The lines before the entries.
    fn head(self) -> &'static str {
        match self {
            // Beside an `address=` line, `dns connect` would not add this one.
            Self::Dnsmasq => "local=/lan/\n",
            Self::Unbound => "server:\n",
            Self::Uci => "config dnsmasq\n\toption domain 'lan'\n",
        }
    }

    /// The lines of one entry.
    fn entry(self, name: Name, data: &str) -> String {
        let domain = stem(name);
        match (self, name) {
            (Self::Dnsmasq, WILDCARD) => format!("address=/{domain}/{data}\n"),
            (Self::Dnsmasq, CNAME) => format!("cname={name},{data}\n"),
            (Self::Dnsmasq, LEASE) => format!("dhcp-host={},{data},{name}\n", mac(name)),
            (Self::Dnsmasq, _) => format!("host-record={name},{data}\n"),
            (Self::Unbound, WILDCARD) => {
                format!("local-zone: \"{domain}.\" redirect\nlocal-data: \"{domain}. A {data}\"\n")
            }
            (Self::Unbound, CNAME) => format!("local-data: \"{name}. CNAME {data}.\"\n"),
            (Self::Unbound, _) => format!("local-data: \"{name}. A {data}\"\n"),
            (Self::Uci, WILDCARD) => format!("\tlist address '/{domain}/{data}'\n"),
            (Self::Uci, CNAME) => {
                format!("config cname\n\toption cname '{name}'\n\toption target '{data}'\n")
            }
            (Self::Uci, LEASE) => format!(
                "config host\n\toption name '{}'\n\toption mac '{}'\n\toption ip '{data}'\n",
                name.trim_end_matches(".lan"),
                mac(name)
            ),
            (Self::Uci, _) => {
                format!("config domain\n\toption name '{name}'\n\toption ip '{data}'\n")
            }
        }
    }
}
