# The scripts beside this file source it. It checks Node.js, installs the packages of the lock file and compiles.
# shellcheck shell=bash

cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1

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
  local wanted='Runnel needs Node.js 20.19 or later (with npm); see https://nodejs.org'
  if ! command -v node >/dev/null || ! command -v npm >/dev/null; then
    say "node or npm was not found on the PATH. $wanted"
    exit 1
  fi
  if ! node -e 'const [major, minor] = process.versions.node.split(".").map(Number); process.exit(major > 20 || (major === 20 && minor >= 19) ? 0 : 1)'; then
    say "$(command -v node) is Node.js $(node --version). $wanted"
    exit 1
  fi
}

# Installs nothing if node_modules matches the lock file and the platform.
install_packages() {
  local stamp=node_modules/.installed platform log
  platform=$(node -p 'process.platform + " " + process.arch')
  if [ -f "$stamp" ] && { echo "$platform"; cat package-lock.json; } | cmp -s - "$stamp"; then
    generate_lnd_definitions
    return
  fi
  say 'Installing packages with npm ci (about 700 MB on disk; the first time takes about a minute) …'
  log=$(mktemp)
  if ! npm ci --ignore-scripts --loglevel=error --no-audit --no-fund </dev/null >"$log" 2>&1; then
    cat "$log" >&2
    rm -f "$log"
    say 'npm could not install the packages: see above. Check that the npm registry is reachable (npm ping).'
    exit 1
  fi
  rm -f "$log"
  { echo "$platform"; cat package-lock.json; } >"$stamp"
  generate_lnd_definitions
}

# Generates the code for the messages of lnd's API, unless it is up to date.
generate_lnd_definitions() {
  local PATH=$PWD/node_modules/.bin:$PATH template=scripts/bundling/lnd-definitions.yaml out=node_modules/lightning/generated
  cmp -s "$template" "$out/template.yaml" && return
  buf generate --template "$template" && echo '{ "type": "module" }' >"$out/package.json" && cp "$template" "$out/template.yaml"
}

# Compiles if a source file has changed since the last build.
build() {
  if [ -f dist/.built ] && [ -z "$(find package.json tsconfig*.json vite.config.ts vite.*.config.ts protocols machines scripts src examples -newer dist/.built -print -quit)" ]; then return; fi
  say 'Compiling …'
  compile
}

# Builds all that runs, the pages beside the programs. It neither checks nor declares types, which would take longer than the rest.
compile() {
  local PATH=$PWD/node_modules/.bin:$PATH pages status=0
  rm -rf dist/.built dist/charts dist/bundle-inputs
  generate_lnd_definitions || return
  vite build --logLevel warn && vite build --config vite.viewer.config.ts --logLevel warn && vite build --mode demo --logLevel warn &
  pages=$!
  esbuild src/web/checkout/main.tsx --bundle --minify --target=es2022 --tsconfig=tsconfig.dashboard.json --loader:.css=text \
    --log-level=warning --outfile=dist/checkout/element.js --metafile=dist/bundle-inputs/checkout.json || status=1
  tsc -p tsconfig.build.json --declaration false && cp src/devnet/stand-ins/mainnet/*.{gz,md} dist/src/devnet/stand-ins/mainnet/ &&
    node dist/scripts/bundle-programs.js &&
    node dist/src/web/statechart/generate.js dashboard dist/charts &&
    node dist/scripts/bundle-playground.js dist/charts || status=1
  # The build of the dashboard empties its folder, so the charts move there afterwards.
  wait "$pages" && [ "$status" -eq 0 ] && mv dist/charts dist/dashboard/ && node dist/scripts/write-sbom.js && touch dist/.built
}

# Declares the types of the exports, and leaves what they do not reach out of the package. Each further checker would infer
# the types of the charts and the API again.
prepare_package() {
  node_modules/.bin/tsc -p tsconfig.types.json --checkers 1 && node dist/scripts/trim-package.js
}
