/** A bundle for a browser holds WebAssembly gzipped (scripts/bundling/browser-bundle.ts). */
declare module '*.wasm' {
  export default function unpack(): Promise<ArrayBuffer>;
}
