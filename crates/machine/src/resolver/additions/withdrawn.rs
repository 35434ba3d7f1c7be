//! The lines of the resolvers while the package is removed: comments in the block, and nowhere else.

use super::{
    Additions, ConnectionStep, DNSMASQ_FILE, OWN_ADDRESS, RECORDED, SYSTEM_HOSTS, unbound,
};

impl Additions {
    /// The texts in which no resolver has a line, and the places that lose lines. The machine's line in /etc/hosts is one
    /// of the kept names, and stays.
    pub(in crate::resolver) fn withdrawn(&self) -> (Self, Vec<ConnectionStep>) {
        let (mut new, mut places) = (self.clone(), Vec::new());
        for (store, added) in RECORDED {
            let place = store.place();
            places.extend(new.relabel(added, &comment(place)).then_some(place));
        }
        for (place, text) in [
            (DNSMASQ_FILE, new.dnsmasq.take()),
            (unbound::FILE, new.unbound.take()),
        ] {
            let Some(text) = text else { continue };
            for line in text.lines() {
                new.add_to_block(&format!("{}{line}\n", comment(place)));
            }
            places.push(place);
        }
        (new, steps(&places, "removed the lines of `dns connect`"))
    }

    /// The reverse of [`Self::withdrawn`]. A file that `dns connect` has written since then stays as it is.
    pub(in crate::resolver) fn restored(&self) -> (Self, Vec<ConnectionStep>) {
        let (mut new, mut places) = (self.clone(), Vec::new());
        for (place, added) in records() {
            places.extend(new.relabel(&comment(place), added).then_some(place));
        }
        for (place, file) in [
            (DNSMASQ_FILE, &mut new.dnsmasq),
            (unbound::FILE, &mut new.unbound),
        ] {
            let comment = comment(place);
            let lines = self.recorded(&comment);
            if file.is_none() && !lines.is_empty() {
                *file = Some(lines.join("\n") + "\n");
                places.push(place);
            }
            let all = new.config.split_inclusive('\n');
            new.config = all.filter(|line| !line.starts_with(&comment)).collect();
        }
        (new, steps(&places, "restored the lines of `dns connect`"))
    }

    /// Gives the comments that begin with `old` another beginning, and returns whether there were any.
    fn relabel(&mut self, old: &str, new: &str) -> bool {
        let has_any = !self.recorded(old).is_empty();
        self.config = self
            .config
            .replace(&format!("\n{old}"), &format!("\n{new}"));
        has_any
    }
}

/// The places whose lines the block records, each with the beginning of these comments. Version 0.10 has also
/// withdrawn the machine's line.
fn records() -> impl Iterator<Item = (&'static str, &'static str)> {
    let settings = RECORDED.map(|(store, added)| (store.place(), added));
    settings.into_iter().chain([(SYSTEM_HOSTS, OWN_ADDRESS)])
}

/// The beginning of a comment that keeps a line. dist/withdraw.sh looks for it.
fn comment(place: &str) -> String {
    format!("# Withdrawn from {place}: ")
}

fn steps(places: &[&str], change: &str) -> Vec<ConnectionStep> {
    let step = |place: &&str| ConnectionStep {
        place: (*place).to_owned(),
        change: change.to_owned(),
    };
    places.iter().map(step).collect()
}
