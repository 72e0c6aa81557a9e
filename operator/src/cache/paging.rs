//! Retries a page of a list with a smaller page size when the response is too large.
//!
//! The list continues in the same etcd snapshot, so it reaches the large objects and reveals their namespace. If the
//! list started over, a tenant could hide those objects in the meantime.

use std::sync::Arc;

use kube::Client;
use kube::client::Body;
use tokio::sync::Mutex;
use tower::BoxError;

use super::stall::is_later_page;
use crate::response::is_too_long;

/// The number of smaller pages that replace an oversized page of a list. The pages after them have the full size again.
const PARTS: u32 = 25;

/// Returns a client, for use by one watcher, that retries oversized list pages with a smaller page size. Requests
/// without a page size, such as watches, pass through unchanged.
pub(super) fn split_long_pages(client: Client) -> Client {
    // The sizes of the next pages, last first.
    let sizes: Arc<Mutex<Vec<u32>>> = Arc::default();
    let service = tower::service_fn(move |request: hyper::Request<Body>| {
        let client = client.clone();
        let sizes = Arc::clone(&sizes);
        async move {
            let uri = request.uri().to_string();
            let limit = uri.split('&').find_map(|it| it.strip_prefix("limit=")?.parse().ok());
            let Some(limit) = limit else {
                return Ok::<_, BoxError>(client.send(request).await?);
            };
            let mut sizes = sizes.lock().await;
            let (mut head, _) = request.into_parts();
            if !is_later_page(&head.uri) {
                sizes.clear();
            }
            loop {
                let size = sizes.pop().unwrap_or(limit);
                head.uri = uri
                    .replace(&format!("&limit={limit}"), &format!("&limit={size}"))
                    .parse()?;
                let request = hyper::Request::from_parts(head.clone(), Body::empty());
                match read_page(&client, request).await {
                    Err(error) if size > 1 && is_too_long(&error) => {
                        sizes.extend((0..size.min(PARTS)).map(|_| size.div_ceil(PARTS)))
                    }
                    page => return Ok(page?),
                }
            }
        }
    });
    Client::new(service, "")
}

/// Sends a list request and buffers the whole response before returning it.
pub(super) async fn read_page(client: &Client, request: hyper::Request<Body>) -> kube::Result<hyper::Response<Body>> {
    let (head, body) = client.send(request).await?.into_parts();
    Ok(hyper::Response::from_parts(head, body.collect_bytes().await?.into()))
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;
    use kube::api::{Api, ListParams};

    use super::*;
    use crate::response::{LINE_BYTES_MAX, bounded};

    #[tokio::test]
    async fn list_goes_on_in_short_pages_when_one_is_too_long() {
        // A page with both of the objects 530 and 531 is too long.
        let server = tower::service_fn(|request: hyper::Request<_>| {
            let uri = request.uri().to_string();
            let number = |key| {
                uri.split('&')
                    .find_map(|it| it.strip_prefix(key)?.parse::<u32>().ok())
                    .unwrap()
            };
            let start = number("continue=");
            let end = number("continue=") + number("limit=");
            let text = if start <= 530 && end > 531 {
                "x".repeat(LINE_BYTES_MAX + 1)
            } else {
                format!(r#"{{"metadata": {{"continue": "{end}"}}, "items": []}}"#)
            };
            let body = http_body_util::BodyExt::map_err(text, BoxError::from);
            std::future::ready(Ok::<_, BoxError>(hyper::Response::new(bounded(body))))
        });
        // The error must be recognised through a further wrapper.
        let client = super::super::list_throttle::ListThrottle::default().wrap(Client::new(server, ""), None, false);
        let api = Api::<ConfigMap>::all(split_long_pages(client));
        let mut params = ListParams::default().limit(500).continue_token("0");
        for end in [500]
            .into_iter()
            .chain(520..540)
            .chain((540..=1000).step_by(20))
            .chain([1500])
        {
            params.continue_token = api.list(&params).await.unwrap().metadata.continue_;
            assert_eq!(params.continue_token, Some(end.to_string()));
        }
    }
}
