//! The conformance suite on a replica set and on a sharded cluster of MongoDB, and the faults that only it has.

#[path = "../suite/mod.rs"]
mod suite;

use std::sync::Weak;

use althing_ledger::storage::{Batch, Column, Lane};
use althing_servers::{Engine, Options, Server};
use mongodb::Client;
use mongodb::bson::{Document, doc};
use parking_lot::Mutex;

use suite::{Database, append, assert_refused, put};

mod replica_set {
    use super::*;

    fn shared() -> Database {
        static SERVER: Mutex<Weak<Server>> = Mutex::new(Weak::new());
        Database::shared(&SERVER, || Server::start(Engine::MongoDb))
    }

    suite::contract_tests!(shared().opened());
    suite::fault_tests!(Engine::MongoDb);

    #[test]
    fn an_abandoned_transaction_is_ended() {
        abandon_a_transaction(&shared()).unwrap();
    }

    #[test]
    fn a_replaced_large_value_leaves_no_parts() {
        let database = shared();
        let store = database.created();
        for (value, documents) in [(vec![1; 9 << 20], 3), (vec![2], 1)] {
            append(&store, Lane::Blocks, &put(Column::Bodies, b"key", &value)).unwrap();
            let count = r#"{"count": "group_1.ledger", "query": {"v": {"$exists": true}}}"#;
            assert_eq!(database.server.command(&database.name, count).unwrap()["n"], documents);
        }
    }

    #[test]
    fn options_that_weaken_the_connection_are_refused() {
        let database = shared();
        for (option, words) in [
            ("?w=1", "lose commits"),
            ("?journal=false", "lose commits"),
            ("?tlsInsecure=true", "ca.crt"),
        ] {
            database.edit_uri(|uri| uri + option);
            assert_refused(database.store().check(), words);
        }
    }
}

mod sharded {
    use super::*;

    fn shared() -> Database {
        static SERVER: Mutex<Weak<Server>> = Mutex::new(Weak::new());
        Database::shared(&SERVER, || Server::sharded(2, 1))
    }

    suite::contract_tests!(shared().opened());

    #[test]
    fn an_abandoned_transaction_is_ended() {
        abandon_a_transaction(&shared()).unwrap();
    }

    #[test]
    fn consecutive_blocks_are_spread_over_the_shards() {
        let database = shared();
        let mut batch = Batch::default();
        (0..200_u64).for_each(|height| batch.put(Column::Bodies, height.to_be_bytes(), [7; 32]));
        append(&database.created(), Lane::Blocks, &batch).unwrap();
        let statistics = database
            .server
            .command(&database.name, r#"{"collStats": "group_1.ledger"}"#)
            .unwrap();
        for shard in ["shard-0", "shard-1"] {
            assert!(statistics["shards"][shard]["count"].as_u64() > Some(50), "{shard}");
        }
    }
}

/// Leaves a transaction open in the session of a store's last write, as a process does that freezes during its next one.
fn abandon_a_transaction(database: &Database) -> anyhow::Result<()> {
    let frozen = database.created();
    let successor = database.store();
    append(&frozen, Lane::Votes, &Batch::default())?;
    tokio::runtime::Runtime::new()?.block_on(Box::pin(async {
        let client = Client::with_uri_str(database.server.uri(&database.name)?).await?;
        let owners = client.database(&database.name).collection::<Document>("group_1.owners");
        let mut session = client.start_session().await?;
        owners
            .update_one(
                doc! { "_id": "sessions/votes" },
                doc! { "$push": { "ids": session.id() } },
            )
            .await?;
        session.start_transaction().await?;
        let change = owners.update_one(doc! { "_id": "votes" }, doc! { "$inc": { "sequence": 1 } });
        change.session(&mut session).await?;
        // The server would keep the transaction for 60 s, and a write gives up after 15.
        append(&successor, Lane::Votes, &Batch::default())?;
        anyhow::ensure!(session.commit_transaction().await.is_err(), "both have written");
        Ok(())
    }))
}

#[test]
fn a_standalone_server_is_refused_with_advice() {
    let options = Options {
        standalone: true,
        ..Options::default()
    };
    let database = Database::new(Server::start_with(Engine::MongoDb, &options).unwrap());
    assert_refused(database.store().check(), "--replSet");
    assert_refused(database.store().create(), "--replSet");
}

#[test]
fn a_majority_without_journal_is_refused() {
    let database = Database::new(Server::start(Engine::MongoDb).unwrap());
    let run = |name, command: &str| database.server.command(name, command).unwrap();
    run(
        &database.name,
        r#"{"grantRolesToUser": "althing", "roles": [{"role": "clusterMonitor", "db": "admin"}]}"#,
    );
    database.store().check().unwrap();
    let host = database.store().address();
    let members = format!(r#""members": [{{"_id": 0, "host": "{host}"}}]"#);
    let config =
        format!(r#"{{"_id": "ledgers", "version": 9, "writeConcernMajorityJournalDefault": false, {members}}}"#);
    run("admin", &format!(r#"{{"replSetReconfig": {config}}}"#));
    assert_refused(database.store().check(), "writeConcernMajorityJournalDefault");
}
