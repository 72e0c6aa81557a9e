//! Migrations of the format, which a crash may interrupt at any write.

use std::path::Path;

use althing_ledger::format::{Due, Migration, OLDEST_FORMAT, check};
use althing_ledger::storage::{Batch, Column, InMemory, Storage, StorageError};

const ROWS: u8 = 5;
const BOTH: [Migration; 2] = [
    Migration {
        since: 2,
        step: |storage, from, batch| append(storage, from, batch, b'a'),
    },
    Migration {
        since: 4,
        step: |storage, from, batch| append(storage, from, batch, b'b'),
    },
];

/// Appends a letter to one row, so that a repeated or a skipped step shows. The row `fuse` counts down the steps until a crash.
fn append(storage: &dyn Storage, from: &[u8], batch: &mut Batch, letter: u8) -> Result<Option<Vec<u8>>, StorageError> {
    match storage.get(Column::Meta, b"fuse")?.as_deref() {
        Some([0]) => return Err(StorageError::Full("no room".to_owned())),
        Some([left]) => batch.put(Column::Meta, b"fuse", [left - 1]),
        _ => {}
    }
    let mut rows = storage.iterate(Column::Code, from).map(Result::unwrap);
    let (key, value) = rows.next().unwrap();
    batch.put(Column::Code, key, [&value[..], &[letter]].concat());
    Ok(rows.next().map(|(key, _)| key.into()))
}

/// Returns the format.
fn migrate(storage: &InMemory, migrations: &[Migration], version: u32) -> Result<u32, StorageError> {
    while let Some(due) = Due::find(storage, migrations, version)? {
        due.run(storage)?;
    }
    let marker = storage.get(Column::Meta, b"format")?.unwrap();
    Ok(u32::from_be_bytes(marker.try_into().unwrap()))
}

fn put(storage: &InMemory, column: Column, key: &[u8], value: &[u8]) {
    let mut batch = Batch::default();
    batch.put(column, key, value);
    storage.write(batch).unwrap();
}

fn ledger() -> InMemory {
    let storage = InMemory::new();
    put(&storage, Column::Meta, b"format", &OLDEST_FORMAT.to_be_bytes());
    (0..ROWS).for_each(|row| put(&storage, Column::Code, &[row], b"-"));
    storage
}

fn rows_are(storage: &InMemory, value: &[u8]) -> bool {
    storage.iterate(Column::Code, &[]).all(|row| *row.unwrap().1 == *value)
}

#[test]
fn each_migration_waits_for_its_protocol_version() {
    let storage = ledger();
    for (version, steps, value) in [(1, 0, "-"), (2, 1, "-a"), (3, 1, "-a"), (4, 2, "-ab"), (4, 2, "-ab")] {
        assert_eq!(migrate(&storage, &BOTH, version), Ok(OLDEST_FORMAT + steps));
        assert!(rows_are(&storage, value.as_bytes()), "{version}");
    }
}

#[test]
fn migration_goes_on_after_a_crash_at_any_step() {
    for steps in 0..2 * ROWS {
        let storage = ledger();
        put(&storage, Column::Meta, b"fuse", &[steps]);
        assert!(migrate(&storage, &BOTH, 4).is_err());
        // This program has no migrations, so it is the older one.
        match check(&storage, Path::new("block")) {
            Ok(_) => assert!(steps == 0 && rows_are(&storage, b"-")),
            Err(error) => assert!(error.to_string().contains("install that release again"), "{error}"),
        }
        put(&storage, Column::Meta, b"fuse", b"");
        assert_eq!(migrate(&storage, &BOTH, 4), Ok(OLDEST_FORMAT + 2));
        assert!(rows_are(&storage, b"-ab"), "{steps}");
        assert_eq!(storage.get(Column::Meta, b"migration"), Ok(None));
    }
}
