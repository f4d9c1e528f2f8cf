# Installs a package of Debian in a folder of this checkout, without root. It changes nothing outside of that folder.
#
# The files are Debian's own package and the libraries that it needs (from trixie). The folder has its own dynamic loader, so
# the machine's libraries do not matter. apt downloads the packages into a root of its own: it uses the mirror and the proxies
# of the machine's configuration, and checks the signatures against its Debian keyring.
#
# The script that sources this file sets:
#   program       the main program; the folder is .<program>/, with the programs in bin/
#   version_flag  what makes that program print its version
#   package       the name of the package
#   release       trixie or trixie-backports
#   binaries      a pattern for the programs among the package's files
#   otherwise     what to do on a machine where this does not work
#   shared        if the programs need a folder of usr/share, its name
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

readonly suite=trixie keyring=/usr/share/keyrings/debian-archive-keyring.gpg
readonly target=$PWD/.$program

say() { printf '%s\n' "$*" >&2; }
fail() {
  say "install-$program: $*"
  exit 1
}

version_in() { "$1/bin/$program" "$version_flag" 2>&1 | sed -n 1p; }

if version=$(version_in "$target") && [ -n "$version" ]; then
  say "$version is in .$program/ already."
  exit 0
fi

[ "$(uname -s)" = Linux ] || fail "expected Debian, got $(uname -s). $otherwise"
# shellcheck source=/dev/null
distribution=$(. /etc/os-release 2>/dev/null && echo "${ID:-unknown}")
[ "$distribution" = debian ] || fail "expected Debian, got ${distribution:-an unknown system} (/etc/os-release). $otherwise"
for tool in apt-get dpkg dpkg-deb gpgv; do
  command -v "$tool" >/dev/null || fail "$tool is missing: apt-get install apt dpkg gpgv"
done
architecture=$(dpkg --print-architecture)
case $architecture in
  amd64 | arm64) ;;
  *) fail "expected the architecture amd64 or arm64, got $architecture. $otherwise" ;;
esac
[ -r "$keyring" ] || fail "$keyring is missing, which is needed to check signatures: apt-get install debian-archive-keyring"

# Nothing half-done is ever seen under the folder's name.
work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
root=$work/apt tree=$work/tree
mkdir -p "$root"/{state/lists/partial,cache/archives/partial,etc} "$tree"

# The machine's own mirrors of Debian: what it has as its release's `main`, security and updates left aside.
codename=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
mirrors=$(apt-get -o Dir::State::lists="$root/state/lists" indextargets --no-release-info \
  --format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 'Identifier: Packages' |
  awk -v names="$codename|$suite|oldstable|stable|testing|sid" '$3 == "main" && $2 ~ "^(" names ")$" && !seen[$1]++ { print $1 }')
[ -n "$mirrors" ] || fail "apt has no Debian mirror (no source with the component main of ${codename:-a Debian release} in /etc/apt/sources.list or /etc/apt/sources.list.d)."

# What is only for running it as a system service counts as installed.
for present in systemd debconf; do
  printf 'Package: %s\nStatus: install ok installed\nMaintainer: none\nArchitecture: %s\nVersion: 9999\nDescription: not needed here\n\n' \
    "$present" "$architecture"
done >"$root/status"
cat >"$root/apt.conf" <<CONFIG
#clear APT::Update;
#clear DPkg;
APT::Default-Release "$suite";
APT::Architecture "$architecture";
#clear APT::Architectures;
APT::Install-Recommends "false";
APT::Sandbox::User "";
APT::Get::AllowUnauthenticated "false";
Acquire::AllowInsecureRepositories "false";
Acquire::Languages "none";
Acquire::Retries "3";
#clear Acquire::IndexTargets::deb::DEP-11;
Dir::State "$root/state";
Dir::State::lists "$root/state/lists";
Dir::State::status "$root/status";
Dir::Cache "$root/cache";
Dir::Cache::archives "$root/cache/archives";
Dir::Etc::sourcelist "$root/sources.list";
Dir::Etc::sourceparts "$root/etc";
Dir::Etc::preferences "$root/preferences";
Dir::Etc::preferencesparts "$root/etc";
CONFIG
apt() { apt-get -c="$root/apt.conf" -qq "$@" </dev/null; }

update() {
  local mirror=$1 each
  for each in $(printf '%s\n' "$suite" "$release" | uniq); do
    echo "deb [arch=$architecture signed-by=$keyring] $mirror $each main"
  done >"$root/sources.list"
  apt update --error-on=any >>"$work/log" 2>&1
}

say "Fetching $package of $release and its libraries …"
for mirror in $mirrors; do
  if update "$mirror"; then
    updated=yes
    break
  fi
done
if [ -z "${updated:-}" ]; then
  cat "$work/log" >&2
  say "install-$program: no mirror of the apt configuration has the lists of $release: see above."
  say 'Check the network (apt-get update). If a key is missing: apt-get install debian-archive-keyring, in a version that knows '"$suite."
  exit 1
fi

if ! apt install --yes --download-only "$package/$release" >"$work/log" 2>&1; then
  cat "$work/log" >&2
  fail "apt could not download $package: see above."
fi
for archive in "$root"/cache/archives/*.deb; do
  dpkg-deb --extract "$archive" "$tree"
done

# The wrappers find everything from their own place, so that the checkout may be moved.
loader=$(cd "$tree" && find . \( -name 'ld-linux-x86-64.so.2' -o -name 'ld-linux-aarch64.so.1' \) -print -quit)
[ -n "$loader" ] || fail 'libc6 brought no dynamic loader.'
libraries=$(cd "$tree" && find . -name 'libc.so.6' -printf '%h' -quit)
mkdir "$work/bin"
# A wrapper also takes the place of its program, since some programs start their neighbours, and find their data from there.
for binary in "$tree"/$binaries; do
  name=$(basename "$binary") place=tree${binary#"$tree"}
  mv "$binary" "$binary.real"
  cat >"$binary" <<WRAPPER
#!/bin/sh
here=\$(readlink -f "\$0") && here=\${here%/$place} || exit 1
exec "\$here/tree/${loader#./}" --library-path "\$here/tree/${libraries#./}" --argv0 "\$here/$place" "\$here/$place.real" "\$@"
WRAPPER
  chmod 755 "$binary"
  ln -s "../$place" "$work/bin/$name"
done

rm -rf "$root" "$work/log" "$tree/etc"
find "$tree/usr/share" -mindepth 1 -maxdepth 1 ! -name "${shared:-}" -exec rm -rf {} +
version=$(version_in "$work") || fail "the installed $program does not start: $version"
rm -rf "$target"
mv "$work" "$target"
say "$version is in .$program/."
