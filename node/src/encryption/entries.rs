//! Reads a key folder, which has the wrapping key or the credentials for Vault.

use std::collections::BTreeMap;
use std::io::{ErrorKind, Read};
use std::path::Path;

use althing_types::encryption::{FILES, JWT_FILE};
use anyhow::bail;
use zeroize::Zeroizing;

/// The maximum number of bytes read from a key file, equal to the size limit of a Kubernetes Secret.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// Reads a file of secret text and trims white space. Returns `None` if the file does not exist.
pub(super) fn read_text(file: &Path) -> anyhow::Result<Option<Zeroizing<String>>> {
    let mut bytes = Zeroizing::new(Vec::new());
    match std::fs::File::open(file).and_then(|it| it.take(FILE_BYTES_MAX).read_to_end(&mut bytes)) {
        Ok(_) => Ok(Some(String::from_utf8_lossy(&bytes).trim().to_owned().into())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => bail!("read {}: {error}", file.display()),
    }
}

/// The contents of the non-empty files in the key folder, by file name.
#[derive(PartialEq, Eq)]
pub(super) struct Entries(BTreeMap<&'static str, Zeroizing<String>>);

impl Entries {
    pub(super) fn read(folder: &Path) -> anyhow::Result<Self> {
        let mut entries = BTreeMap::new();
        for name in FILES.iter().chain(&[JWT_FILE]) {
            let text = read_text(&folder.join(name))?.filter(|text| !text.is_empty());
            entries.extend(text.map(|text| (*name, text)));
        }
        Ok(Self(entries))
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|text| text.as_str())
    }
}
