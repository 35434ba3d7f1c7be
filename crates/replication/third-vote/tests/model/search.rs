//! A breadth-first search through all states, so that a mistake is shown with the fewest steps.

use crate::rules::Rules;
use crate::state::World;
use std::hash::{Hash, Hasher};

/// All states that were reached, each with the place of the one before it.
struct Reached {
    states: Vec<(World, u32)>,
    /// The places of the states by their hash: 0 is empty, else 1 + the place. A `HashMap` would need the states twice.
    places: Vec<u32>,
}

/// Checks every state that is reachable within the bounds, and returns their number.
///
/// # Errors
/// A rule is broken: the steps that lead there.
pub(crate) fn search(rules: &Rules) -> Result<usize, String> {
    let mut reached = Reached {
        states: Vec::new(),
        places: vec![0; 1 << 16],
    };
    reached.add(World::NEW, 0);
    let mut place = 0;
    while let Some(&(world, _)) = reached.states.get(place) {
        let before = u32::try_from(place).map_err(|_| "too many states".to_owned())?;
        let mut is_broken = false;
        rules.steps(&world, &mut |_, mut after| match rules.check(&mut after) {
            Ok(()) => reached.add(after.canonical(), before),
            Err(_) => is_broken = true,
        });
        if is_broken {
            return Err(explain(rules, &reached, place));
        }
        place += 1;
    }
    Ok(reached.states.len())
}

impl Reached {
    /// Adds a state, unless it is known.
    fn add(&mut self, world: World, before: u32) {
        if self.states.len() * 3 > self.places.len() * 2 {
            self.places = vec![0; self.places.len() * 2];
            for (place, (world, _)) in (1..).zip(&self.states) {
                let free = self.find(world).unwrap_or_else(|free| free);
                self.places[free] = place;
            }
        }
        if let Err(free) = self.find(&world) {
            self.states.push((world, before));
            self.places[free] = u32::try_from(self.states.len()).unwrap_or(u32::MAX);
        }
    }

    /// Where the state is in `places`, or would be.
    fn find(&self, world: &World) -> Result<usize, usize> {
        let mask = self.places.len() - 1;
        let mut hash = WordHasher(0);
        world.hash(&mut hash);
        let hash = hash.finish();
        let mut at = usize::try_from(hash ^ (hash >> 32)).unwrap_or(0) & mask;
        loop {
            match self.places[at] {
                0 => return Err(at),
                place if self.states[place as usize - 1].0 == *world => return Ok(at),
                _ => at = (at + 1) & mask,
            }
        }
    }
}

/// The steps from the start to the state at `place`, and the one that breaks a rule there. The search keeps one of two
/// mirrored states, so the steps are found again from the start: each leads to the next kept state or to its mirror image.
fn explain(rules: &Rules, reached: &Reached, place: usize) -> String {
    let mut path = Vec::new();
    let mut at = place;
    while at != 0 {
        let (world, before) = reached.states[at];
        path.push(world);
        at = before as usize;
    }
    let mut text = String::new();
    let mut world = World::NEW;
    while let Some(wanted) = path.pop() {
        let mut found = None;
        rules.steps(&world, &mut |step, mut after| {
            if found.is_none() && rules.check(&mut after).is_ok() && after.canonical() == wanted {
                found = Some((step.to_string(), after));
            }
        });
        if let Some((step, after)) = found {
            text += &format!("  {step}\n");
            world = after;
        }
    }
    let mut broken = None;
    rules.steps(&world, &mut |step, mut after| {
        if broken.is_none()
            && let Err(rule) = rules.check(&mut after)
        {
            broken = Some(format!("{rule}, after these steps:\n{text}  {step}"));
        }
    });
    broken.unwrap_or(text)
}

/// A fast hash of small values: a rotation and a multiplication for each word, as in the compiler's hash maps.
#[derive(Default)]
pub(crate) struct WordHasher(u64);

impl Hasher for WordHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.write_u64(u64::from_le_bytes(word));
        }
    }

    fn write_u8(&mut self, value: u8) {
        self.write_u64(value.into());
    }

    fn write_isize(&mut self, value: isize) {
        self.write_u64(value.cast_unsigned() as u64);
    }

    fn write_usize(&mut self, value: usize) {
        self.write_u64(value as u64);
    }

    fn write_u64(&mut self, value: u64) {
        self.0 = (self.0.rotate_left(5) ^ value).wrapping_mul(0x517c_c1b7_2722_0a95);
    }
}
