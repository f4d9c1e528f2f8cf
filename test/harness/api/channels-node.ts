/** As much of a node as the API's methods of channels ask for, around the parts of a bench. */
import { expect } from 'vitest';
import { z } from 'zod';
import { defaultPolicy } from '../../../machines/channel/policy.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { channelsApi } from '../../../src/api/answers/channels/channels-api.ts';
import { pendingApi } from '../../../src/api/answers/closing/pending-api.ts';
import type { ApiNode } from '../../../src/api/core-parts.ts';
import { EventHub } from '../../../src/api/events.ts';
import { Alarms } from '../../../src/common/alarms/alarms.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { contract, type Output } from '../../../src/features/all/contract.ts';
import { DEFAULT_MAX_UNBACKED_SAT, FeeReserve } from '../../../src/lightning/fees/fee-reserve.ts';
import { type Bench, benchWith } from '../node/bench.ts';
import { silentLog } from '../node/node-parts.ts';
import { Remote } from '../node/remote.ts';
import { someParts } from './some-parts.ts';

function nodeOf(bench: Bench): ApiNode {
  return someParts({
    unverifiedChannels: { stateOf: () => 'trusted', end: () => [] },
    slots: { soldChannels: { leaseWarning: () => undefined } },
    towers: { compare: () => Promise.resolve(), list: () => [] },
    depositWatch: { seesMempool: true },
    nodeId: bench.nodeId,
    options: {
      chain: { feeratePerKw: async () => 1_000, floorFeeratePerKw: async () => 253 },
      chainName: 'regtest',
      channelPolicy: defaultPolicy,
      clock: bench.clock,
      events: new EventHub(),
      logger: silentLog,
      signer: signerOf('bob'),
    },
    channels: bench.channels,
    channelStore: bench.store,
    dispatcher: {
      inTurn(work) {
        const done = bench.dispatcher.inTurn(work);
        bench.turn();
        return done;
      },
    },
    funding: { broadcast: async () => {}, submitted: async () => {} },
    onchainResolver: { updated: async () => {} },
    wallet: bench.wallet,
    reserve: new FeeReserve({
      channels: bench.channels,
      accepted: () => [],
      wallet: () => bench.wallet,
      chain: { feeratePerKw: async () => 1_000 },
      alarms: new Alarms({ logger: silentLog }),
      clock: { now: () => 0 },
      maxUnbackedSat: () => DEFAULT_MAX_UNBACKED_SAT,
    }),
    gossip: { store: { alias: () => undefined } },
    graph: { nodeIds: () => [].values() },
    announcements: { delayed: () => undefined },
    updates: { theirs: () => undefined },
    peers: { list: () => [], isUp: (nodeId) => bench.up.has(nodeId), features: () => new Uint8Array() },
    chosenPeers: new Set(),
    policies: {
      of: () => ({ feeBaseMsat: 0, feeProportionalMillionths: 0, cltvExpiryDelta: 40 }),
      stepOf: () => undefined,
    },
    balanceFees: { choose: () => {}, policyChanged: () => {}, waiting: () => undefined },
    sweeper: {
      status: () => undefined,
      isPostponed: () => false,
      takesBalance: () => false,
      raiseFee: async () => undefined,
    },
    alarms: new Alarms({ logger: silentLog }),
    streams: { all: () => [] },
    streamStore: { endedWith: () => [] },
    get height() {
      return bench.blockHeight;
    },
  });
}

export interface World {
  readonly bench: Bench;
  readonly alice: Remote;
  readonly node: ApiNode;
  readonly channel: string;
  readonly close: (input?: {
    readonly force?: boolean;
    readonly address?: string;
    readonly feeratePerKw?: number;
  }) => Promise<Output<'close'>>;
}

/**
 * A channel that alice opened with the bench: 1,000,000 sat, 300,000 of them the bench's; brought where `reach` says.
 */
export function world(
  reach: (alice: Remote) => void = (alice) => alice.reachNormal({ pushMsat: 300_000_000n }),
): World {
  const bench = benchWith('alice');
  const alice = new Remote(bench);
  reach(alice);
  const node = nodeOf(bench);
  const { data } = bench.channelOf('alice');
  const channel = hexOf(data.channelId ?? data.temporaryChannelId);
  const api = channelsApi(node);
  // As the server answers: valid by the contract.
  const close: World['close'] = async (input = {}) => {
    const output = await api.close({ channel, ...input });
    return z.decode(contract.close.output, z.encode(contract.close.output, output));
  };
  return { bench, alice, node, channel, close };
}

export interface Shown {
  readonly pending: Output<'pending'>;
  readonly detail: Output<'channel'>;
  readonly summary: Output<'channels'>['channels'][number] | undefined;
}

export async function shown({ node, channel }: World): Promise<Shown> {
  const pending = await pendingApi(node).pending({});
  const detail = await channelsApi(node).channel({ channel });
  const { channels } = await channelsApi(node).channels({ closed: true });
  for (const [name, output] of [
    ['pending', pending],
    ['channel', detail],
    ['channels', { channels }],
  ] as const) {
    const schema = contract[name].output as z.ZodType;
    expect(z.decode(schema, z.encode(schema, output))).toEqual(output);
  }
  return { pending, detail, summary: channels.find(({ channelId }) => channelId === channel) };
}
