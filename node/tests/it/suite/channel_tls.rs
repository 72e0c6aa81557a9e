//! The channel's certificates in a folder that was written by hand.

use std::net::TcpStream;

use super::edition;
use super::folder::{Folder, refuses};
use super::running::Running;

#[test]
fn without_settings_only_a_standard_node_opens_the_channel() {
    let folder = Folder::new();
    let mut running = Running::start(&folder.file("config.ini"), folder.ports);
    let is_sm = edition().cryptography().sm_crypto();
    running.until_said(if is_sm {
        "the channel stays closed"
    } else {
        "node started"
    });
    assert_eq!(TcpStream::connect(("127.0.0.1", folder.ports.channel)).is_err(), is_sm);
}

#[test]
fn named_channel_files_must_be_usable() {
    for (lines, words) in [
        ("channel_cert=conf/none.crt\n", "none.crt"),
        (
            "channel_secp256k1_cert=conf/channel.crt\n",
            "channel_secp256k1_key go together",
        ),
    ] {
        let folder = Folder::new();
        folder.replace("config.ini", "[rpc]\n", &format!("[rpc]\n{lines}"));
        refuses(&folder, &[words]);
    }
}
