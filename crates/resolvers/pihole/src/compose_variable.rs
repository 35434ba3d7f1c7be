//! A list setting of Pi-hole as a variable in a compose file, whose `environment:` is a mapping or a list.

/// The variable that gives a setting its items.
#[derive(Debug)]
pub struct ComposeVariable {
    name: String,
    /// Escaped for single quotes.
    value: String,
}

impl ComposeVariable {
    /// `setting` is written with dots, as in `dns.hosts`.
    pub fn new(setting: &str, items: &[&str]) -> Self {
        // For Pi-hole, a line break separates items as `;` does.
        let value = items.join(";").replace(['\n', '\r'], ";");
        let value = value.replace(char::is_control, " ");
        Self {
            name: Self::name_of(setting),
            // Compose reads `$$` as `$`, and YAML `''` as `'`.
            value: value.replace('$', "$$").replace('\'', "''"),
        }
    }

    /// The name of the variable for `setting`.
    pub fn name_of(setting: &str) -> String {
        format!("FTLCONF_{}", setting.replace('.', "_"))
    }

    /// Its line in a mapping.
    pub fn in_mapping(&self) -> String {
        format!("{}: '{}'", self.name, self.value)
    }

    /// Its line in a list.
    pub fn in_list(&self) -> String {
        format!("- '{}={}'", self.name, self.value)
    }
}
