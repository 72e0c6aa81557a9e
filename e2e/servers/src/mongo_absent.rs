//! Replaces the module `mongo` in a build without the feature `mongodb`. The end-to-end cases that use MongoDB thus
//! exist in every build, so that scripts can list and select them, and they fail with advice instead of being left out.

use serde_json::Value;

use crate::Server;

fn absent<T>() -> anyhow::Result<T> {
    anyhow::bail!(
        "this program was built without MongoDB; pass --features mongodb to Cargo, also when building althing-node"
    )
}

impl Server {
    pub fn sharded(_shards: usize, _members: usize) -> anyhow::Result<Self> {
        absent()
    }

    pub fn add_shard(&self) -> anyhow::Result<()> {
        absent()
    }

    pub fn kill_primary(&self, _shard: usize) -> anyhow::Result<()> {
        absent()
    }

    pub fn command(&self, _database: &str, _command: &str) -> anyhow::Result<Value> {
        absent()
    }

    pub(crate) fn start_mongo(&self) -> anyhow::Result<()> {
        absent()
    }

    pub(crate) fn await_mongo(&self) -> anyhow::Result<()> {
        absent()
    }

    pub(crate) fn create_mongo_user(&self, _database: &str) -> anyhow::Result<()> {
        absent()
    }

    pub(crate) fn mongo_size(&self, _database: &str) -> anyhow::Result<u64> {
        absent()
    }

    pub(crate) fn mongo_rows(
        &self,
        _database: &str,
        _group: u32,
        _column: &str,
    ) -> anyhow::Result<Vec<(Vec<u8>, Vec<u8>)>> {
        absent()
    }

    pub(crate) fn set_mongo_row(
        &self,
        _database: &str,
        _group: u32,
        _column: &str,
        _key: &[u8],
        _value: &[u8],
    ) -> anyhow::Result<()> {
        absent()
    }
}
