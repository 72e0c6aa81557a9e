//! Restores of a node whose ledger is in PostgreSQL.

use althing_servers::{Engine, Server};

use super::*;

#[test]
fn node_with_a_database_restores_its_backup_into_an_empty_one() {
    let server = Server::start(Engine::PostgreSql).unwrap();
    let folder = backed_up(Folder::new(), None, "keep=1");
    folder.write(
        "conf/group.1.ini",
        format!("{FAST}[storage]\ntype=postgresql\nconnection=store\n"),
    );
    server.connection("lost", &folder.file("store")).unwrap();
    write_snapshot_and_increment(&folder);
    refuses(&folder, "restore", "connect an empty database first");

    for database in ["by_hand", "automatic"] {
        server.connection(database, &folder.file("store")).unwrap();
        if database == "by_hand" {
            reaches(&folder, "restore", 15);
        } else {
            fs::remove_dir_all(folder.file("data")).unwrap();
        }
        let running = start_at(&folder, 15);
        assert_eq!(
            [3, 10, 15].map(|height| nonce_at(&running, height)),
            [None, Some(10), Some(15)]
        );
        assert_eq!(
            server.rows(database, 1, "receipts").unwrap(),
            server.rows("lost", 1, "receipts").unwrap()
        );
        running.until("it abstains, because its votes were in the lost database", |it| {
            it.page("/readyz").contains("abstains")
        });
        let mut verify = Command::new(env!("CARGO_BIN_EXE_althing-node"));
        let verified = verify.current_dir(&folder.path).arg("verify-store").output().unwrap();
        assert!(verified.status.success(), "{verified:?}");
    }
}
