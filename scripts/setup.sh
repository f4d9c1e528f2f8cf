# The scripts beside this file source it. It checks Node.js, and hands the installation and the build to scripts/setup.
# shellcheck shell=bash

cd "${BASH_SOURCE[0]%/*}/.." || exit 1

say() { printf '%s\n' "$*" >&2; }

# For --help: prints the comment at the beginning of the script.
help_of() {
  case " $* " in
    *' --help '* | *' -h '*)
      sed -n '2,/^[^#]/s/^# \{0,1\}//p' "scripts/$(basename "$0")"
      exit 0
      ;;
  esac
}

require_node() {
  if ! command -v node >/dev/null || ! command -v npm >/dev/null; then
    say 'node or npm was not found on the PATH. Runnel needs Node.js 26 or later (with npm); see https://nodejs.org'
    exit 1
  fi
  node scripts/setup/require-node.cjs || exit 1
}

# Installs the packages, and builds these steps of scripts/setup/steps.mjs, unless they are up to date.
prepare() {
  require_node
  node scripts/setup/main.mjs install "$@"
}
