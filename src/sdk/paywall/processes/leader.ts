import { randomBytes } from 'node:crypto';
import { chmodSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { systemClock } from '../../../common/runtime/clock.ts';
import type { BrowserCashier } from '../browser/browser-cashier.ts';
import { folderStore } from '../credit/folder-store.ts';
import { openPaywallFolder } from '../credit/folder.ts';
import { openLedger } from '../open-ledger.ts';
import type { CheckedOptions } from '../options.ts';
import { FollowerSession } from './follower-session.ts';
import { socketIn, type SocketAddress } from './socket.ts';

/** The process that keeps the folder of a paywall, for itself and for the followers. */
export interface Leader {
  readonly cashier: BrowserCashier;
  runChores(): Promise<void>;
  close(): Promise<void>;
}

/** Makes this process the leader. Returns undefined if another one is. Throws `StorageError`. */
export function tryToLead(options: CheckedOptions): Leader | undefined {
  const folder = openPaywallFolder(options.folder, randomBytes);
  if (folder === undefined) return undefined;
  const ledger = openLedger(options, (checker) => folderStore(folder, systemClock, () => checker.nextVerdict));
  const { cashier } = ledger;
  const sessions = new Set<FollowerSession>();
  const server = createServer((socket) => {
    const session = new FollowerSession(socket.unref(), cashier, options);
    sessions.add(session);
    socket.on('close', () => sessions.delete(session));
  }).unref();
  // Where no socket can be made, one process still sells. A second one says that it cannot reach the first.
  server.on('error', () => undefined);
  let address: SocketAddress | undefined;
  try {
    address = socketIn(options.folder);
    // A leader that crashed has left its socket.
    rmSync(address.path, { force: true });
    // Without `exclusive`, the primary of node:cluster would listen in place of this process.
    server.listen({ path: address.path, exclusive: true });
    chmodSync(address.path, 0o600);
  } catch {
    server.close();
  }
  return {
    cashier,
    runChores: () => ledger.runChores(),
    async close() {
      server.close();
      address?.release();
      await Promise.all([...sessions].map((session) => session.handOver(() => ledger.idle())));
      await ledger.close();
    },
  };
}
