//! The file of `apply`: an error has a line, and a cluster with the rows of a valid file has no drift from it or from its export.

use declared::{export, is_apply_file, parse, plan};
use hosts::{Host, HostId, Revision, Timestamp};

/// Takes the input as the file.
pub fn run(bytes: &[u8]) {
    let file = match parse(bytes) {
        Ok(file) => file,
        Err(errors) => {
            assert!(!errors.is_empty() && errors.iter().all(|error| error.line > 0));
            return;
        }
    };
    assert!(is_apply_file(bytes));

    let rows = (0..).zip(&file.rows).map(|(id, row)| Host {
        id: HostId::from_u128(id),
        fields: row.fields.clone(),
        version: Revision::new(1),
        created: Timestamp::default(),
        updated: Timestamp::default(),
    });
    let rows: Vec<_> = rows.collect();
    assert_eq!(plan(&file, &rows).unwrap().steps, []);

    let text = export(&file.owner, &rows).text;
    let exported = parse(text.as_bytes()).unwrap();
    assert_eq!(plan(&exported, &rows).unwrap().steps, [], "{text}");
}
