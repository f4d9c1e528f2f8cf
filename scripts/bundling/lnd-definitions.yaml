# Tells buf how to compile the definitions of lnd's API, which the package `lightning` ships. The code goes into that
# package's folder, so that the licence file and the SBOM of the bundles name its origin.
version: v2
managed:
  enabled: true
  override:
    # Every 64-bit number becomes a bigint, also those that lnd marks as strings for JavaScript.
    - field_option: jstype
      value: JS_NORMAL
plugins:
  - local: protoc-gen-es
    out: node_modules/lightning/generated
    opt: [target=js+dts, import_extension=js]
inputs:
  - directory: node_modules/lightning/grpc/protos
