//! The channel's certificates in a folder that was written by hand.

use std::net::TcpStream;

use super::folder::{Folder, refuses};
use super::running::Running;

#[test]
fn without_settings_the_channel_stays_closed() {
    let folder = Folder::new();
    let mut running = Running::start(&folder.file("config.ini"), folder.ports);
    running.until_said("the channel stays closed");
    running.until_said("node started");
    assert!(TcpStream::connect(("127.0.0.1", folder.ports.channel)).is_err());
}

#[test]
fn named_channel_files_must_be_usable() {
    for (lines, words) in [
        (
            "channel_cert=conf/none.crt\nchannel_key=conf/node.key\nchannel_client_ca=conf/ca.crt\n",
            "none.crt",
        ),
        ("channel_cert=conf/node.crt\n", "give all three or none"),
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
