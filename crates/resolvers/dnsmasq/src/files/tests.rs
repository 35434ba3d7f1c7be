use super::*;

/// The paths that are read as `wanted`, and the cycles. Each directory has the files `y`, `x`, `x~` and `x.old`; only
/// paths that end in `.d` are directories.
fn read(arguments: &str, texts: &[(&str, &str)], wanted: Content) -> String {
    let is_directory = |path: &Path| path.extension().is_some_and(|end| end == "d");
    let mut walk = Walk::new(&Settings::of_arguments(arguments.split(' ')));
    let mut found = Vec::new();
    while let Some(step) = walk.next() {
        match step {
            Step::Read(path, content) if !is_directory(&path) => {
                if let Some((_, text)) = texts.iter().find(|(name, _)| Path::new(name) == path) {
                    walk.include(&path, Settings::of_file(text).directives().cloned());
                }
                if content == wanted {
                    found.push(path.display().to_string());
                }
            }
            Step::List(directory) if is_directory(&directory.path) => {
                walk.enter(
                    &directory,
                    ["y", "x", "x~", "x.old"].map(|name| directory.path.join(name)),
                );
            }
            Step::Cycle(path) => found.push(format!("cycle:{}", path.display())),
            Step::Read(..) | Step::List(_) => {}
        }
    }
    found.join(" ")
}

#[test]
fn includes_are_read_once_at_their_lines() {
    let texts = [
        ("/main", "conf-dir=/a.d,.old\nconf-file=/b\nconf-file=/c"),
        ("/a.d/x", "conf-file=/c"),
        ("/c", "conf-file=/main"),
    ];
    assert_eq!(
        read("-7 /b.d,*.old -C /main", &texts, Content::Options),
        "/main /a.d/x /c cycle:/main /a.d/y /b /b.d/x.old"
    );
}

/// The log of dnsmasq 2.90 shows this order, and the first file gives the reverse name.
#[test]
fn the_last_addn_hosts_is_read_first_also_across_includes() {
    let texts = [
        ("/main", "addn-hosts=/a\nconf-file=/more\naddn-hosts=/c"),
        ("/more", "addn-hosts=/b"),
        ("/conf.d/x", "addn-hosts=/early"),
    ];
    assert_eq!(
        read(
            "-C /main -7 /conf.d --addn-hosts=/argument",
            &texts,
            Content::Hosts
        ),
        "/etc/hosts /c /b /a /argument /early"
    );
}

#[test]
fn directories_of_hosts_follow_all_files() {
    let main = "no-hosts\naddn-hosts=/a\naddn-hosts=/1.d\naddn-hosts=/2.d\nhostsdir=/3.d";
    assert_eq!(
        read("-C /main", &[("/main", main)], Content::Hosts),
        "/a /2.d/x /2.d/x.old /2.d/y /1.d/x /1.d/x.old /1.d/y /3.d/x /3.d/x.old /3.d/y"
    );
}

#[test]
fn reservations_are_in_files_directories_and_ethers() {
    let texts = [(
        "/main",
        "read-ethers\ndhcp-hostsfile=/a\ndhcp-hostsfile=/b.d",
    )];
    assert_eq!(
        read("-C /main", &texts, Content::DhcpHosts),
        "/a /b.d/x /b.d/x.old /b.d/y"
    );
    assert_eq!(read("-C /main", &texts, Content::Ethers), "/etc/ethers");
}

#[test]
fn a_walk_for_options_skips_hosts_files_and_unmounted_paths() {
    let arguments =
        Settings::of_file("conf-file=/image\nservers-file=/mounted\naddn-hosts=/mounted/a")
            .with_paths(|path| path.starts_with("/mounted").then(|| path.into()));
    let steps: Vec<_> = Walk::only_options(&arguments).collect();
    assert_eq!(steps, [Step::Read("/mounted".into(), Content::Servers)]);
}
