//! The HTTP client for object stores. It replaces that of `object_store`, which would force its TLS provider on the
//! whole workspace and does not limit the size of responses.

use std::net::IpAddr;
use std::time::Duration;

use althing_client::http::{Client, Limits};
use http_body_util::{BodyExt, Full};
use hyper::Uri;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpResponseBody,
    HttpService,
};
use rustls::ClientConfig;

/// The timeout for one request. It suffices for a typical 4 MiB part at 256 kbit/s.
const REQUEST_TIME: Duration = Duration::from_secs(150);

/// Sends requests through the proxy, if there is one. Those for a metadata server always go directly, because a proxy
/// would fetch the credentials of its own machine, and could read them.
#[derive(Clone, Debug)]
pub(super) struct Transport {
    direct: Client<HttpRequestBody>,
    proxied: Option<Client<HttpRequestBody>>,
}

impl Transport {
    pub(super) fn new(tls: ClientConfig, proxy: Option<Uri>, response_bytes_max: usize) -> Self {
        let limits = Limits {
            timeout: REQUEST_TIME,
            connect_timeout: Some(Duration::from_secs(10)),
            response_bytes_max,
        };
        let proxied = proxy.map(|proxy| Client::through_proxy(proxy, tls.clone(), limits));
        Self {
            direct: Client::new(tls, limits),
            proxied,
        }
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    /// Sends one request. Every failure is reported as retryable, because all backup requests are safe to repeat.
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (client, route) = match &self.proxied {
            _ if request.uri().host().is_some_and(is_metadata_server) => (
                &self.direct,
                " (from the metadata server, because the target has no credentialsSecretName)",
            ),
            Some(proxied) => (proxied, " (through the proxy)"),
            None => (&self.direct, ""),
        };
        let answer = client.send(request).await.map_err(|error| {
            let text = format!("{}{route}", anyhow::Error::from(error).root_cause());
            HttpError::new_boxed(HttpErrorKind::Request, text.into())
        })?;
        Ok(answer.map(|body| HttpResponseBody::new(Full::new(body).map_err(|never| match never {}))))
    }
}

/// Returns whether `host` is an address at which Amazon, Azure or Google gives a machine or pod its credentials.
fn is_metadata_server(host: &str) -> bool {
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(IpAddr::V4(address)) => address.is_link_local(),
        Ok(IpAddr::V6(address)) => matches!(address.segments(), [0xfd00, 0xec2, ..]),
        Err(_) => host == "metadata.google.internal",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_metadata_servers_bypass_the_proxy() {
        for host in [
            "169.254.169.254",
            "169.254.170.23",
            "[fd00:ec2::23]",
            "metadata.google.internal",
        ] {
            assert!(is_metadata_server(host), "{host}");
        }
        for host in ["127.0.0.1", "[fd00::1]", "169.254.example.org", "sts.amazonaws.com"] {
            assert!(!is_metadata_server(host), "{host}");
        }
    }
}
