/** Loads modules of Node.js at their first use. Together they take as long as Node.js needs to start, and few commands use them. */

export const nodeCrypto = (): typeof import('node:crypto') => process.getBuiltinModule('node:crypto');
export const nodeHttp = (): typeof import('node:http') => process.getBuiltinModule('node:http');
export const nodeHttps = (): typeof import('node:https') => process.getBuiltinModule('node:https');
export const nodeTls = (): typeof import('node:tls') => process.getBuiltinModule('node:tls');
