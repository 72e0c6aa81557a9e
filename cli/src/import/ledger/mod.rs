//! Converts the ledger of one group of FISCO BCOS 2.0 to 2.11 into the entries of a snapshot.
//!
//! FISCO keeps everything in tables: one for each account, those that users create, and the system's. The conversion
//! reads them key by key, so its memory does not grow with the number of accounts, slots or rows. It never reads blocks.

mod accounts;
mod archive;
mod database;
mod head;
mod layout;
mod notes;
mod precompiled;
mod tables;

use althing_types::HashFn;

use self::accounts::Accounts;
use self::database::Tables;
pub use self::database::{Database, Visitor};
pub(super) use self::head::Head;
pub(super) use self::layout::Layout;
pub(super) use self::notes::Note;
use self::notes::Notes;
use self::tables::Catalogue;
use crate::state::builder::Builder;

/// Adds the state in `database` to `builder`, and returns notes on what was left out or behaves differently. `hash` is the
/// hash function of the chain's edition.
pub(super) fn convert(
    database: &dyn Database,
    layout: &'static Layout,
    hash: HashFn,
    builder: &mut Builder,
) -> anyhow::Result<Vec<Note>> {
    let source = Tables::new(database);
    let mut notes = Notes::default();
    let catalogue = Catalogue::read(&source, layout, builder, &mut notes)?;
    let accounts = Accounts {
        tables: &source,
        layout,
        hash,
    };
    accounts.convert(builder, &mut notes)?;
    catalogue.rows(&source, builder, &mut notes)?;
    catalogue.writers(&accounts, builder, &mut notes)?;
    tables::names(&source, builder, &mut notes)?;
    Ok(notes.into_list())
}

/// Fuzzing entry point: decodes `data` as a value of the database, and searches it as if it were code.
#[cfg(feature = "fuzzing")]
pub(crate) fn decode(data: &[u8]) {
    let _ = archive::rows(data);
    precompiled::in_code(data);
}
