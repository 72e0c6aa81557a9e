# Sourced by setup.sh: Kubernetes and Helm as conda-forge publishes them, so that Go does not compile them.
#
# They run as root, so each file is verified against conda.txt before it is installed. The releases there are older than those in
# e2e/cluster/tools; ALTHING_FROM_SOURCE=1 builds the newer ones.
# shellcheck shell=bash

conda_rows() {
  grep "^$1 " "$root/scripts/conda.txt"
}

# conda_download TOOL FOLDER unpacks the packages of a tool and verifies its programs.
conda_download() {
  local packages
  mapfile -t packages < <(conda_rows "$1" | cut -d ' ' -f 2 | sort -u)
  CONDA_PKGS_DIRS=$2/packages micromamba create --yes --quiet --no-deps --root-prefix "$2/root" --prefix "$2/files" \
    --override-channels --channel conda-forge "${packages[@]}" </dev/null || return
  conda_rows "$1" | awk '{ print $5 "  " $3 }' | (cd "$2/files/bin" && sha256sum --check --quiet)
}

# conda_tool TOOL installs its programs into $cluster_bin. It fails, with the reason, when they have to be built from source.
conda_tool() {
  local folder file name code=0
  [ -z "${ALTHING_FROM_SOURCE:-}" ] && [ "$(uname -sm)" = 'Linux x86_64' ] || return 1
  if ! has micromamba; then
    say 'from source; with micromamba on PATH it would come ready made'
    return 1
  fi
  mkdir -p "$cluster_bin"
  if stamp_is_fresh "tool-$1" <(conda_rows "$1") && conda_rows "$1" | cut -d ' ' -f 4 | (cd "$cluster_bin" && xargs ls >/dev/null 2>&1); then
    say 'unchanged'
    return
  fi
  folder=$(mktemp -d "$cache/conda.XXXXXX")
  if conda_download "$1" "$folder"; then
    while read -r _ _ file name _; do
      # A program that runs is replaced, never written into.
      chmod 0755 "$folder/files/bin/$file" && mv "$folder/files/bin/$file" "$cluster_bin/$name" || code=1
    done < <(conda_rows "$1")
  else
    say 'it could not be had ready made: from source'
    code=1
  fi
  rm -rf "$folder"
  [ "$code" -eq 0 ] || return "$code"
  write_stamp "tool-$1" <(conda_rows "$1")
  say "$(conda_rows "$1" | head -n 1 | cut -d = -f 2), ready made"
}
