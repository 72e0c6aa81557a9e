//! Connects to the backup target as an `ObjectStore`: a local folder, S3, Azure Blob Storage or Google Cloud Storage
//! (docs/guides/backup.md).
//!
//! Credentials have exactly one source. Without `workload_identity` they are files in the secret folder, and a missing
//! file is an error. With it they come from the configured role or client ID, or if there is none, from the platform.

use std::path::Path;

use althing_types::backup::{
    ACCESS_KEY_FILE, ACCOUNT_KEY_FILE, BackupConfig, CA_FILE, KEY_FILE, Provider, SAS_TOKEN_FILE, SECRET_KEY_FILE,
    SERVICE_ACCOUNT_FILE, TOKEN_FILE,
};
use althing_types::text::{printable, shortened};
use anyhow::{Context, anyhow, ensure};
use hyper::Uri;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzure, MicrosoftAzureBuilder};
use object_store::gcp::{GoogleCloudStorage, GoogleCloudStorageBuilder};
use object_store::local::LocalFileSystem;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, RetryConfig};
use zeroize::Zeroizing;

use super::transport::Transport;
use crate::os::one_line::one_line;
use crate::tls::client::trusting;

/// The maximum size of a backup object. A part can exceed its usual size by one table row, or by one block with its receipts.
pub(super) const OBJECT_BYTES_MAX: usize = 128 << 20;
/// The length to which error messages from the backup server are truncated, since they are untrusted.
const ERROR_CHARS_MAX: usize = 500;

/// The environment variables through which Amazon's platforms give a pod its identity. The library's `from_env` is not
/// used, because it also reads variables that would send the backups to another server.
const AWS_VARIABLES: [(&str, AmazonS3ConfigKey); 5] = [
    ("AWS_ROLE_ARN", AmazonS3ConfigKey::RoleArn),
    ("AWS_WEB_IDENTITY_TOKEN_FILE", AmazonS3ConfigKey::WebIdentityTokenFile),
    (
        "AWS_CONTAINER_CREDENTIALS_FULL_URI",
        AmazonS3ConfigKey::ContainerCredentialsFullUri,
    ),
    (
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
        AmazonS3ConfigKey::ContainerCredentialsRelativeUri,
    ),
    (
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
        AmazonS3ConfigKey::ContainerAuthorizationTokenFile,
    ),
];
/// The environment variables through which Azure gives a pod its identity.
const AZURE_VARIABLES: [(&str, AzureConfigKey); 4] = [
    ("AZURE_CLIENT_ID", AzureConfigKey::ClientId),
    ("AZURE_TENANT_ID", AzureConfigKey::AuthorityId),
    ("AZURE_AUTHORITY_HOST", AzureConfigKey::AuthorityHost),
    ("AZURE_FEDERATED_TOKEN_FILE", AzureConfigKey::FederatedTokenFile),
];

/// Reads a key or credential from the backup secret folder, trimming white space. It is read for each backup, so that
/// new credentials need no restart.
pub(super) fn secret(folder: &Path, name: &str) -> anyhow::Result<Zeroizing<String>> {
    let file = folder.join(name);
    let source = match name {
        KEY_FILE => "spec.backup.encryptionKeySecretName, or else the Secret althing.backup,",
        CA_FILE => "spec.backup.target.caSecretName",
        _ => "spec.backup.target.credentialsSecretName",
    };
    let text = std::fs::read_to_string(&file).map(Zeroizing::new).with_context(|| {
        format!(
            "{} cannot be read; the Secret of {source} must exist and have the key {name}",
            file.display()
        )
    })?;
    Ok(Zeroizing::new(text.trim().to_owned()))
}

/// Opens the folder or bucket that `config` names. Relative paths are resolved against `base`, the node's folder.
pub(super) fn connect(config: &BackupConfig, base: &Path) -> anyhow::Result<Box<dyn ObjectStore>> {
    let Some((provider, (bucket, prefix))) = config.provider().zip(config.bucket()) else {
        // The folder is not created, because that would hide an unmounted disk.
        let folder = base.join(&config.target);
        ensure!(folder.is_dir(), "there is no such folder; create or mount it");
        let store = LocalFileSystem::new_with_prefix(folder)?;
        return Ok(Box::new(store.with_fsync(true).with_automatic_cleanup(true)));
    };
    // The library panics on an address that it cannot parse.
    url("endpoint", &config.endpoint)?;
    url("STS endpoint", &config.sts_endpoint)?;
    let is_name = bucket
        .bytes()
        .all(|it| it.is_ascii_alphanumeric() || b"-._".contains(&it));
    ensure!(
        is_name,
        "the name of a bucket may have only letters, digits, `-`, `.` and `_`"
    );

    let secrets = base.join(&config.secret_folder);
    let pem = secrets.join(CA_FILE).exists().then(|| secret(&secrets, CA_FILE));
    let tls = trusting(CA_FILE, &pem.transpose()?.unwrap_or_default())?;
    let bucket = Bucket {
        config,
        name: bucket,
        endpoint: config.endpoint.trim_end_matches('/'),
        secrets: &secrets,
        transport: Transport::new(tls, url("proxy", &config.proxy)?, OBJECT_BYTES_MAX),
        retry: RetryConfig {
            max_retries: 3,
            ..RetryConfig::default()
        },
    };
    let store: Box<dyn ObjectStore> = match provider {
        Provider::S3 => Box::new(bucket.s3()?),
        Provider::Azure => Box::new(bucket.azure()?),
        Provider::Gcs => Box::new(bucket.gcs()?),
    };
    Ok(Box::new(PrefixStore::new(store, prefix)))
}

/// Parses the URL in a setting. Returns `None` if the setting is empty.
fn url(setting: &str, text: &str) -> anyhow::Result<Option<Uri>> {
    if text.is_empty() {
        return Ok(None);
    }
    let uri = text.parse::<Uri>().ok().filter(|it| {
        // `Uri` ignores a port that is out of range.
        let is_port_valid = it.port().is_some() || it.authority().is_some_and(|it| it.as_str() == it.host());
        is_port_valid && matches!(it.scheme_str(), Some("http" | "https"))
    });
    ensure!(
        uri.is_some(),
        "the {setting} is no URL that begins with http:// or https://"
    );
    Ok(uri)
}

/// The settings from which the client of any provider is built.
struct Bucket<'a> {
    config: &'a BackupConfig,
    name: &'a str,
    endpoint: &'a str,
    secrets: &'a Path,
    transport: Transport,
    retry: RetryConfig,
}

impl Bucket<'_> {
    fn s3(self) -> anyhow::Result<AmazonS3> {
        let config = self.config;
        let mut builder = AmazonS3Builder::new()
            .with_bucket_name(self.name)
            .with_region(&config.region)
            // A bucket with Object Lock refuses an upload without a checksum.
            .with_checksum_algorithm(Checksum::SHA256)
            .with_retry(self.retry)
            .with_http_connector(self.transport);
        if !self.endpoint.is_empty() {
            builder = builder.with_endpoint(self.endpoint).with_allow_http(true);
        }
        if !config.sts_endpoint.is_empty() {
            builder = builder.with_config(AmazonS3ConfigKey::StsEndpoint, &config.sts_endpoint);
        }
        if !config.kms_key_id.is_empty() {
            builder = builder.with_sse_kms_encryption(&config.kms_key_id);
        } else if config.server_side_encryption {
            builder = builder.with_config("aws_server_side_encryption".parse()?, "AES256");
        }
        builder = if !config.workload_identity {
            builder
                .with_access_key_id(secret(self.secrets, ACCESS_KEY_FILE)?.as_str())
                .with_secret_access_key(secret(self.secrets, SECRET_KEY_FILE)?.as_str())
        } else if config.role_arn.is_empty() {
            injected(&AWS_VARIABLES).fold(builder, |builder, (key, value)| builder.with_config(key, value))
        } else {
            builder
                .with_config(AmazonS3ConfigKey::RoleArn, &config.role_arn)
                .with_config(AmazonS3ConfigKey::WebIdentityTokenFile, token_file(self.secrets)?)
        };
        Ok(builder.build()?)
    }

    fn azure(self) -> anyhow::Result<MicrosoftAzure> {
        let config = self.config;
        let mut builder = MicrosoftAzureBuilder::new()
            .with_account(&config.account)
            .with_container_name(self.name)
            .with_retry(self.retry)
            .with_http_connector(self.transport);
        if !self.endpoint.is_empty() {
            builder = builder.with_endpoint(self.endpoint.to_owned()).with_allow_http(true);
        }
        if config.workload_identity {
            builder = injected(&AZURE_VARIABLES).fold(builder, |builder, (key, value)| builder.with_config(key, value));
            if !config.client_id.is_empty() {
                builder = builder
                    .with_client_id(&config.client_id)
                    .with_tenant_id(&config.tenant_id)
                    .with_federated_token_file(token_file(self.secrets)?);
            }
        } else if self.secrets.join(SAS_TOKEN_FILE).exists() {
            builder = builder.with_config(AzureConfigKey::SasKey, secret(self.secrets, SAS_TOKEN_FILE)?.as_str());
        } else {
            let key =
                secret(self.secrets, ACCOUNT_KEY_FILE).with_context(|| format!("there is no {SAS_TOKEN_FILE}"))?;
            builder = builder.with_access_key(key.as_str());
        }
        Ok(builder.build()?)
    }

    fn gcs(self) -> anyhow::Result<GoogleCloudStorage> {
        let mut builder = GoogleCloudStorageBuilder::new()
            .with_bucket_name(self.name)
            // Bulk deletion is the only request that needs the JSON API, which not every endpoint has.
            .with_disable_bulk_delete(true)
            .with_retry(self.retry)
            .with_http_connector(self.transport);
        if !self.endpoint.is_empty() {
            builder = builder.with_base_url(self.endpoint);
        }
        if self.config.workload_identity {
            return Ok(builder.build()?);
        }
        let key = secret(self.secrets, SERVICE_ACCOUNT_FILE)?;
        // Discard the parser's error message, because it could quote the private key.
        builder.with_service_account_key(key.as_str()).build().map_err(|_| {
            anyhow!("{SERVICE_ACCOUNT_FILE} is not valid; use the file from `gcloud iam service-accounts keys create`")
        })
    }
}

/// Returns the library's setting and the value for each of these environment variables that is set.
fn injected<K: Copy>(variables: &[(&str, K)]) -> impl Iterator<Item = (K, String)> {
    variables
        .iter()
        .filter_map(|(name, key)| Some((*key, std::env::var(name).ok()?)))
}

/// Returns the path of the ServiceAccount token. The library reads the file whenever it renews its credentials.
fn token_file(secrets: &Path) -> anyhow::Result<String> {
    let file = secrets.join(TOKEN_FILE);
    ensure!(
        file.exists(),
        "{} is missing; s3.roleArn and azure.clientId need the token that Kubernetes gives a pod, so elsewhere use credentialsSecretName",
        file.display()
    );
    Ok(file.display().to_string())
}

/// Converts the error of a request to `target` into a short, printable message.
pub(super) fn failure(target: &str, error: object_store::Error) -> anyhow::Error {
    let text = printable(&shortened(&cause(&one_line(&error.into())), ERROR_CHARS_MAX));
    anyhow!("the target {target} failed: {text}; check its address, credentials and free space")
}

/// Extracts the cause from an object store's error message, dropping the request URL and the surrounding XML.
fn cause(text: &str) -> String {
    let element = |name: &str| Some(text.split_once(&format!("<{name}>"))?.1.split_once('<')?.0);
    if let Some(code) = element("Code") {
        return element("Message").map_or_else(|| code.to_owned(), |message| format!("{code}: {message}"));
    }
    let request = text
        .split_once("Error performing ")
        .and_then(|it| it.1.split_once(" - "));
    request.map_or(text, |it| it.1).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_folder_is_reported_as_a_secret_that_may_be_missing() {
        let folder = tempfile::tempdir().unwrap();
        let error = secret(folder.path(), "access-key-id")
            .map(drop)
            .unwrap_err()
            .to_string();
        assert!(error.contains("credentialsSecretName must exist"), "{error}");
    }

    #[test]
    fn error_of_a_target_is_cut_down_to_its_cause() {
        let of = |rest| {
            cause(&format!(
                "Generic S3 error: Error performing GET http://s3/b?list-type=2 in 1ms - {rest}"
            ))
        };
        let xml = "403 Forbidden: <?xml?><Error><Code>AccessDenied</Code><Message>No.</Message><Key>k</Key></Error>";
        assert_eq!(of(xml), "AccessDenied: No.");
        assert_eq!(of("Connection refused"), "Connection refused");
        assert_eq!(cause("a - b: No space left"), "a - b: No space left");
    }

    #[test]
    fn missing_credentials_never_fall_back_to_the_platform() {
        let base = tempfile::tempdir().unwrap();
        for (target, workload_identity, missing) in [
            ("s3://ledgers", false, ACCESS_KEY_FILE),
            ("azure://ledgers", false, ACCOUNT_KEY_FILE),
            ("gs://ledgers", false, SERVICE_ACCOUNT_FILE),
            ("s3://ledgers", true, TOKEN_FILE),
            ("azure://ledgers", true, TOKEN_FILE),
        ] {
            let config = BackupConfig {
                target: target.to_owned(),
                workload_identity,
                role_arn: "role".to_owned(),
                client_id: "client".to_owned(),
                ..BackupConfig::default()
            };
            let error = one_line(&connect(&config, base.path()).unwrap_err());
            assert!(error.contains(&format!("backup/{missing}")), "{error}");
        }
    }

    #[test]
    fn url_needs_a_scheme_and_a_valid_port() {
        for text in ["", "https://[::1]", "http://blob:10000/account"] {
            assert!(url("endpoint", text).is_ok(), "{text}");
        }
        for text in ["s3.example.org", "ftp://s3", "http://s3:99999"] {
            assert!(url("endpoint", text).is_err(), "{text}");
        }
    }
}
