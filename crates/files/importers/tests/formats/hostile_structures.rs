//! Archives and structured files that would need much memory or time.

use importers::Program;
use importers::limits::{
    ARCHIVE_FILES_MAX, CONFIG_BYTES_MAX, INVALID_MAX, UNPACKED_BYTES_MAX, XML_ATTRIBUTES_MAX,
    XML_NAMESPACES_MAX, XML_NODES_MAX,
};

use crate::archives::{tar_gz, zip};
use crate::rejected;

#[test]
fn archives_are_limited_when_unpacked() {
    let zeros = vec![0; UNPACKED_BYTES_MAX + 1];
    let half = &zeros[..zeros.len() / 2 + 1];
    let many = vec![("a", b"".as_slice()); ARCHIVE_FILES_MAX + 1];
    for (file, expected) in [
        (
            zip(&[("etc/pihole/pihole.toml", &zeros)]),
            "bytes when unpacked",
        ),
        (
            zip(&[("custom.list", half), ("etc/hosts", half)]),
            "bytes when unpacked",
        ),
        (tar_gz(&[("adlist.json", &zeros)]), "bytes when unpacked"),
        (zip(&many), "files"),
        (tar_gz(&many), "files"),
    ] {
        let (_, message) = rejected(Program::PiHole, file);
        assert!(message.ends_with(expected), "{message}");
    }
}

#[test]
fn entities_and_references_are_rejected() {
    let xml = "<!DOCTYPE a [<!ENTITY a \"aaaa\"><!ENTITY b \"&a;&a;\">]><pfsense>&b;</pfsense>";
    let yaml = "a: &a [x, x]\nb: &b [*a, *a]\nc: [*b, *b]\n";
    rejected(Program::PfSense, xml);
    rejected(Program::AdGuardHome, yaml);
}

#[test]
fn yaml_in_brackets_is_streamed_or_rejected() {
    let marks = hosts_formats::yaml_flow::READ_AHEAD_MAX;
    let rewrite = |text: &str| format!("{{domain: a.lan, answer: 10.0.0.1, x: '{text}'}}");
    let half = rewrite(&",".repeat(marks / 2));
    for text in [
        format!("[{half}, {half}]"),
        format!("{{filtering: {{rewrites: [{half}, {half}]}}}}"),
        format!("[{}]", rewrite(&".".repeat(marks))),
    ] {
        let migrated = importers::read(Program::AdGuardHome, text.as_bytes()).unwrap();
        assert_eq!(migrated.hosts[0].host.hostname.as_str(), "a.lan");
    }
    let (_, message) = rejected(Program::AdGuardHome, format!("x: [[{half}, {half}]]"));
    assert!(message.contains("the next value is too large"), "{message}");
}

#[test]
fn large_or_nested_files_are_rejected() {
    const DEPTH: usize = 1_000_000;
    let nodes = usize::try_from(XML_NODES_MAX).unwrap();
    for (program, file) in [
        (
            Program::PiHole,
            format!("[dns]\nhosts = {}", "[".repeat(DEPTH)),
        ),
        (
            Program::PiHole,
            format!("[dns]\nhosts = []\n{}", " ".repeat(CONFIG_BYTES_MAX)),
        ),
        (Program::AdGuardHome, "a: b\n".repeat(CONFIG_BYTES_MAX)),
        (Program::AdGuardHome, "[".repeat(DEPTH)),
        (Program::AdGuardHome, "- ".repeat(DEPTH)),
        (Program::PfSense, "<a>".repeat(DEPTH)),
        (
            Program::PfSense,
            format!("<pfsense>{}</pfsense>", "<a/>".repeat(nodes)),
        ),
        (Program::Zone, "(".repeat(DEPTH)),
    ] {
        rejected(program, file);
    }
}

#[test]
fn attributes_and_namespaces_are_limited() {
    let attributes = |number| -> String { (0..number).map(|n| format!(" a{n}='>'")).collect() };
    let namespaces = |number| {
        let all: String = (0..number).map(|n| format!(" xmlns:n{n}='{n}'")).collect();
        format!("<pfsense{all}/>")
    };
    let element = |number| format!("<pfsense>\n<a{}/></pfsense>", attributes(number));
    for valid in [
        element(XML_ATTRIBUTES_MAX),
        namespaces(XML_NAMESPACES_MAX - 1),
    ] {
        assert!(importers::read(Program::PfSense, valid.as_bytes()).is_ok());
    }
    let (_, message) = rejected(Program::PfSense, element(XML_ATTRIBUTES_MAX + 1));
    assert!(message.contains("too many attributes"), "{message}");
    let (_, message) = rejected(Program::PfSense, namespaces(XML_NAMESPACES_MAX + 1));
    assert!(message.contains("too many namespace"), "{message}");
}

#[test]
fn a_backup_with_too_many_invalid_hosts_is_rejected() {
    // One on each line, after the first line.
    let hosts = "\n<hosts><host>nas–1</host><ip>10.0.0.5</ip></hosts>".repeat(INVALID_MAX + 2);
    let text = format!("<pfsense><unbound>{hosts}</unbound></pfsense>");
    let (line, message) = rejected(Program::PfSense, text);
    assert_eq!(usize::try_from(line).unwrap(), INVALID_MAX + 2);
    let cause = "more than 10000 records are invalid, this one too: `nas–1";
    assert!(message.starts_with(cause), "{message}");
}

#[test]
fn toml_is_limited_before_it_is_parsed() {
    let toml = |rest: String| format!("[dns]\nhosts = []\n{rest}");
    let tables = (0..pihole::KEYS_MAX / 2).map(|n| format!("a{n}.b=1\n"));
    let (_, message) = rejected(Program::PiHole, toml(tables.collect()));
    assert!(message.ends_with("tables and arrays"), "{message}");
    let values = format!("a = [{}]", "1,".repeat(pihole::TOKENS_MAX / 2));
    let (_, message) = rejected(Program::PiHole, toml(values));
    assert!(message.ends_with("separators"), "{message}");
    let hosts = "  \"10.0.0.5 nas.lan\",\n".repeat(50_000);
    assert!(
        importers::read(
            Program::PiHole,
            format!("[dns]\nhosts = [\n{hosts}]").as_bytes()
        )
        .is_ok()
    );
}

#[test]
fn the_size_of_toml_and_yaml_is_that_of_the_file() {
    for (program, head) in [
        (Program::PiHole, "dns.hosts = []"),
        (Program::AdGuardHome, "a: b"),
    ] {
        let text = format!("\u{feff}{head}\n#{}", "x".repeat(CONFIG_BYTES_MAX / 2));
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert!(importers::read(program, &utf16[..CONFIG_BYTES_MAX]).is_ok());
        let (_, message) = rejected(program, utf16);
        assert!(message.contains("larger than"), "{message}");
    }
}
