//! The settings that last for one run of `dev`: `[dns]` and the hooks of `--hook`. They are a marked block in the
//! configuration of each node, which every start replaces.

use super::dns::DnsPorts;
use super::layout::{Layout, LayoutError};

const BEGIN: &str = "\n# BEGIN options of `dev`: the next start replaces these lines\n";
const END: &str = "# END options of `dev`\n";

pub(super) fn set(
    layout: &Layout,
    dns: Option<&DnsPorts>,
    hooks: &[String],
) -> Result<(), LayoutError> {
    let hook = |(number, command): (usize, &String)| {
        // A string of JSON is one of TOML.
        let command = serde_json::Value::from(command.as_str());
        format!("[[hooks.on_success]]\nname = \"dev-{number}\"\ncommand = {command}\n")
    };
    let hooks: String = (1..).zip(hooks).map(hook).collect();
    for (index, member) in layout.members().iter().enumerate() {
        let dns = dns.and_then(|dns| dns.table(index)).unwrap_or_default();
        layout.edit_config(member, |text| with_block(text, &(dns + &hooks)))?;
    }
    Ok(())
}

fn with_block(config: &str, tables: &str) -> String {
    let parts = config.split_once(BEGIN);
    let parts = parts.and_then(|(before, rest)| Some([before, rest.split_once(END)?.1]));
    let without = parts.unwrap_or([config, ""]).concat();
    match tables {
        "" => without,
        tables => [&without, BEGIN, tables, END].concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_block_is_replaced_and_other_settings_stay() {
        let first = with_block("[node]\n", "[dns]\n") + "[raft]\n";
        let second = with_block(&first, "[other]\n");
        assert_eq!(second, format!("[node]\n[raft]\n{BEGIN}[other]\n{END}"));
        assert_eq!(with_block(&second, ""), "[node]\n[raft]\n");
    }
}
