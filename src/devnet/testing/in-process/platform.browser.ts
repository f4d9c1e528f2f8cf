import * as libsecp256k1 from 'tiny-secp256k1';
import { useBundledWasm } from '../../../../protocols/crypto/secp256k1.ts';
import { setImmediate } from '../../../adapters/process/timers.browser.ts';
import { loadSqlite } from '../../../adapters/sqlite/sqlite-database.browser.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Platform } from './platform.ts';

let loading: Promise<void> | undefined;

async function load(): Promise<void> {
  // With this global, a node lets others work at the same points as under Node.js.
  Object.assign(globalThis, { setImmediate });
  useBundledWasm(libsecp256k1);
  await loadSqlite();
}

const refuse = (what: string) => (): never => {
  throw new ApiError('invalid', 'invalid_request', `a mesh in a browser cannot ${what}`, {
    hint: '`runnel cluster` starts one that can',
  });
};

const noLnd = refuse("serve lnd's API");

/** In a browser's worker a mesh has neither sockets nor files. Its nodes answer their typed clients only. */
export const platform: Platform = {
  load: () => (loading ??= load()),
  newToken: () => '',
  openPort: () => ({
    opened: Promise.resolve(),
    port: 0,
    url: 'this page',
    close: async () => {},
    lnd: {
      get access() {
        return noLnd();
      },
      createMacaroon: noLnd,
    },
  }),
  nostr: () => undefined,
  webhookSender: () => async () => ({ error: 'a node in a browser sends no requests' }),
  examine: refuse('examine its machine'),
  writeMeshFile: refuse('write files'),
  writeTopology: refuse('write files'),
};
