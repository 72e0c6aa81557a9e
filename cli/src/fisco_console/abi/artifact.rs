//! Reads compiled contracts from solc's `.abi` and `.bin` files, and from the JSON artifacts of Foundry and Hardhat.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use alloy_json_abi::JsonAbi;
use alloy_primitives::hex;
use anyhow::{Context, ensure};
use serde_json::Value;

/// The maximum number of contract files that are read from a folder for tab completion.
const COMPLETED_MAX: usize = 256;

/// A compiled contract.
#[derive(Debug)]
pub(crate) struct Artifact {
    /// The file's name without its extension.
    pub name: String,
    pub abi: JsonAbi,
    /// The ABI as compact JSON, the form in which it is registered with the contract name service (CNS).
    pub abi_text: String,
    file: PathBuf,
    /// The creation bytecode in hex, if the file is a JSON artifact that contains it.
    pub(super) bytecode: Option<String>,
}

impl Artifact {
    /// Loads a compiled contract. `word` is either the path of an `.abi`, `.bin` or `.json` file, or the name of a
    /// contract in `folder`.
    pub(crate) fn find(folder: &Path, word: &str) -> anyhow::Result<Self> {
        let given = Path::new(word);
        let file = match given.extension().and_then(|extension| extension.to_str()) {
            Some("abi" | "json") => given.to_owned(),
            Some("bin") => given.with_extension("abi"),
            _ => {
                let name = word.strip_suffix(".sol").unwrap_or(word);
                let names = [
                    format!("{name}.abi"),
                    format!("{name}.json"),
                    format!("{name}.sol/{name}.json"),
                ];
                let found = names.iter().map(|name| folder.join(name)).find(|file| file.is_file());
                found.with_context(|| {
                    format!(
                        "the folder {} has none of {}; compile the contract, and name its folder with --contracts or give the file's path",
                        folder.display(),
                        names.join(", ")
                    )
                })?
            }
        };
        Self::read(&file).with_context(|| format!("read {}", file.display()))
    }

    fn read(file: &Path) -> anyhow::Result<Self> {
        let json = serde_json::from_str(&fs::read_to_string(file)?).context("it is not JSON")?;
        Self::of_json(file, &json)
    }

    pub(super) fn of_json(file: &Path, json: &Value) -> anyhow::Result<Self> {
        let abi_text = json.get("abi").unwrap_or(json).to_string();
        let places = ["/bytecode", "/bytecode/object", "/evm/bytecode/object"];
        let bytecode = places.into_iter().find_map(|place| json.pointer(place)?.as_str());
        Ok(Self {
            name: file.file_stem().unwrap_or_default().to_string_lossy().into_owned(),
            abi: super::parse(&abi_text)?,
            abi_text,
            file: file.to_owned(),
            bytecode: bytecode.map(str::to_owned),
        })
    }

    /// Returns the creation bytecode from the JSON artifact, or else from the `.bin` file next to the ABI. Fails if the
    /// bytecode is missing, empty or has unlinked libraries.
    pub(crate) fn code(&self) -> anyhow::Result<Vec<u8>> {
        let name = &self.name;
        let file = self.file.with_extension("bin");
        let digits = match &self.bytecode {
            Some(digits) => digits.clone(),
            None => fs::read_to_string(&file).with_context(|| format!("read the bytecode in {}", file.display()))?,
        };
        ensure!(
            !digits.contains("__"),
            "the bytecode of {name} has placeholders for libraries; deploy them, and give the compiler their addresses"
        );
        let code = hex::decode(digits.trim()).with_context(|| format!("the bytecode of {name} is not hex"))?;
        ensure!(
            !code.is_empty(),
            "{name} has no bytecode: it is abstract or an interface"
        );
        Ok(code)
    }
}

/// Returns the function names of each compiled contract in `folder`, keyed by contract name. Files that are not
/// contracts are skipped.
pub(crate) fn functions_by_contract(folder: &Path) -> BTreeMap<String, Vec<String>> {
    let files = fs::read_dir(folder).into_iter().flatten().flatten();
    let names = files.filter_map(|file| {
        let name = file.file_name().into_string().ok()?;
        let (name, extension) = name.rsplit_once('.')?;
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        (is_plain && ["abi", "json", "sol"].contains(&extension)).then(|| name.to_owned())
    });
    let artifacts = names
        .take(COMPLETED_MAX)
        .filter_map(|name| Artifact::find(folder, &name).ok());
    artifacts
        .map(|artifact| (artifact.name, artifact.abi.functions.into_keys().collect()))
        .collect()
}
