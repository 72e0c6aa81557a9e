// Linked into the programs of a release (release.sh).
//
// A static glibc still loads the modules that /etc/nsswitch.conf names, and crashes in some of them: with `myhostname`, a peer's address
// that ends in `.localhost` is enough. Files and DNS are built in since glibc 2.34.
#include <nss.h>

__attribute__((constructor)) static void use_built_in_lookups(void) {
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("passwd", "files");
}
