//! The owner's file of each resolver: its syntax, and how an edit is saved and loaded.

use std::fs;
use std::path::PathBuf;

use super::acts::{CNAME, LEASE, NAMES, Source, WILDCARD, stem};
use super::last_edits::Entries;
use crate::household::dhcp::mac;
use crate::household::house::House;
use crate::household::invariants::{ensure, until};
use crate::household::model::Model;
use crate::household::note;
use crate::household::steps::{Name, Shape};

#[derive(Clone, Copy)]
enum Syntax {
    Dnsmasq,
    Unbound,
    Uci,
}

impl House {
    /// Replaces the whole file by that of the model.
    pub(crate) fn write_file(&self, source: Source) -> Result<(), String> {
        self.write_file_of(&self.model, source)
    }

    pub(super) fn write_file_of(&self, model: &Model, source: Source) -> Result<(), String> {
        let syntax = self.syntax(source);
        let mut text = syntax.head().to_owned();
        for (name, data) in &model.file(source).entries {
            syntax.add(&mut text, name, data);
        }
        self.save(source, &text)
    }

    /// OpenWrt has its file also after a reset.
    pub(crate) fn write_blank_file(&self, source: Source) -> Result<(), String> {
        self.save(source, self.syntax(source).head())
    }

    /// Edits the entries that differ from `before`. What is disabled stays.
    pub(super) fn edit_file(&self, source: Source, before: &Entries) -> Result<(), String> {
        let entries = &self.model.file(source).entries;
        if entries == before {
            return Ok(());
        }
        let Ok(mut text) = fs::read_to_string(self.path(source)) else {
            return self.write_file(source);
        };

        let syntax = self.syntax(source);
        for name in NAMES
            .into_iter()
            .filter(|name| before.get(name) != entries.get(name))
        {
            if let Some(old) = before.get(name) {
                let old = format!("\n{}", syntax.entry(name, old));
                let may_be_disabled = self.model.file(source).may_be_disabled.contains(name);
                ensure(text.contains(&old) || may_be_disabled, || {
                    format!("the file of {source} lacks {name}: {text}")
                })?;
                text = text.replace(&old, "\n");
            }
            if let Some(data) = entries.get(name) {
                syntax.add(&mut text, name, data);
            }
        }
        self.save(source, &text)
    }

    /// Checks that the real file has the entries of `model`, and none of those that it has disabled.
    pub(super) fn file_agrees(&self, model: &Model, source: Source) -> Result<(), String> {
        let file = model.file(source);
        let mut known = file.entries.iter().chain(&file.disabled);
        let agrees = known.all(|(name, data)| {
            self.has_entry(source, name, data) == (file.entries.get(name) == Some(data))
        });
        ensure(agrees, || {
            let text = self.text(source);
            format!(
                "the file of {source} must have {:?}, and is: {text}",
                file.entries
            )
        })
    }

    /// Tells the model of the entries that were still right, and that a machine has disabled with its permission.
    pub(super) fn note_disabled_entries(&mut self) {
        for source in Source::all(self.model.shape) {
            let file = self.model.file(source).clone();
            for (name, data) in file.entries {
                let may_be_disabled =
                    file.may_be_disabled.contains(name) && self.model.is_read(source);
                if may_be_disabled && !self.has_entry(source, name, &data) {
                    note(&format!("{source} has also disabled {name}"));
                    self.model.disable(source, name);
                }
            }
        }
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

    fn has_entry(&self, source: Source, name: Name, data: &str) -> bool {
        let entry = self.syntax(source).entry(name, data);
        self.text(source).contains(&format!("\n{entry}"))
    }

    /// A box has no file before its first entry.
    fn text(&self, source: Source) -> String {
        fs::read_to_string(self.path(source)).unwrap_or_default()
    }

    fn save(&self, source: Source, text: &str) -> Result<(), String> {
        let path = self.path(source);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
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

    /// A wildcard of OpenWrt is an option of the first section.
    fn add(self, text: &mut String, name: Name, data: &str) {
        let position = match (self, name) {
            (Self::Uci, WILDCARD) => self.head().len(),
            _ => text.len(),
        };
        text.insert_str(position, &self.entry(name, data));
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
