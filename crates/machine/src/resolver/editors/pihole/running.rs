//! What commands must respect in a running Pi-hole: its variables and its rate limit.

use dns_compare::RateLimit;
use pihole::Variables;
use publish::container::Container;

/// None are known if Pi-hole is stopped, or if this process lacks `CAP_SYS_PTRACE`, as in the node's image.
pub(crate) fn variables(container: &Container) -> Variables {
    let process = container.processes().into_iter().flatten().next();
    process.map_or_else(Variables::default, |process| {
        Variables::parse(&process.text("environ"))
    })
}

/// The limit for a comparison, from the text of pihole.toml. An empty text gives the default of Pi-hole.
pub(crate) fn rate_limit(text: &str) -> Option<RateLimit> {
    let pihole::RateLimit { queries, interval } = pihole::RateLimit::of(text)?;
    Some(RateLimit { queries, interval })
}
