//! Connects to the backup target, a local folder or an S3 bucket, as an `ObjectStore`.

use std::path::Path;
use std::time::Duration;

use althing_client::http::{Client, Limits};
use althing_types::backup::{ACCESS_KEY_FILE, BackupConfig, CA_FILE, SECRET_KEY_FILE};
use anyhow::{Context, ensure};
use http_body_util::{BodyExt, Full};
use object_store::aws::{AmazonS3Builder, Checksum};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpResponseBody,
    HttpService,
};
use object_store::local::LocalFileSystem;
use object_store::prefix::PrefixStore;
use object_store::{ClientOptions, ObjectStore, RetryConfig};
use zeroize::Zeroizing;

use crate::tls::client::trusting;

/// The maximum size of a backup object. A part can exceed its usual size by one row or block, which has at most 64 MiB.
pub(super) const OBJECT_BYTES_MAX: usize = 128 << 20;
/// The timeout for one S3 request. It suffices for a typical 4 MiB part at 256 kbit/s.
const REQUEST_TIME: Duration = Duration::from_secs(150);
const LIMITS: Limits = Limits {
    timeout: REQUEST_TIME,
    connect_timeout: Some(Duration::from_secs(10)),
    response_bytes_max: OBJECT_BYTES_MAX,
};

/// Reads a key or credential from the backup secret folder, trimming white space. It is read for each backup, so that
/// new credentials need no restart.
pub(super) fn secret(folder: &Path, name: &str) -> anyhow::Result<Zeroizing<String>> {
    let file = folder.join(name);
    let text = std::fs::read_to_string(&file).map(Zeroizing::new).with_context(|| {
        format!(
            "{} cannot be read; the Secret of spec.backup.secretName needs the key {name}",
            file.display()
        )
    })?;
    Ok(Zeroizing::new(text.trim().to_owned()))
}

/// Opens the folder or S3 bucket that `config` names. Relative paths are resolved against `base`, the node's folder.
pub(super) fn connect(config: &BackupConfig, base: &Path) -> anyhow::Result<Box<dyn ObjectStore>> {
    let Some((bucket, prefix)) = config.bucket() else {
        // The folder is not created, because that would hide an unmounted disk.
        let folder = base.join(&config.target);
        ensure!(folder.is_dir(), "there is no such folder; create or mount it");
        let store = LocalFileSystem::new_with_prefix(folder)?;
        return Ok(Box::new(store.with_fsync(true).with_automatic_cleanup(true)));
    };
    let secrets = base.join(&config.secret_folder);
    let retry = RetryConfig {
        max_retries: 3,
        ..RetryConfig::default()
    };
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(bucket)
        .with_region(&config.region)
        .with_access_key_id(secret(&secrets, ACCESS_KEY_FILE)?.as_str())
        .with_secret_access_key(secret(&secrets, SECRET_KEY_FILE)?.as_str())
        // A bucket with Object Lock refuses an upload without a checksum.
        .with_checksum_algorithm(Checksum::SHA256)
        .with_retry(retry)
        .with_http_connector(Http::new(&secrets)?);
    if !config.endpoint.is_empty() {
        // The library panics on an address that it cannot parse.
        let uri = format!("{}/{bucket}", config.endpoint.trim_end_matches('/')).parse::<hyper::Uri>();
        let is_url = uri.is_ok_and(|it| matches!(it.scheme_str(), Some("http" | "https")));
        ensure!(is_url, "the endpoint is no URL that begins with http:// or https://");
        builder = builder.with_endpoint(&config.endpoint).with_allow_http(true);
    }
    Ok(Box::new(PrefixStore::new(builder.build()?, prefix)))
}

/// The HTTP client for S3. It replaces that of `object_store`, which would force its TLS provider on the whole
/// workspace and does not limit the size of responses.
#[derive(Clone, Debug)]
struct Http(Client<HttpRequestBody>);

impl Http {
    fn new(secrets: &Path) -> anyhow::Result<Self> {
        let pem = secrets.join(CA_FILE).exists().then(|| secret(secrets, CA_FILE));
        let tls = trusting(CA_FILE, &pem.transpose()?.unwrap_or_default())?;
        Ok(Self(Client::new(tls, LIMITS)))
    }
}

impl HttpConnector for Http {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Http {
    /// Sends one S3 request. Every failure is reported as retryable, because all backup requests are safe to repeat.
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let answer = self
            .0
            .send(request)
            .await
            .map_err(anyhow::Error::from)
            .map_err(|error| HttpError::new_boxed(HttpErrorKind::Request, error.root_cause().to_string().into()))?;
        Ok(answer.map(|body| HttpResponseBody::new(Full::new(body).map_err(|never| match never {}))))
    }
}
