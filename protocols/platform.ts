/**
 * Node.js hashes and converts bytes natively, up to 20 times as fast as JavaScript does. Its modules are loaded here in
 * a way that bundlers do not follow, so the same code runs in a page, where they are undefined.
 */
export const nodeCrypto: typeof import('node:crypto') | undefined =
  globalThis.process?.getBuiltinModule?.('node:crypto');
export const NodeBuffer: typeof Buffer | undefined = globalThis.process?.getBuiltinModule?.('node:buffer').Buffer;
export const nodeZlib: typeof import('node:zlib') | undefined = globalThis.process?.getBuiltinModule?.('node:zlib');
