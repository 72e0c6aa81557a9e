//! Loads the bridge agent's configuration file and the files that it refers to: the key, endpoint URLs, TLS credentials
//! and admin tokens. A hash of their contents detects changes.

use std::path::Path;

use alloy_primitives::{B256, Keccak256};
use althing_bridge_types::{Chain, ClientTls, Config, Endpoints as Source, Side, Sides};
use althing_signer_client::MonitoredKey;
use althing_signer_types::{Curve, KeyReference};
use anyhow::{Context, ensure};
use zeroize::Zeroizing;

use crate::key::Key;
use crate::rpc::{Client, Http, Transport};

/// The bridge agent's loaded configuration, with its key and the endpoints of both chains.
#[derive(Debug)]
pub(super) struct Files {
    /// A hash of the contents of all configuration files, used to detect changes.
    pub fingerprint: B256,
    pub config: Config,
    pub key: Key,
    pub clients: Sides<Client>,
}

impl Files {
    /// Loads the configuration in `file` and the files that it refers to. Returns `None` if their fingerprint still
    /// equals `known`. Error messages never include the contents of a secret.
    pub(super) fn read(file: &Path, known: Option<B256>) -> anyhow::Result<Option<Self>> {
        let folder = file.parent().unwrap_or(file);
        let mut hasher = Keccak256::new();
        let mut read = |path: &Path| {
            let text = std::fs::read_to_string(path).with_context(|| format!("read {}", path.display()))?;
            hasher.update(&text);
            anyhow::Ok(Zeroizing::new(text))
        };
        let config = Config::parse(&read(file)?).with_context(|| format!("parse {}", file.display()))?;
        let key_file = folder.join(&config.key_file);
        let key = read(&key_file)?;
        let mut urls: Sides<Zeroizing<String>> = Sides::default();
        let mut tls: Sides<Option<ClientTls>> = Sides::default();
        let mut tokens: Sides<Vec<Option<Zeroizing<String>>>> = Sides::default();
        for side in Side::BOTH {
            match &config.chains[side].endpoints {
                Source::File(path) => urls[side] = read(&folder.join(path))?,
                Source::Nodes {
                    tls: files,
                    tokens: paths,
                    ..
                } => {
                    // A node replaces its token at each start, and one that is down must not stop the agent.
                    tokens[side] = paths.iter().map(|it| read(&folder.join(it)).ok()).collect();
                    tls[side] = files.as_ref().map(|files| ClientTls {
                        ca_file: folder.join(&files.ca_file),
                        certificate_file: folder.join(&files.certificate_file),
                        key_file: folder.join(&files.key_file),
                    });
                }
            }
            for path in tls[side]
                .iter()
                .flat_map(|it| [&it.ca_file, &it.certificate_file, &it.key_file])
            {
                read(path)?;
            }
        }
        let fingerprint = hasher.finalize();
        if known == Some(fingerprint) {
            return Ok(None);
        }
        let connect = |side: Side| {
            let client = connect(&config.chains[side], &urls[side], tls[side].as_ref(), &tokens[side]);
            client.with_context(|| format!("the endpoints of {side}"))
        };
        Ok(Some(Self {
            fingerprint,
            key: open_key(&key_file, &key).with_context(|| format!("read {}", key_file.display()))?,
            clients: Sides {
                foreign: connect(Side::Foreign)?,
                home: connect(Side::Home)?,
            },
            config,
        }))
    }
}

/// Returns the key whose `file` has the content `text`: a private key, or the reference to one in an HSM.
fn open_key(file: &Path, text: &str) -> anyhow::Result<Key> {
    let Some(reference) = KeyReference::read(text.as_bytes()) else {
        return Ok(Key::parse(text)?);
    };
    ensure!(
        reference.curve == Curve::Secp256k1,
        "the key in the HSM is not on secp256k1"
    );
    Ok(Key::new(MonitoredKey::start(file, reference)?))
}

fn connect(
    chain: &Chain,
    text: &str,
    tls: Option<&ClientTls>,
    tokens: &[Option<Zeroizing<String>>],
) -> anyhow::Result<Client> {
    let Source::Nodes { urls, .. } = &chain.endpoints else {
        return Client::of_urls(chain.chain_id, text);
    };
    let mut transports: Vec<Box<dyn Transport>> = Vec::new();
    for (index, url) in urls.iter().enumerate() {
        let http = Http::new(&format!("node {}", index + 1), url, tls)?;
        transports.push(Box::new(match tokens.get(index) {
            Some(Some(token)) => http.with_token(token)?,
            _ => http,
        }));
    }
    Ok(Client::of_nodes(chain.chain_id, transports))
}
