//! The HTTPRoute of the Gateway API, which the shared web console can have. The API is an add-on that a cluster may lack.

use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use kube::Client;
use kube::core::ObjectMeta;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::child::ChildKind;

const KIND: ChildKind = ChildKind::HttpRoute;
/// The interval at which the API server is asked whether it has the Gateway API by now. Until the watch has started, the
/// operator can write an HTTPRoute, but does not notice if somebody changes it.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(60);

/// An HTTPRoute. Its content is only ever compared as JSON, so it needs no types.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct HttpRoute {
    metadata: ObjectMeta,
    #[serde(flatten)]
    content: Map<String, Value>,
}

impl k8s_openapi::Resource for HttpRoute {
    const API_VERSION: &'static str = KIND.api_version();
    const GROUP: &'static str = KIND.group();
    const KIND: &'static str = KIND.kind();
    const VERSION: &'static str = KIND.version();
    const URL_PATH_SEGMENT: &'static str = KIND.plural();
    type Scope = NamespaceResourceScope;
}

impl k8s_openapi::Metadata for HttpRoute {
    type Ty = ObjectMeta;

    fn metadata(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn metadata_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

/// Waits until the API server serves HTTPRoutes, which may be never.
pub(super) async fn await_api(client: &Client) {
    loop {
        let served = tokio::time::timeout(DISCOVERY_INTERVAL, client.list_api_group_resources(KIND.api_version()));
        if let Ok(Ok(list)) = served.await
            && list.resources.iter().any(|it| it.name == KIND.plural())
        {
            return;
        }
        tokio::time::sleep(DISCOVERY_INTERVAL).await;
    }
}
