//! The admin token on disk: the right to read the node's data folder is the right to administer it.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use althing_rpc::AdminToken;
use althing_types::config::ADMIN_TOKEN_FILE;

/// Writes the token for the node's user alone. A node whose disk is full starts all the same, and cannot be administered.
pub(crate) fn publish(token: &AdminToken, data_folder: &Path) {
    let file = data_folder.join(ADMIN_TOKEN_FILE);
    if let Err(error) = fs::create_dir_all(data_folder).and_then(|()| replace(&file, token.expose())) {
        let file = file.display();
        tracing::warn!(
            "write {file}: {error}; administrative methods are refused until the node restarts and can write it"
        );
    }
}

/// Creates the file anew: an old one may have wider permissions, or be a link.
fn replace(file: &Path, text: &str) -> io::Result<()> {
    match fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file)?;
    created.write_all(text.as_bytes())
}
