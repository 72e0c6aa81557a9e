//! The desired state of a namespace's shared web console (docs/guides/web-console.md).

use althing_types::tokens::{Issuer, Rights, Role, groups_of};
use serde::{Deserialize, Serialize};

use super::UserSecret;
use crate::name::{AgencyName, ConsortiumName};

/// The name of the console's ServiceAccount, and of all its other Kubernetes objects.
pub const NAME: &str = "althing-console";
/// The environment variable that holds the console's [`Config`] as JSON.
pub const CONFIG_VARIABLE: &str = "ALTHING_CONSOLE";
/// The port on which the console serves HTTP.
pub const PORT: u16 = 8080;
/// The path that the console answers without a sign-in, for the probes of its pod.
pub const HEALTH_PATH: &str = "/livez";
/// The folder with the console's credentials.
pub const FOLDER: &str = "/etc/althing";
/// The name of the file with the OpenID Connect client secret, in [`FOLDER`] and in the user's Secret.
pub const CLIENT_SECRET_FILE: &str = "client-secret";

/// Returns the name of the file in [`FOLDER`] with the token that the nodes of `agency` accept from the console.
pub fn token_file(agency: &str) -> String {
    format!("{agency}.token")
}

/// A shared web console that should run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Console {
    /// The Consortium that declares the console, and owns its objects.
    pub consortium: ConsortiumName,
    pub config: Config,
    pub client_secret: Option<UserSecret>,
    /// The namespace's local agencies, whose nodes the console reads from.
    pub agencies: Vec<AgencyName>,
}

/// The settings that the console's program starts with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Config {
    /// The origin at which people open the console, such as `https://ledger.bank.example`, without a final slash.
    pub url: String,
    /// The provider at which people sign in. Its audience is the console's client id, and its grants decide which groups
    /// a person sees.
    pub provider: Issuer,
    /// The scopes to request besides `openid`.
    pub scopes: Vec<String>,
    /// The URL that wallets use for JSON-RPC, without `/group/ID` and without a final slash.
    pub rpc_url: Option<String>,
}

impl Config {
    /// Returns the rights that the console needs at the nodes: to read each group that it shows to somebody.
    pub fn rights(&self) -> Rights {
        Rights {
            role: Role::Read,
            groups: groups_of(self.provider.grants.iter().map(|grant| &grant.rights)),
        }
    }
}
