//! Nothing: this package only pins the sources of the peers that `scripts/setup/sm_peers.sh` builds.
