import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LoopbackRelay } from '../nostr/loopback-relay.ts';
import { freePorts, isPortFree, reservePorts } from './ports.ts';
import type { ProcessGroup } from './process.ts';
import type { StateFolder } from './state.ts';

/** Starts a cluster's Nostr relay, and returns its URL. A kept cluster has the same port again, since apps hold it. */
export async function startNostrRelay(group: ProcessGroup, state: StateFolder): Promise<string> {
  const path = join(state.path, 'nostr-relay.port');
  const earlier = existsSync(path) ? Number(readFileSync(path, 'utf8')) : 0;
  const ports = earlier > 0 && (await isPortFree(earlier)) ? [earlier] : await freePorts(1);
  await reservePorts(ports);
  const relay = await LoopbackRelay.start(ports[0]);
  group.afterStop(() => relay.close());
  if (state.isKept) writeFileSync(path, `${ports[0]}\n`);
  return relay.url;
}
