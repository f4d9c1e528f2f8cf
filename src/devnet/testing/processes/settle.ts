/** Brings a mesh on processes to rest. */
import { setTimeout as sleep } from 'node:timers/promises';
import { hasEnded } from '../../../../machines/channel/lifecycle.ts';
import { defaultAnnouncerTimes } from '../../../lightning/gossip/announcer-times.ts';
import type { Output } from '../../../sdk/client/client.ts';
import { STARTS_AT_ONCE, type Cluster } from '../../cluster/cluster.ts';
import { waitForChain } from '../../cluster/funding.ts';
import { forEachLimited, patienceMs } from '../../cluster/wait.ts';
import { heardBy } from '../../topology/site.ts';
import type { ProcessHost } from './host.ts';

type Channel = Output<'channels'>['channels'][number];

const POLL_MS = 100;
/** A forced close needs the expiry of its HTLCs, a delay of 144 blocks, and 100 more. */
const MAX_BLOCKS = 2_500;
/** So many blocks are mined at once while nothing but a closed channel waits. Its node sweeps between them. */
const STRIDE = 12;
/** A node enables a channel only after a delay, and the others hear of it later still. */
const ENABLING_MS = defaultAnnouncerTimes.enableDelayMs + 10_000;
const WAITS_FOR_BLOCKS: readonly Channel['state'][] = ['confirming', 'failed', 'fallenBehind', 'closing'];

/** Gives up without an error if something stays under way: `faults` then names it. */
export async function settle(host: ProcessHost): Promise<void> {
  const { cluster, control } = host;
  host.tell('the mesh settles');
  await control.onChain((chain) => chain.mend());
  const down = cluster.nodes.filter(({ state }) => state !== 'up');
  await forEachLimited(down, STARTS_AT_ONCE, ({ name }) => control.command(name, 'restart'));
  await control.onLinks([], (plan) => plan.heal());
  await waitForChain(cluster);
  await control.reconnect();
  let deadline = performance.now() + patienceMs(cluster.nodes);
  for (let mined = 0; mined < MAX_BLOCKS && performance.now() < deadline; await sleep(POLL_MS)) {
    const { channels, unsettled } = await underWay(cluster);
    if (unsettled.length === 0) return waitForEnabling(cluster, channels);
    const hasMempool = (await cluster.chain.mempool()).length > 0;
    // Only what waits for blocks gets them: HTLCs in open channels must not expire.
    if (!hasMempool && !channels.some(({ state }) => WAITS_FOR_BLOCKS.includes(state))) continue;
    const isCalm = channels.every(
      ({ state, numHtlcs }) => state === 'closing' || (state === 'normal' && numHtlcs === 0),
    );
    const blocks = !hasMempool && isCalm ? STRIDE : 1;
    await control.mine(blocks);
    await waitForChain(cluster);
    mined += blocks;
    deadline = performance.now() + patienceMs(cluster.nodes);
  }
}

/**
 * Waits until no node takes one of these channels for disabled. It gives up after `ENABLING_MS`, since a policy may
 * disable a channel for good.
 */
async function waitForEnabling({ nodes }: Cluster, open: readonly Channel[]): Promise<void> {
  const ids = new Set(open.map(({ shortChannelId }) => shortChannelId));
  const hasDisabled = ({ channels }: Output<'graph'>): boolean =>
    channels.some((each) => ids.has(each.shortChannelId) && (each.policy1?.disabled || each.policy2?.disabled));
  for (const deadline = performance.now() + ENABLING_MS; performance.now() < deadline; await sleep(POLL_MS)) {
    const graphs = await Promise.all(nodes.map((node) => heardBy(node, nodes)));
    if (!graphs.some(hasDisabled)) return;
  }
}

/** Returns the channels of all nodes that are not closed, and a line for each thing that is not at rest. */
export async function underWay({ chain, nodes }: Cluster): Promise<{ channels: Channel[]; unsettled: string[] }> {
  const channels: Channel[] = [];
  const unsettled = (await chain.mempool()).map((txid) => `${txid} is unconfirmed`);
  for (const { name, state, client } of nodes) {
    if (state !== 'up') {
      unsettled.push(`${name} is ${state}`);
      continue;
    }
    for (const channel of (await client.channels()).channels) {
      const { state: life, connection, numHtlcs, channelId, shortChannelId = channelId } = channel;
      if (hasEnded(life)) continue;
      channels.push(channel);
      if (life === 'normal' && connection === 'online' && numHtlcs === 0) continue;
      unsettled.push(`${name}'s channel ${shortChannelId} is ${life} and ${connection}, with ${numHtlcs} HTLCs`);
    }
  }
  return { channels, unsettled };
}
