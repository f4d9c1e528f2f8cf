/** Splices the channels of a line, through each node's own API. */
import type { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { createClient, findApi, type Client } from '../../../src/sdk/client/client.ts';
import type { Load } from '../payments/load.ts';
import type { Member } from '../payments/nodes/member.ts';
import { payInvoice } from '../payments/till.ts';
import type { Payer } from './traffic.ts';

export const AMOUNT_SAT = 100_000n;
export const FEERATE_PER_KW = 1_000;
/** All nodes lock a splice at this depth, and announce it (BOLT 7). */
export const DEPTH = 6;
/** Core Lightning looks for blocks every 30 s. */
export const PATIENCE_MS = 180_000;

/** What one row of the benchmark has found. */
export interface Finding {
  readonly text: string;
  /** These are the reasons of Runnel's payments and splices that failed. */
  readonly failures: readonly string[];
}

export function clientOf({ name, dataDir }: Member): Client {
  const api = findApi(dataDir);
  if (api === undefined) throw new Error(`${name} has no API`);
  return createClient(api);
}

export const payerOf =
  (from: Member, to: Member, load: Load): Payer =>
  async () =>
    (await payInvoice(from.till, to.till, load)).failure;

/** Returns the short id of the channel between two neighbours, if both can use it by the same id. */
async function sharedId(one: Member, other: Member): Promise<string | undefined> {
  const theirs = await other.usableChannels();
  return (await one.usableChannels()).find((id) => theirs.includes(id));
}

export async function channelBetween(one: Member, other: Member): Promise<string> {
  let id: string | undefined;
  await waitUntil(`${one.name} and ${other.name} can use their channel`, PATIENCE_MS, async () => {
    id = await sharedId(one, other);
    return id === undefined ? 'they cannot' : undefined;
  });
  return id ?? '';
}

export function untilBroadcast(chain: ChainProcess, txid: string): Promise<void> {
  return waitUntil('the splice is in the mempool', PATIENCE_MS, async () =>
    (await chain.mempool()).includes(txid) ? undefined : 'it is not',
  );
}

/** Resolves with the channel's new short id, once both sides have locked its splice. */
export async function untilLocked(one: Member, other: Member, formerId: string): Promise<string> {
  await waitUntil(`${one.name} and ${other.name} have locked the splice`, PATIENCE_MS, async () =>
    [undefined, formerId].includes(await sharedId(one, other)) ? 'not yet' : undefined,
  );
  return channelBetween(one, other);
}
