//! The keys of the accounts and nodes that take part in every case.

use std::sync::{Arc, LazyLock};

use althing_crypto::{AccountKey, NodeKey, SmSuite, StandardSuite, Suite};
use althing_types::NodeId;
use althing_types::genesis::Cryptography;

const USERS: u8 = 3;
const NODES: u8 = 4;

/// The real keys of one edition.
#[derive(Debug)]
pub(crate) struct Keys {
    pub(crate) suite: Arc<dyn Suite>,
    pub(crate) users: Vec<Arc<dyn AccountKey>>,
    pub(crate) nodes: Vec<(NodeId, Arc<dyn NodeKey>)>,
}

impl Keys {
    pub(crate) fn of(cryptography: Cryptography) -> &'static Self {
        static STANDARD: LazyLock<Keys> = LazyLock::new(|| Keys::new(Arc::new(StandardSuite)));
        static SM: LazyLock<Keys> = LazyLock::new(|| Keys::new(Arc::new(SmSuite)));
        match cryptography {
            Cryptography::Standard => &STANDARD,
            Cryptography::Sm => &SM,
        }
    }

    fn new(suite: Arc<dyn Suite>) -> Self {
        const VALID: &str = "the secret is below the order of each curve";
        let users = (1..=USERS).map(|number| suite.account_key_of(&[number; 32]).expect(VALID));
        let nodes = (1..=NODES).map(|number| suite.node_key_of(&[0x10 + number; 32]).expect(VALID));
        Self {
            users: users.collect(),
            nodes: nodes.map(|key| (NodeId::new(key.public_key()), key)).collect(),
            suite,
        }
    }
}
