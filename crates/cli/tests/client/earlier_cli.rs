//! Tests of command lines from scripts for the earlier single server.

use crate::run::Setup;

#[test]
fn the_checks_of_the_server_print_the_lines_that_scripts_search() {
    let setup = Setup::new();
    for (line, expected) in [
        ("server liveness", "Alive: true\n"),
        ("-q server readiness", "Ready: false\nReason: no leader\n"),
        ("server health -f json", "Healthy: false\n"),
    ] {
        let ended = setup.run(line);
        assert_eq!(ended.status, 0, "{}", ended.stderr);
        assert_eq!(ended.stdout, expected);
    }
}

#[test]
fn a_quiet_export_warns_if_the_earlier_cli_wrote_another_format() {
    let setup = Setup::new();
    setup.add("10.0.0.7", "nas.lan", "--tags home,lab");
    let file = setup.place.path("backup");
    for (flags, warns) in [
        ("--format json", true),
        ("--format csv -o -", true),
        ("--format json -o FILE", true),
        ("--format json -o FILE.txt", true),
        ("--format json -o FILE.json", false),
        ("--format json -o FILE.hosts", false),
        ("--format json --to hosts", false),
        ("--format hosts", false),
    ] {
        let flags = flags.replace("FILE", file.to_str().unwrap());
        let ended = setup.run(&format!("host export -q {flags}"));
        assert_eq!(ended.status, 0, "{}", ended.stderr);
        let has_warning = ended.stderr.contains("warning: the export is a hosts file");
        assert_eq!(has_warning, warns, "{flags}: {}", ended.stderr);
    }
}
