//! Writes the admin token to the node's data folder. Anyone who can read it there can administer the node.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use althing_rpc::AdminToken;
use althing_types::config::ADMIN_TOKEN_FILE;

/// Writes the admin token to a file that only the node's user can read. A failure, such as a full disk, is only logged:
/// the node still starts, but cannot be administered.
pub(crate) fn publish(token: &AdminToken, data_folder: &Path) {
    let file = data_folder.join(ADMIN_TOKEN_FILE);
    if let Err(error) = fs::create_dir_all(data_folder).and_then(|()| replace(&file, &token.expose())) {
        let file = file.display();
        tracing::warn!(
            "write {file}: {error}; administrative methods are refused until the node restarts and can write it"
        );
    }
}

/// Deletes `file` and creates it again with mode 0600. An existing file is not reused, because it may have wider
/// permissions or be a link.
fn replace(file: &Path, text: &str) -> io::Result<()> {
    match fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file)?;
    created.write_all(text.as_bytes())
}
