//! The conformance suite on PostgreSQL and on the ledger's store in memory, and the faults that only PostgreSQL has.

#[expect(dead_code, reason = "its faults are for the ledger's tests")]
#[path = "../../../ledger/tests/it/store/faults.rs"]
mod ledger_faults;
#[path = "../suite/mod.rs"]
mod suite;

use std::sync::Weak;

use althing_ledger::storage::{Batch, Column, Lane};
use althing_servers::{Engine, Server};
use anyhow::ensure;
use parking_lot::Mutex;

use suite::{Database, append, assert_refused, assert_unavailable, owner, put};

fn shared() -> Database {
    static SERVER: Mutex<Weak<Server>> = Mutex::new(Weak::new());
    Database::shared(&SERVER, || Server::start(Engine::PostgreSql))
}

suite::contract_tests!(shared().opened());
suite::fault_tests!(Engine::PostgreSql);

/// The ledger's tests rely on it behaving as a server does.
mod in_memory {
    use std::sync::Arc;

    use althing_ledger::storage::Store;

    crate::suite::contract_tests!((
        Arc::new(crate::ledger_faults::MemoryStore::default()) as Arc<dyn Store>,
        ()
    ));
}

/// Returns when new sessions have it.
fn set(server: &Server, name: &str, value: &str) -> anyhow::Result<()> {
    server.sql("postgres", &format!("ALTER SYSTEM SET {name} = '{value}'"))?;
    server.sql("postgres", "SELECT pg_reload_conf()")?;
    await_row(server, &format!("SELECT 1 WHERE current_setting('{name}') = '{value}'"))
}

fn await_row(server: &Server, query: &str) -> anyhow::Result<()> {
    server.until(query, || {
        ensure!(!server.sql("postgres", query)?.is_empty(), "no row");
        Ok(())
    })
}

#[test]
fn settings_that_lose_commits_are_refused() {
    let database = Database::new(Server::start(Engine::PostgreSql).unwrap());
    let server = &database.server;
    for (name, value) in [
        ("fsync", "off"),
        ("full_page_writes", "off"),
        ("synchronous_commit", "local"),
    ] {
        set(server, name, value).unwrap();
        assert_refused(database.store().check(), &format!("{name} is {value}"));
        set(server, name, "on").unwrap();
    }
    let id = database.store().check().unwrap();
    let standby = server.standby().unwrap();
    assert_refused(database.store().check(), "synchronous_standby_names");
    set(server, "synchronous_standby_names", "ANY 1 (*)").unwrap();
    // The standby is first in the list, and is passed over.
    database.edit_uri(|uri| uri.replace('@', &format!("@127.0.0.1:{},", standby.port())));
    assert_eq!(database.store().check(), Ok(id));
    append(&database.created(), Lane::Blocks, &Batch::default()).unwrap();
}

#[test]
fn a_cancelled_wait_for_a_standby_is_no_success() {
    let database = Database::new(Server::start(Engine::PostgreSql).unwrap());
    let server = &database.server;
    let first = owner(1, 0, "a");
    database.created();
    set(server, "synchronous_standby_names", "absent").unwrap();
    // After a restart, every process of the server has the setting.
    server.kill().and_then(|()| server.restart()).unwrap();
    let store = database.store();
    std::thread::scope(|scope| {
        let write = scope.spawn(|| store.write(Lane::Votes, None, &first, &Batch::default()));
        let waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND usename = 'althing'";
        await_row(server, &format!("SELECT 1 {waiting}")).unwrap();
        assert_eq!(
            store.get(Column::Votes, b"key"),
            Ok(None),
            "a read does not wait for a write"
        );
        server
            .sql("postgres", &format!("SELECT pg_cancel_backend(pid) {waiting}"))
            .unwrap();
        assert_unavailable(write.join().unwrap(), "cancelled");
    });
    assert_eq!(store.owner(Lane::Votes), Ok(Some(first)));
}

/// The trigger raises the error of a full disk.
#[test]
fn a_full_disk_passes_and_a_lost_table_does_not() {
    let database = shared();
    let store = database.created();
    let batch = put(Column::Votes, b"key", b"");
    let sql = |statement| database.server.sql(&database.name, statement).unwrap();
    sql(
        "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
         CREATE TRIGGER fail BEFORE INSERT ON store_1.votes FOR EACH ROW EXECUTE FUNCTION fail()",
    );
    assert_unavailable(append(&store, Lane::Votes, &batch), "is full");
    assert_eq!(store.owner(Lane::Votes), Ok(None));
    sql("DROP FUNCTION fail CASCADE");
    append(&store, Lane::Votes, &batch).unwrap();
    sql("DROP TABLE store_1.votes");
    store.create().unwrap();
    assert_refused(store.scan(Column::Votes, b"", b"", 1), "damaged");
}

#[test]
fn a_missing_database_or_right_is_named() {
    let database = shared();
    database.edit_uri(|uri| uri + "_other");
    assert_refused(database.store().check(), "create the database");
    database.edit_uri(|uri| uri.replace(&database.name, "postgres"));
    assert_refused(database.store().create(), "owner of the database");
    database.edit_uri(|uri| uri + "?sslmode=require");
    assert_refused(database.store().check(), "does not support TLS");
}
