/** Looks up channels, peers, payments and transactions at the running node, to complete command lines with them. */
import { findApi } from '../../adapters/files/access.ts';
import { lifecycleText } from '../../common/state-text.ts';
import type { Client } from '../../sdk/client/client.ts';
import { commandClient } from '../client.ts';
import type { Suggestion } from './complete.ts';

/** Somebody who pressed Tab waits for this long at most. */
const PATIENCE_MS = 700;

type Values = (client: Client, signal: AbortSignal) => Promise<readonly Suggestion[]>;

const channels: Values = async (client, signal) =>
  (await client.channels({}, signal)).channels.map(({ shortChannelId, channelId, alias, nodeId, state }) => [
    shortChannelId ?? channelId,
    `${alias ?? nodeId.slice(0, 12)}, ${lifecycleText(state)}`,
  ]);

/** The shell takes a word as it is, so an alias that has other characters than these is not offered. */
const PLAIN_WORD = /^\w[\w.-]*$/;

const peers: Values = async (client, signal) =>
  (await client.peers({}, signal)).peers.flatMap(({ nodeId, alias = '' }): Suggestion[] => [
    ...(PLAIN_WORD.test(alias) ? [[alias, nodeId] as const] : []),
    [nodeId, alias],
  ]);

/** The values by the name that an argument or option gives them. */
const values: Readonly<Record<string, Values>> = {
  channel: channels,
  from: channels,
  to: channels,
  'node-id': peers,
  recipient: peers,
  txid: async (client, signal) =>
    (await client.transactions({ limit: 20 }, signal)).transactions.map(({ txid, kind, label }) => [
      txid,
      label ?? kind,
    ]),
  'offer-id': async (client, signal) =>
    (await client.offers({ limit: 20 }, signal)).offers.map(({ offerId, label, description, status }) => [
      offerId,
      label ?? description ?? `${status} offer`,
    ]),
  'payout-id': async (client, signal) =>
    (await client.payouts({ limit: 20 }, signal)).payouts.map(({ payoutId, label, description, status }) => [
      payoutId,
      label ?? description ?? `${status} payout`,
    ]),
  'payment-hash': async (client, signal) => [
    ...(await client.payments({ limit: 20 }, signal)).payments.map(
      ({ paymentHash, label, description, status }): Suggestion => [
        paymentHash,
        label ?? description ?? `${status} payment`,
      ],
    ),
    ...(await client.invoices({ limit: 20 }, signal)).invoices.map(
      ({ paymentHash, label, description, status }): Suggestion => [
        paymentHash,
        label ?? description ?? `${status} invoice`,
      ],
    ),
  ],
};

/** Returns nothing unless one cluster runs, or RUNNEL_CLUSTER names one. */
async function clusterNodes(): Promise<readonly Suggestion[]> {
  const { ControlClient } = await import('../../devnet/cluster/control/client.ts');
  const { findCluster } = await import('../../devnet/cluster/control/registry.ts');
  try {
    const cluster = new ControlClient(findCluster(process.env.RUNNEL_CLUSTER || undefined));
    return (await cluster.mesh(AbortSignal.timeout(PATIENCE_MS))).nodes.map(({ name, state }) => [name, state]);
  } catch {
    return [];
  }
}

/** Returns nothing if no node answers soon. */
export async function lookUp(valueName: string, dataDir: string): Promise<readonly Suggestion[]> {
  if (/^node(s|-a|-b)?$/.test(valueName)) return clusterNodes();
  const find = values[valueName];
  const api = find && findApi(dataDir);
  if (find === undefined || api === undefined) return [];
  try {
    return await find(commandClient(api), AbortSignal.timeout(PATIENCE_MS));
  } catch {
    return [];
  }
}
