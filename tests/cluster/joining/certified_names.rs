//! The certificates of running nodes follow their names.

use super::*;

#[test]
fn a_voter_and_a_node_without_the_key_of_the_ca_get_a_new_name_certified() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut shed] = ["attic", "shed"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    shed.start(&["join", &attic.invitation(&[]), "--in-memory"]);

    for (machine, name) in [(&attic, "attic"), (&shed, "shed")] {
        let (address, _) = machine.address().rsplit_once(':').unwrap();
        let wanted = [format!("{name}.lan"), format!("api-{name}.lan")];
        attic.client().add(&wanted[1], address);
        wait_for("the certificate has the names", || {
            let names = certificate(&machine.dir.join("data/pki")).addresses;
            if wanted.iter().all(|name| names.contains(name)) {
                return Ok(());
            }
            Err(format!("{names:?}\n{}", machine.log()))
        });
    }
}
