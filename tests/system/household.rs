//! A year of a household: a seed chooses what the owner does and what fails, and nine invariants hold after each step.
//!
//! Each box has the real program, dnsmasq or Unbound, and keepalived. The test uses only the command line, so the program can be a
//! release. tests/README.md has the variables.

mod access_point;
mod busy;
mod choice;
mod device;
mod dhcp;
mod expected;
mod following;
mod gate;
mod house;
mod invariants;
mod lease;
mod machine;
mod model;
mod network;
mod owner;
mod routers;
mod steps;
mod trouble;
mod vlan;
mod wiring;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Instant;
use std::{env, fs};

use test_support::{SeededRng, namespaces, needs, number};

use choice::Pairs;
use house::House;
use model::Model;
use steps::{Mode, Setup, Shape, Step};

#[test]
fn a_household_keeps_its_invariants() {
    live_in_namespaces(include_str!("household/lists/default"));
}

#[test]
fn a_following_household_keeps_its_invariants() {
    live_in_namespaces(include_str!("household/lists/following"));
}

fn live_in_namespaces(default_list: &str) {
    if let Some(dir) = namespaces::inside() {
        return live(&dir, default_list);
    }
    let namespaces = ["--mount", "--net", "--pid", "--kill-child", "--mount-proc"];
    needs::namespaces(&namespaces);
    needs::programs(&[
        "dnsmasq",
        "unbound",
        "keepalived",
        "nft",
        "pgrep",
        "bindfs",
        "busybox",
    ]);
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut unshare = Command::new("setpriv");
    unshare
        .args(["--pdeathsig=KILL", "unshare"])
        .args(namespaces);
    if let Err(error) = namespaces::run_again(unshare, dir.path()) {
        panic!("{error}; {} has the disks", dir.keep().display());
    }
}

/// Runs a list, or draws steps and then repairs what is left.
fn live(dir: &Path, default_list: &str) {
    let path = |variable| env::var_os(variable).map(|it| fs::canonicalize(it).unwrap());
    let text = match path("ROUTER_HOSTS_LIST") {
        Some(list) => Some(fs::read_to_string(list).unwrap()),
        None if env::var_os("ROUTER_HOSTS_SEED").is_some() => None,
        None => Some(default_list.to_owned()),
    };
    let list = text.map(|it| steps::parse(&it).unwrap());
    let seed = number("ROUTER_HOSTS_SEED", 0);
    let mut rng = SeededRng::new(seed, "household");
    let (mut setup, listed, drawn) = match list {
        Some((setup, steps)) => (setup, steps, 0),
        None => (setup_of(seed), Vec::new(), number("ROUTER_HOSTS_STEPS", 6)),
    };
    let shape = setup.shape;
    let program = path("ROUTER_HOSTS_BINARY").unwrap_or(env!("CARGO_BIN_EXE_router-hosts").into());
    let pairs =
        Pairs::new(env::var_os("ROUTER_HOSTS_PAIRS").map_or(dir.join("pairs"), PathBuf::from));
    // A release may lack what the other shapes need, so only a list upgrades these.
    let can_upgrade = drawn == 0 || matches!(shape, Shape::Pair | Shape::Trio);
    let released = path("ROUTER_HOSTS_FIRST_BINARY").filter(|_| can_upgrade);
    if drawn > 0 {
        let first = released.as_ref().unwrap_or(&program);
        if !follows_with(first, "--off") {
            setup.following = None;
        } else if !can_disable_entries(first) {
            setup.following = setup.following.and(Some(Mode::ReadOnly));
        }
    }
    let mut house = House::new(setup, dir, &program, released.as_deref());
    house.model.following.is_possible = follows_with(&program, "--off");
    house.model.following.can_disable = can_disable_entries(&program);
    let mut taken = Vec::<Step>::new();

    eprintln!("{setup}");
    let first_binary =
        released.map(|binary| format!(" ROUTER_HOSTS_FIRST_BINARY={}", binary.display()));
    // Such a list upgrades the boxes by its own steps.
    let is_upgrading = |list: PathBuf| list.to_string_lossy().contains("upgrading-");
    let mut result = house.move_in(!path("ROUTER_HOSTS_LIST").is_some_and(is_upgrading));
    result = result.and_then(|()| house.begin_to_live());
    while result.is_ok() {
        let (model, last) = (&house.model, taken.last().copied());
        let mut repairs = model.faults.iter().map(|&it| Step::Repair(it));
        let step = match listed.get(taken.len()) {
            Some(&step) => step,
            None if taken.len() < drawn => choice::draw(&mut rng, &house, last, &pairs.covered()),
            None if drawn == 0 || model.faults.is_empty() => break,
            None => repairs.find(|&it| model.permits(it)).unwrap(),
        };
        let new = choice::pairs(model, last, step);
        eprintln!("{:<32}# {} s", step.to_string(), BEGUN.elapsed().as_secs());
        taken.push(step);
        result = house.live_through(step).inspect(|()| pairs.cover(&new));
    }
    let busy_minutes = number("ROUTER_HOSTS_BUSY", 0);
    if busy_minutes > 0 {
        result = result.and_then(|()| house.stay_busy(busy_minutes));
    }
    let (count, covered) = (taken.len(), pairs.covered().len());
    note(&format!(
        "{shape}: {count} steps; {covered} pairs are covered"
    ));
    if let Err(violation) = result {
        for machine in house.machines.iter().flatten() {
            let report = "hostname; router-hosts status -f table || true; tail -n 15 /var/lib/log";
            eprintln!("\n{}", machine.output(report).text);
        }
        let lines: Vec<_> = taken.iter().map(Step::to_string).collect();
        let list = format!("# seed {seed}\n{setup}\n{}\n", lines.join("\n"));
        let file = dir.join("list");
        fs::write(&file, &list).unwrap();
        panic!(
            "{violation}\n\n{list}\nROUTER_HOSTS_LIST={}{} runs these steps again",
            file.display(),
            first_binary.unwrap_or_default()
        );
    }
}

/// Consecutive seeds take the shapes in turn, and two of three begin with following. Two of five of these have a read-only resolver.
fn setup_of(seed: u64) -> Setup {
    let following = match seed % 5 {
        _ if seed.is_multiple_of(3) => None,
        0 => Some(Mode::ReadOnly),
        1 => Some(Mode::Mixed),
        _ => Some(Mode::Follow),
    };
    Setup {
        shape: Shape::ALL[usize::try_from(seed % 8).unwrap()],
        following,
    }
}

fn can_disable_entries(program: &Path) -> bool {
    follows_with(program, "--entries") || follows_with(program, "--allow-edits")
}

/// Whether a program has `dns follow` with this option.
fn follows_with(program: &Path, option: &str) -> bool {
    let help = Command::new(program)
        .args(["dns", "follow", "--help"])
        .output();
    String::from_utf8_lossy(&help.unwrap().stdout).contains(option)
}

static BEGUN: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Prints a comment between the steps.
fn note(text: &str) {
    eprintln!("    # {} s: {text}", BEGUN.elapsed().as_secs());
}

/// The lists run only in the campaign, so a change of the model could break them unnoticed.
#[test]
fn the_model_permits_each_kept_list() {
    let lists = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/system/household/lists");
    for file in fs::read_dir(lists).unwrap().map(|it| it.unwrap().path()) {
        let (setup, steps) = steps::parse(&fs::read_to_string(&file).unwrap()).unwrap();
        let mut model = Model::new(setup);
        model.settle(setup.shape.places().collect());
        model.saved = model.data.clone();
        for step in steps {
            assert!(model.permits(step), "{}: {step}", file.display());
            model.apply(step);
            model.settle(model.majorities().remove(0));
        }
    }
}
