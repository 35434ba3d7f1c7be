//! Runs `router-hosts man`: writes manual pages, generated from the help.

use crate::args::Cli;
use clap::{Command, CommandFactory as _};
use clap_mangen::Man;
use client::output::Output;
use reports::failure::{Failure, reasons};
use reports::import::Written;
use std::path::Path;
use std::{fs, io};

/// Writes a page for the program and for every command to a directory, and creates it if necessary.
pub(super) fn run(directory: &Path, output: &Output) -> Result<(), Failure> {
    let cannot = |path: &Path, cause: &io::Error| {
        let path = path.display();
        Failure::of(
            reasons::OUTPUT_DIRECTORY,
            format!("cannot write {path}: {cause}"),
        )
    };
    fs::create_dir_all(directory).map_err(|cause| cannot(directory, &cause))?;
    let mut files = Vec::new();
    for (name, page) in pages().map_err(|cause| cannot(directory, &cause))? {
        let path = directory.join(name);
        fs::write(&path, page).map_err(|cause| cannot(&path, &cause))?;
        files.push(path.display().to_string());
    }
    output.report(&Written { files })
}

/// File names and contents: `router-hosts.1`, `router-hosts-host.1`, `router-hosts-host-add.1`, …
fn pages() -> io::Result<Vec<(String, Vec<u8>)>> {
    let mut definition = Cli::command();
    // Adds the full names and the global flags to all commands.
    definition.build();
    let mut pages = Vec::new();
    collect(&definition, definition.get_name(), &mut pages)?;
    Ok(pages)
}

fn collect(command: &Command, name: &str, into: &mut Vec<(String, Vec<u8>)>) -> io::Result<()> {
    let mut page = Vec::new();
    Man::new(command.clone())
        .title(name)
        .manual("router-hosts")
        .source(concat!("router-hosts ", env!("CARGO_PKG_VERSION")))
        .render(&mut page)?;
    // Without spaces, a long choice of flags is one word, which groff cannot fit into a line.
    let page = String::from_utf8_lossy(&page).replace(r"\fR|\fB", r"\fR | \fB");
    into.push((format!("{name}.1"), page.into_bytes()));
    for sub in command.get_subcommands().filter(|sub| !sub.is_hide_set()) {
        collect(sub, &format!("{name}-{}", sub.get_name()), into)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::example_check;

    #[test]
    fn every_command_has_a_page_with_its_flags_and_examples() {
        let pages = pages().unwrap();
        let page = |name: &str| {
            let found = pages.iter().find(|(file, _)| file == name);
            let (_, page) = found.unwrap_or_else(|| panic!("no page {name}"));
            String::from_utf8(page.clone()).unwrap()
        };
        for (path, command) in example_check::commands() {
            let text = page(&format!("{}.1", path.replace(' ', "-")));
            for section in [".TH", "NAME", "SYNOPSIS", "Example"] {
                assert!(text.contains(section), "{path} has no {section}: {text}");
            }
            let shown = command.get_arguments().filter(|arg| !arg.is_hide_set());
            for flag in shown.filter_map(|arg| arg.get_long()) {
                let flag = format!("\\-\\-{}", flag.replace('-', "\\-"));
                assert!(text.contains(&flag), "{path} has no {flag}");
            }
        }
        assert_eq!(pages.len(), example_check::commands().len());
    }

    #[test]
    fn text_in_pages_is_not_read_as_a_macro() {
        const MACROS: [&str; 13] = [
            ".ie", ".el", ".TH", ".SH", ".TP", ".br", ".RS", ".RE", ".nf", ".fi", ".SS", ".PP",
            ".IP",
        ];
        for (name, page) in pages().unwrap() {
            let text = String::from_utf8(page).unwrap();
            for line in text.lines().filter(|line| line.starts_with(['.', '\''])) {
                let known = MACROS.iter().any(|known| line.starts_with(known));
                assert!(known, "{name}: {line}");
            }
        }
    }
}
