//! Wrong connections and failing servers.

use std::sync::mpsc;

use althing_ledger::storage::{Batch, Column, Lane};
use althing_servers::{Engine, Options, PASSWORD, Server};

use super::{Database, append, assert_refused, assert_unavailable, owner, put};

fn database(engine: Engine) -> Database {
    Database::new(Server::start(engine).unwrap())
}

pub(crate) fn groups_share_a_database_and_nodes_do_not(engine: Engine) {
    let database = database(engine);
    let stranger = database.store_of(2, 1);
    let neighbour = database.store_of(1, 2);
    // The stranger's connection is older than the tables.
    assert_eq!(stranger.owner(Lane::Blocks), Ok(None));
    let store = database.store();
    let batch = put(Column::Meta, b"key", b"value");
    assert_refused(append(&store, Lane::Blocks, &batch), "no tables");
    store.create().unwrap();
    append(&store, Lane::Blocks, &batch).unwrap();

    let from = store.owner(Lane::Blocks).unwrap();
    let words = "belongs to node 01010101";
    assert_refused(
        stranger.write(Lane::Blocks, from.as_ref(), &owner(9, 9, "x"), &batch),
        words,
    );
    assert_refused(stranger.create(), words);
    assert_refused(stranger.check(), words);
    assert_refused(stranger.get(Column::Meta, b"key"), words);
    assert_eq!(store.owner(Lane::Blocks), Ok(from));

    neighbour.create().unwrap();
    assert_eq!(
        (neighbour.owner(Lane::Blocks), neighbour.get(Column::Meta, b"key")),
        (Ok(None), Ok(None))
    );
    let id = store.check().unwrap();
    assert_eq!(Database::new(database.server.clone()).store().check().unwrap(), id);
    assert_ne!(self::database(engine).store().check().unwrap(), id);
}

pub(crate) fn a_corrected_password_needs_no_restart(engine: Engine) {
    let database = database(engine);
    database.edit_uri(|uri| uri.replace(PASSWORD, &format!("{PASSWORD}-2")));
    let store = database.store();
    assert_refused(store.check(), "user and password");
    database.edit_uri(|uri| uri + "?colour=blue");
    assert_refused(store.check(), "option");
    database.edit_uri(|uri| uri);
    store.check().unwrap();
    assert_eq!(store.address(), format!("127.0.0.1:{}", database.server.port()));
    assert!(!format!("{store:?}").contains(PASSWORD));
}

pub(crate) fn an_absent_server_is_waited_for(engine: Engine) {
    let database = database(engine);
    let store = database.created();
    let server = &database.server;
    let backup = server.back_up().unwrap();
    server.freeze().unwrap();
    assert_unavailable(
        store.write(Lane::Votes, None, &owner(1, 0, "a"), &Batch::default()),
        &store.address(),
    );
    server.thaw().unwrap();
    server
        .until("a write", || Ok(append(&store, Lane::Votes, &Batch::default())?))
        .unwrap();
    server.kill().unwrap();
    assert_unavailable(store.check(), &store.address());
    server.restore(&backup).unwrap();
    assert_eq!(server.until("a read", || Ok(store.owner(Lane::Votes)?)).unwrap(), None);
}

pub(crate) fn a_kill_loses_no_write_that_returned(engine: Engine) {
    let database = database(engine);
    let store = database.created();
    let (progress, seen) = mpsc::channel();
    let writer = store.clone();
    let write = move |number: u64| {
        let mut batch = put(Column::Headers, &number.to_be_bytes(), b"");
        batch.put(Column::Bodies, number.to_be_bytes(), [7; 5_000]);
        append(&writer, Lane::Blocks, &batch).inspect(|()| progress.send(()).unwrap_or_default())
    };
    let server = &database.server;
    let returned = std::thread::scope(|scope| {
        scope.spawn(move || seen.iter().nth(20).map(|()| server.kill().unwrap()));
        (0..100_000).take_while(move |number| write(*number).is_ok()).count()
    });
    server.restart().unwrap();
    let stored = server
        .until("a read", || Ok(store.owner(Lane::Blocks)?))
        .unwrap()
        .unwrap()
        .sequence as usize
        + 1;
    assert!(
        (returned..=returned + 1).contains(&stored),
        "{returned} returned, {stored} stored"
    );
    for column in [Column::Headers, Column::Bodies] {
        assert_eq!(server.rows(&database.name, 1, column.name()).unwrap().len(), stored);
    }
}

pub(crate) fn tls_verifies_both_sides(engine: Engine) {
    let options = Options {
        tls: true,
        client_certificates: true,
        ..Options::default()
    };
    let database = Database::new(Server::start_with(engine, &options).unwrap());
    append(&database.created(), Lane::Blocks, &put(Column::Meta, b"key", b"value")).unwrap();
    let (on, off) = match engine {
        Engine::PostgreSql => ("?sslmode=require", "?sslmode=disable"),
        Engine::MongoDb => ("?tls=true", "?tls=false"),
    };
    database.edit_uri(|uri| uri + off);
    database.store().check().unwrap_err();
    database.edit_uri(|uri| uri.replace("127.0.0.1", "localhost"));
    assert_refused(database.store().check(), "not valid for name");
    database.edit_uri(|uri| uri + on);
    database.store().check().unwrap();
    std::fs::remove_file(database.folder.path().join(althing_types::store::CLIENT_FILE)).unwrap();
    database.store().check().unwrap_err();
    std::fs::remove_file(database.folder.path().join("ca.crt")).unwrap();
    assert_refused(database.store().check(), "ca.crt");
}
