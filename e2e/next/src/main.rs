//! A later release of the node, invented for the tests of upgrades (ADR 0097). It links the same libraries as `althing-node`, with one more
//! peer protocol, ledger format and protocol version. It also has bugs planted in execution, which transactions to particular addresses
//! trigger (ADR 0120). No archive or image has it.

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use althing_execution::{PROTOCOL_VERSION_MAX, Revision, Versions};
use althing_ledger::StoredHeader;
use althing_ledger::format::{MIGRATIONS, Migration};
use althing_ledger::storage::{Batch, Column, Storage, StorageError};
use althing_node::release::Release;
use althing_test_faults::PlantedBugs;

// The soak test runs this program under the node's memory limit, so it needs the node's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const VERSION: u32 = PROTOCOL_VERSION_MAX + 1;
/// So few that a short ledger takes several steps.
const HEADERS_OF_A_STEP: usize = 4;
/// While the node's folder has this file, a migration gets no further than its first step. That stands for a large ledger.
const HOLD: &str = "hold-migration";

fn main() -> ExitCode {
    let this = Release::THIS;
    let revision = Revision {
        since: VERSION,
        code_bytes_max: 1_000,
        ..Revision::FIRST
    };
    let migration = Migration {
        since: VERSION,
        step: list_versions,
    };
    let revisions = this.versions.revisions.iter().copied().chain([revision]);
    let with_bugs = revisions.map(|revision| Revision {
        hooks: Some(&PlantedBugs { is_quiet: false }),
        ..revision
    });
    althing_node::program::main(Release {
        peer_protocols: *this.peer_protocols.start()..=this.peer_protocols.end() + 1,
        migrations: [MIGRATIONS, &[migration]].concat().leak(),
        versions: Versions {
            revisions: with_bugs.collect::<Vec<_>>().leak(),
            ..this.versions
        },
    })
}

/// Gives each block a row with its protocol version.
fn list_versions(storage: &dyn Storage, from: &[u8], batch: &mut Batch) -> Result<Option<Vec<u8>>, StorageError> {
    if !from.is_empty() && Path::new(HOLD).exists() {
        std::thread::sleep(Duration::from_millis(50));
        return Ok(Some(from.into()));
    }
    let mut headers = storage.iterate(Column::Headers, from);
    for entry in headers.by_ref().take(HEADERS_OF_A_STEP) {
        let (key, row) = entry?;
        let header: StoredHeader = alloy_rlp::decode_exact(&row).map_err(|it| StorageError::Corrupt(it.to_string()))?;
        let version = header.section.protocol_version.to_be_bytes();
        batch.put(Column::Meta, [b"version/", &key[..]].concat(), version);
    }
    Ok(headers.next().transpose()?.map(|(key, _)| key.into()))
}
