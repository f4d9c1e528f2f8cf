/** A bundle for a browser holds WebAssembly deflated (scripts/bundling/inline-wasm.ts). */
declare module '*.wasm' {
  export default function unpack(): Uint8Array<ArrayBuffer>;
}
