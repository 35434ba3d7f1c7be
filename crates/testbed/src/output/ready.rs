//! The report of `dev --detach`: the variables that select the cluster.

use crate::ready_file::Ready;
use client::output::shell_word;
use reports::table::with_header;
use reports::{Page, Report};
use std::ffi::OsString;

impl Ready {
    /// All variables of `dev`, each with its value if this cluster has one.
    pub(crate) fn variables(&self) -> [(&'static str, Option<OsString>); 6] {
        [
            ("ROUTER_HOSTS_CONFIG", Some(self.config.clone().into())),
            ("ROUTER_HOSTS_DEV", Some(self.dir.clone().into())),
            ("ROUTER_HOSTS_DNS", self.dns.map(|at| at.to_string().into())),
            ("ROUTER_HOSTS_WEB", self.web.clone().map(Into::into)),
            (
                "ROUTER_HOSTS_WEB_TOKEN",
                self.web_token.clone().map(Into::into),
            ),
            ("ROUTER_HOSTS_WEB_CA", self.web_ca.clone().map(Into::into)),
        ]
    }

    fn rows(&self) -> impl Iterator<Item = [String; 2]> {
        let variables = self.variables().into_iter();
        variables.filter_map(|(name, value)| Some([name.to_owned(), value?.display().to_string()]))
    }
}

impl Report for Ready {
    /// Commands for `eval`.
    fn table(&self, _: Page) -> String {
        let line = |[name, value]: [String; 2]| format!("export {name}={}\n", shell_word(&value));
        self.rows().map(line).collect()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        with_header(&["variable", "value"], self.rows().map(Vec::from))
    }
}
