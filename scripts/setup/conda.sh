# Sourced by setup.sh: Kubernetes, Helm and mdBook as conda-forge publishes them, so that they need not be compiled.
#
# They run as root, so each file is verified against conda.txt before it is installed. The releases there are older than those in
# e2e/cluster/tools; ALTHING_FROM_SOURCE=1 builds the newer ones.
# shellcheck shell=bash

conda_rows() {
  grep "^$1 " "$root/scripts/setup/conda.txt"
}

# Whether a tool comes ready made on this machine.
conda_provides() {
  [ -z "${ALTHING_FROM_SOURCE:-}" ] && [ "$(uname -sm)" = 'Linux x86_64' ] && has micromamba && conda_rows "$1" >/dev/null
}

# conda_download TOOL FOLDER unpacks the packages of a tool. Nothing of them is run: they are not verified yet.
conda_download() {
  local packages
  mapfile -t packages < <(conda_rows "$1" | cut -d ' ' -f 2 | sort -u)
  CONDA_PKGS_DIRS=$2/packages MAMBA_REGISTER_ENVS=false micromamba create --yes --quiet --no-deps --skip-run-link-scripts \
    --root-prefix "$2/root" --prefix "$2/files" --override-channels --channel conda-forge "${packages[@]}" </dev/null
}

# conda_tool TOOL installs its programs into $cluster_bin. It fails when they have to be built from source, and ends the script when a
# program is not the pinned one.
conda_tool() {
  local folder file name
  conda_provides "$1" || return 1
  mkdir -p "$cluster_bin"
  if stamp_is_fresh "tool-$1" <(conda_rows "$1") && conda_rows "$1" | cut -d ' ' -f 4 | (cd "$cluster_bin" && xargs ls >/dev/null 2>&1); then
    say 'unchanged'
    return
  fi
  folder=$(mktemp -d "$cache/conda.XXXXXX") || exit
  if ! conda_download "$1" "$folder"; then
    rm -rf "$folder"
    say 'the download failed: from source, which takes some minutes'
    return 1
  fi
  if ! conda_rows "$1" | awk '{ print $5 "  " $3 }' | (cd "$folder/files/bin" && sha256sum --check --strict --quiet); then
    rm -rf "$folder"
    say "conda-forge's $1 is not what scripts/setup/conda.txt pins; check your mirror, or set ALTHING_FROM_SOURCE=1" >&2
    exit 1
  fi
  rm -f "$(stamp "tool-$1")"
  while read -r _ _ file name _; do
    # A program that runs is replaced, never written into.
    chmod 0755 "$folder/files/bin/$file" && mv "$folder/files/bin/$file" "$cluster_bin/$name" || exit
  done < <(conda_rows "$1")
  rm -rf "$folder"
  write_stamp "tool-$1" <(conda_rows "$1")
  say "$(conda_rows "$1" | sed -n '1s/^[^=]*=\([^=]*\)=.*/\1/p'), ready made"
}
