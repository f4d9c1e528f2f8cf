/** Says what the links of a cluster need of a node, and tells a node which ports have a detour. */
import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DetoursFile } from '../../../adapters/tcp/detours.ts';
import type { NodeProcess, NodeProcessOptions } from '../node-process.ts';

export interface LinkEnd extends Pick<NodeProcess, 'name' | 'id' | 'address' | 'state' | 'client'> {
  readonly options: Pick<NodeProcessOptions, 'dataDir' | 'port' | 'lightningPort'> & {
    readonly implementation?: string | undefined;
  };
}

/** A node of another implementation speaks BOLT 8 only, and reads no detours. */
export const isForeign = ({ options }: LinkEnd): boolean => options.implementation !== undefined;

export const portsOf = ({ options: { port, lightningPort = 0 } }: LinkEnd): number[] =>
  lightningPort === 0 ? [port] : [port, lightningPort];

export const detoursPath = (dataDir: string): string => join(dataDir, 'detours.json');

export function writeDetours({ options: { dataDir } }: LinkEnd, file: DetoursFile): void {
  // The folder of a node that is being taken away may be gone.
  if (!existsSync(dataDir)) return;
  const path = detoursPath(dataDir);
  writeFileSync(`${path}.new`, JSON.stringify(file), { mode: 0o600 });
  renameSync(`${path}.new`, path);
}

/** Returns what keeps a node from paying over its channels with a peer, or undefined if nothing does. */
export async function lackOf(node: LinkEnd, peer: LinkEnd): Promise<string | undefined> {
  const { channels } = await node.client.channels({ nodeId: peer.id });
  const waiting = channels.find(({ state, connection }) => state === 'normal' && connection !== 'online');
  return waiting && `${node.name}'s channel with ${peer.name} is ${waiting.connection}`;
}
