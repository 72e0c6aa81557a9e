# Sourced by setup.sh: the database servers that tests start as stores. e2e/servers finds them.
# shellcheck shell=bash

# The release of this Debian, which is 15 in Debian 12.
postgres() {
  local setting=/etc/postgresql-common/createcluster.d/althing.conf failed=0
  if compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || has initdb; then
    say 'already there'
    return
  fi
  has apt-get || { debian_packages postgresql && return; }
  # Without this setting, the package creates a server on port 5432 that starts with the machine.
  as_root install -D -m 0644 /dev/null "$setting"
  echo 'create_main_cluster = false' | as_root tee "$setting" >/dev/null
  debian_packages postgresql || failed=$?
  as_root rm "$setting"
  return "$failed"
}

# conda_program NAME PROGRAM...: the packages that scripts/setup/NAME.txt pins, for servers that Debian lacks. The programs find their libraries
# beside them, so all packages stay together.
conda_program() {
  local name=$1 folder=$cache/$1 wanted=$root/scripts/setup/$1.txt package sha256 packages
  shift
  if stamp_is_fresh "$folder/.installed" "$wanted"; then
    say 'unchanged'
    return
  fi
  if [ "$(uname -sm)" != 'Linux x86_64' ] || ! has micromamba; then
    type -P "$@" >/dev/null && say 'those on PATH' && return
    say "$name comes from conda-forge on amd64: install micromamba, or put $* of the version in scripts/setup/$name.txt on PATH" >&2
    return 1
  fi
  rm -rf "$folder" "$folder.download"
  mapfile -t packages < <(grep -o '^[^# ]*' "$wanted")
  CONDA_PKGS_DIRS=$folder.download/packages MAMBA_REGISTER_ENVS=false micromamba create --yes --quiet --no-deps --skip-run-link-scripts \
    --root-prefix "$folder.download/root" --prefix "$folder" --override-channels --channel conda-forge "${packages[@]}" </dev/null
  while read -r package sha256; do
    [ "$(find "$folder.download" -type f \( -name "${package//=/-}.conda" -o -name "${package//=/-}.tar.bz2" \) -exec cat {} + |
      sha256sum)" != "$sha256  -" ] || continue
    rm -rf "$folder" "$folder.download"
    say "conda-forge's $package is not what scripts/setup/$name.txt pins; check your mirror" >&2
    return 1
  done < <(grep -v '^#' "$wanted")
  rm -rf "$folder.download"
  write_stamp "$folder/.installed" "$wanted"
  say "$(grep -oP "^$name(-cli)?=\K[^=]+" "$wanted"), ready made"
}
