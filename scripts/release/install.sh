#!/bin/sh
# Installs Althing from this unpacked release archive, after it has verified the checksums of the files.
#
#   ./install.sh [PREFIX]     PREFIX defaults to /usr/local for root, and to ~/.local for other users
#
# The programs go into PREFIX/lib/althing, with links in PREFIX/bin. Manual pages and shell completions go into PREFIX/share.
# Running it again upgrades an installation, even while its nodes run. To uninstall, which keeps all keys and ledgers, run:
#
#   rm -r PREFIX/lib/althing && find PREFIX/bin/ PREFIX/share/{man,bash-completion,zsh,fish}/ -name '*althing*' ! -type d -delete
#
# The checksums reveal a damaged or incomplete archive. They do not show who made it: docs/guides/install.md explains how to verify that.
set -eu

programs='althing althing-node althing-bridge althing-signer kubectl-althing kubectl_complete-althing'

fail() {
  echo "error: $*" >&2
  exit 1
}

case ${1:-} in
  -h | --help) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit 0 ;;
  -*) fail "unknown option $1; the only argument is the folder to install into, such as /usr/local" ;;
esac
[ $# -le 1 ] || fail 'expected at most one argument: the folder to install into, such as /usr/local'
if [ $# -eq 1 ]; then
  prefix=$1
elif [ "$(id -u)" -eq 0 ]; then
  prefix=/usr/local
else
  prefix=$HOME/.local
fi
[ -n "$prefix" ] || fail 'the name of the folder to install into is empty'
case $prefix in /*) ;; *) prefix=$PWD/$prefix ;; esac
library=$prefix/lib/althing

cd "$(dirname "$0")"
[ -f SHA256SUMS ] || fail "$PWD has no file SHA256SUMS; run the install.sh of an unpacked release archive"
sha256sum --check --strict --quiet SHA256SUMS ||
  fail 'the files named above are damaged or missing, so nothing was installed; download and unpack the archive again'
./althing --version >/dev/null ||
  fail "these programs do not run on this machine ($(uname -sm)), so nothing was installed; use the archive for its architecture"

umask 022
mkdir -p "$library" "$prefix/bin" && [ -w "$library" ] && [ -w "$prefix/bin" ] ||
  fail "cannot write to $prefix; run this script with sudo, or name another folder, as in: $0 ~/.local"
cp -R bridge-contracts LICENSE THIRD-PARTY-LICENCES "$library"
for program in $programs; do
  # A running program cannot be overwritten, but it can be replaced.
  install -m 0755 "$program" "$library/.$program.new"
  mv -f "$library/.$program.new" "$library/$program"
  ln -sf "$library/$program" "$prefix/bin/$program"
done
install -D -m 0644 -t "$prefix/share/man/man1" man/man1/*
for program in althing kubectl-althing; do
  install -D -m 0644 "completions/$program.bash" "$prefix/share/bash-completion/completions/$program"
  install -D -m 0644 "completions/$program.zsh" "$prefix/share/zsh/site-functions/_$program"
  install -D -m 0644 "completions/$program.fish" "$prefix/share/fish/vendor_completions.d/$program.fish"
done

echo "The checksums match. Installed $("$prefix/bin/althing" --version) in $prefix/bin."
case :$PATH: in
  *:"$prefix/bin":*) ;;
  *) echo "That folder is not on your PATH. Add it with: export PATH=$prefix/bin:\$PATH" ;;
esac
