//! Finds the names that only a router makes of short ones, as `tv.lan` of the host `tv`.

use super::{Kind, Member, Service};
use proto::cluster::Router;

impl Service<'_> {
    /// The names that `router` completes, and that a machine of this service can at most get from that router.
    pub fn names_only_at<'r>(&self, router: &'r Router) -> Vec<&'r str> {
        let copy = router
            .report
            .iter()
            .filter_map(|report| report.copy.as_ref());
        copy.flat_map(|copy| &copy.completed_names)
            .map(String::as_str)
            .filter(|name| self.needs_router_for(router, name))
            .collect()
    }

    /// Whether this service is at the site of `router`, and has a machine that does not make `completed_name` itself.
    pub fn needs_router_for(&self, router: &Router, completed_name: &str) -> bool {
        let site = Some(&*router.site).filter(|site| !site.is_empty());
        !matches!(self.kind, Kind::Router(_))
            && self.is_at(site)
            && self
                .members
                .iter()
                .any(|member| lacks(member, completed_name))
    }
}

fn lacks(member: &Member<'_>, completed_name: &str) -> bool {
    let Some(check) = &member.machine.node.resolver else {
        return false;
    };
    let (_, domain) = completed_name.split_once('.').unwrap_or_default();
    check.short_name_domains.iter().all(|own| own != domain)
}
