#!/usr/bin/env bash
# Everything that a release publishes for this machine's architecture, in dist/:
#
#   althing-VERSION-linux-ARCH.tar.gz   the programs, their install script, man pages, completions, samples, examples, documents, the
#                                       bridge's contracts and licences; it runs on a machine without a toolchain
#   althing-{node,operator,bridge,console,machine}-VERSION-linux-ARCH.tar   images, as `docker load` and `skopeo copy docker-archive:…` read them
#   althing-VERSION.tgz, althing-crds-VERSION.tgz    charts
#   *.cdx.json                          what each program is made of (CycloneDX)
#   SHA256SUMS
#
# .github/workflows/release.yaml runs it on a machine of each architecture, signs what comes out and publishes it.
set -euo pipefail
source "$(dirname "$0")/../common.sh"
source "$(dirname "$0")/release.sh"
cd "$root"

compile() {
  local program
  build_programs "${released[@]}"
  for program in "${released[@]}"; do
    if readelf --dynamic "$release_programs/${program#*=}" | grep NEEDED; then
      say "${program#*=} is not static" >&2
      return 1
    fi
    if ! grep --quiet use_built_in_lookups "$release_programs/${program#*=}"; then
      say "${program#*=} lacks scripts/release/static_lookups.c, and would crash on some host names; check the link arguments in scripts/release/release.sh" >&2
      return 1
    fi
  done
  # If glibc's allocator is linked, RocksDB uses it, and the node needs several times the memory of its cache.
  if nm "$release_programs/althing-node" | grep ' _int_malloc$' >/dev/null; then
    say "althing-node contains glibc's allocator; check that mimalloc has the feature override in Cargo.toml" >&2
    return 1
  fi
  if [[ $("$release_programs/althing-node" supports) != *mongodb* ]]; then
    say 'althing-node lacks MongoDB; check its features in scripts/release/release.sh' >&2
    return 1
  fi
  build_signer
  # docs/guides/hsm.md promises that the signer runs with this version, which is that of Debian 12.
  local promised=GLIBC_2.36 needed
  needed=$(readelf --version-info "$release_programs/althing-signer" | grep -oE 'GLIBC_[0-9.]+' | sort -V | tail -n 1)
  if ! printf '%s\n' "$needed" "$promised" | sort -VC; then
    say "althing-signer needs $needed, which is newer than $promised; run make dist in a container of Debian 12" >&2
    return 1
  fi
}

# Copies the archive's files that come from the repository, and fails if a link in them is dead. This runs before the long build.
documents() {
  local folder=$dist/$name
  mkdir "$folder"
  git ls-files -z LICENSE ./*.md bench/README.md docs crds/{examples,manifests,policies} charts deploy examples |
    xargs -0 cp --parents --no-dereference --target-directory "$folder"
  scripts/release/relink.py "$folder" "${repository:+$repository/tree/v$version}"
  scripts/check/references.py "$folder"
}

archive() {
  local folder=$dist/$name program shell
  for program in "${released[@]}" althing-signer; do
    strip --strip-all -o "$folder/${program#*=}" "$release_programs/${program#*=}"
  done
  rm "$folder/althing-operator" # it runs from its image
  cp cli/kubernetes/kubectl_complete-althing scripts/release/install.sh "$folder"
  mkdir "$folder/completions"
  for program in althing kubectl-althing; do
    "$folder/$program" man "$folder/man/man1"
    for shell in bash zsh fish; do "$folder/$program" completion "$shell" >"$folder/completions/$program.$shell"; done
  done
  mkdir "$folder/bridge-contracts"
  cp -r "$bridge_contracts" "$folder/bridge-contracts"
  chmod -R a+rX "$folder/bridge-contracts"
  # Safe's licence, the LGPL, consists of additions to this one.
  cp /usr/share/common-licenses/GPL-3 "$folder/bridge-contracts/$(basename "$bridge_contracts")/LICENSE-gpl"
  scripts/release/licences.py "${released[@]%%=*}" althing-signer >"$folder/THIRD-PARTY-LICENCES"
  (cd "$folder" && find . -type f -printf '%P\0' | sort -z | xargs -0 sha256sum) >"$folder.sums"
  mv "$folder.sums" "$folder/SHA256SUMS"
  tar --create --gzip --owner=0 --group=0 --numeric-owner --sort=name --file "$dist/$name.tar.gz" --directory "$dist" "$name"
  rm -r "$folder"
}

# The limits, in uncompressed megabytes, are a tenth above the sizes of 0.1.0, so that a heavy new dependency is noticed.
images() {
  local image limit megabytes file
  mkdir -p "$dist/images"
  scripts/release/licences.py althing-node althing-operator althing-bridge althing-kubectl althing-local >"$dist/images/THIRD-PARTY-LICENCES"
  scripts/release/images.sh "$release_programs" "$dist/images" LICENSE "$dist/images/THIRD-PARTY-LICENCES"
  for image in node=62 operator=44 bridge=16 console=66 machine=155; do
    limit=${image#*=} image=${image%=*}
    file=$dist/althing-$image-$version-linux-$arch.tar
    mv "$dist/images/$image.tar" "$file"
    megabytes=$(($(stat -c %s "$file") / 1000000))
    if [ "$megabytes" -ge "$limit" ]; then
      say "$file has $megabytes MB; under $limit are accepted" >&2
      return 1
    fi
  done
  rm -r "$dist/images"
}

charts() {
  local chart
  for chart in althing-crds althing; do "$cache/cluster/bin/helm4" package "charts/$chart" --destination "$dist" >/dev/null; done
}

# cargo-cyclonedx writes beside each Cargo.toml, of the whole workspace.
materials() {
  local program package folder
  has cargo-cyclonedx || [ -x "$tools/cyclonedx/bin/cargo-cyclonedx" ] ||
    env -u CARGO_TARGET_DIR cargo install --locked --debug --quiet --root "$tools/cyclonedx" cargo-cyclonedx@0.5.10
  PATH=$tools/cyclonedx/bin:$PATH cargo cyclonedx --format json --describe crate --no-build-deps --features mongodb --target "$host" --quiet
  for program in "${released[@]}" althing-signer; do
    package=${program%%=*}
    folder=$(dirname "$(cargo pkgid --package "$package" | sed -E 's|^path\+file://([^#]*)#.*|\1/Cargo.toml|')")
    scripts/release/sbom.py "$package" "$folder/$package.cdx.json"
    mv "$folder/$package.cdx.json" "$dist/${program#*=}-$version-linux-$arch.cdx.json"
  done
  git ls-files -z --others --exclude-standard -- '*.cdx.json' | xargs -0 --no-run-if-empty rm
}

sums() {
  (cd "$dist" && sha256sum -- * >SHA256SUMS)
  ls -l --block-size=K "$dist" | awk 'NR > 1 { printf "    %8s  %s\n", $5, $9 }'
}

if ! has dpkg-query; then
  say 'make dist needs Debian or Ubuntu: it reads the versions and licences of the C runtime with dpkg-query, which is missing here.' >&2
  say 'Run it in a container of Debian 12.' >&2
  exit 1
fi
scripts/setup.sh build images helm4 bridge
rm -rf "$dist"
mkdir -p "$dist"
step 'documents, samples and examples' documents
step 'programs (RocksDB is compiled: the first time takes 30 to 60 minutes on two cores)' compile
step 'archive' archive
step 'images' images
step 'charts' charts
step 'software bill of materials' materials
step 'checksums' sums
say 'make test-release and make soak test these files.'
