// @module-tag long
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { encodeInvoice } from '../../../protocols/invoice/encode.ts';
import { MAX_MSAT } from '../../../protocols/units.ts';
import { encodeMessage, type Message, type MessageName } from '../../../protocols/wire/messages.ts';
import { streamMessages } from '../../../protocols/wire/streams.ts';
import { detailOf } from '../../../src/api/answers/channels/channel-views.ts';
import { shownLive } from '../../../src/api/answers/channels/shown-channel.ts';
import { graphApi } from '../../../src/api/answers/graph-api.ts';
import { decodeApi } from '../../../src/api/answers/payments/decode-api.ts';
import { formatMsat } from '../../../src/common/amounts.ts';
import type { Output } from '../../../src/features/all/contract.ts';
import { decodeWire } from '../../../src/lightning/channels/decoded.ts';
import { policyOf } from '../../../src/lightning/routing/graph/channel.ts';
import { world } from '../../harness/api/channels-node.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
/**
 * Whatever a peer, a stranger or an invoice may say by the wire's types passes through the API's schemas and the
 * command line.
 */
import { knownNodes } from '../../harness/api/known-nodes.ts';
import { someParts } from '../../harness/api/some-parts.ts';
import { makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { benches } from '../../harness/node/bench.ts';
import { arbitraries } from '../../harness/wire/arbitraries.ts';

const MAX_U64 = 2n ** 64n - 1n;

/** A number by its bits, with both ends of its range far more often than by chance. */
const u64 = fc.oneof(fc.constantFrom(0n, 1n, MAX_U64), fc.bigInt({ min: 0n, max: MAX_U64 }));
const unsigned = (max: number): Arbitrary<number> => fc.oneof(fc.constantFrom(0, max), fc.integer({ min: 0, max }));
const u32 = unsigned(0xffff_ffff);
const u16 = unsigned(0xffff);

const limits = fc.record({
  dustLimitSatoshis: u64,
  maxHtlcValueInFlightMsat: fc.oneof(u64, fc.constantFrom(MAX_MSAT - 1n, MAX_MSAT), fc.bigInt(0n, MAX_MSAT)),
  channelReserveSatoshis: u64,
  htlcMinimumMsat: u64,
  toSelfDelay: u16,
  maxAcceptedHtlcs: u16,
});
const update = fc
  .record({
    timestamp: u32,
    channelFlags: unsigned(0xff),
    cltvExpiryDelta: u16,
    htlcMinimumMsat: u64,
    htlcMaximumMsat: u64,
    feeBaseMsat: u32,
    feeProportionalMillionths: u32,
  })
  .chain((fields) => arbitraries.channel_update.map((message) => ({ ...message, ...fields })));

beforeEach(makeFolder);
afterEach(async () => {
  benches.length = 0;
  await stop();
});

/** What the command line prints of an answer that passed through the server and the client. */
async function printed(...args: string[]): Promise<string> {
  const { status, stdout, stderr } = await runnel(...args);
  expect([status, stderr]).toEqual([0, '']);
  return stdout;
}

describe('at the ends of the types on the wire', () => {
  it("a channel is shown with its peer's limits and policy", async () => {
    const { bench, node, channel } = world();
    const live = shownLive(node, bench.channelOf('alice'));
    const { data, value } = live.snapshot;
    let detail: Output<'channel'>;
    await start({ channel: async () => detail });
    await fc.assert(
      fc.asyncProperty(limits, update, u32, async (theirs, message, feeratePerKw) => {
        Object.assign(node.updates, { theirs: () => policyOf(message) });
        const remote = { ...data.remote!, ...theirs };
        detail = detailOf(
          node,
          {
            ...live,
            snapshot: { value, data: { ...data, shortChannelId: message.shortChannelId, feeratePerKw, remote } },
          },
          [],
          undefined,
        );
        const text = await printed('channel', channel, '--verbose');
        const { maxHtlcValueInFlightMsat: limitMsat } = theirs;
        const shown = limitMsat >= MAX_MSAT ? 'no limit' : formatMsat(limitMsat);
        expect(/^ *max in flight .* {2}(\S.*)$/m.exec(text)?.[1]).toBe(shown);
        expect(JSON.parse(await printed('channel', channel, '--json'))).toMatchObject({
          limits: {
            remote: {
              maxHtlcValueInFlightMsat: `${theirs.maxHtlcValueInFlightMsat}`,
              dustLimitSat: `${theirs.dustLimitSatoshis}`,
            },
          },
          policies: { remote: { htlcMaximumMsat: `${message.htlcMaximumMsat}` } },
        });
      }),
      { numRuns: 25 },
    );
  });

  it('a channel and a node of the graph are shown as they were announced', async () => {
    let graph: Output<'graph'>;
    // An announcement whose addresses cannot be read is not kept.
    const announcements = arbitraries.node_announcement.map((message) => ({ ...message, addresses: new Uint8Array() }));
    await start({ graph: async () => graph });
    await fc.assert(
      fc.asyncProperty(update, announcements, async (message, announcement) => {
        const nodeId1 = Buffer.from(announcement.nodeId).toString('hex');
        const scid = message.shortChannelId;
        const node = {
          ...knownNodes(),
          graph: {
            shortChannelIds: () => [scid].values(),
            channelsOf: () => [scid],
            nodeIds: () => [nodeId1].values(),
            channel: () => ({ shortChannelId: scid, nodeId1, nodeId2: nodeId1, capacityMsat: 1_000n, usable: true }),
            policy: () => policyOf(message),
          },
          gossip: { store: { alias: () => announcement.alias, nodeAnnouncement: () => encodeMessage(announcement) } },
        };
        graph = await graphApi(someParts(node)).graph({});
        expect(JSON.parse(await printed('graph', '--json'))).toMatchObject({
          channels: [{ policy1: { htlcMaximumMsat: `${message.htlcMaximumMsat}` } }],
        });
        expect(await printed('graph')).toContain(nodeId1);
      }),
      { numRuns: 25 },
    );
  });

  // The journal of a channel has no messages about stream channels.
  const inJournals = (Object.keys(arbitraries) as MessageName[]).filter(
    (name) => name !== 'lsps' && !Object.hasOwn(streamMessages, name),
  );

  it.each(inJournals)('%s is shown by field', async (name) => {
    let journal: Output<'journal'>;
    await start({ journal: async () => journal });
    const example = exampleOutput('journal');
    const [entry] = example.entries;
    await fc.assert(
      fc.asyncProperty(arbitraries[name] as Arbitrary<Message>, async (message) => {
        journal = { ...example, entries: [{ ...entry!, decoded: decodeWire(encodeMessage(message)) }] };
        expect(await printed('journal', example.channelId, '--decode')).toContain(Object.keys(message)[1]);
      }),
      { numRuns: 5 },
    );
  });

  it('an invoice is decoded, whenever it expires', async () => {
    const sign = (hash: Uint8Array) => secp256k1.signRecoverable(hash, new Uint8Array(32).fill(7));
    const hint = fc.record({
      nodeId: fc.constant(secp256k1.publicKey(new Uint8Array(32).fill(8))),
      shortChannelId: u64,
      feeBaseMsat: u32,
      feeProportionalMillionths: u32,
      cltvExpiryDelta: u16,
    });
    const invoice = fc.record({
      timestamp: unsigned(2 ** 35 - 1),
      expirySeconds: unsigned(Number.MAX_SAFE_INTEGER),
      minFinalCltvExpiryDelta: u32,
      routeHints: fc.array(fc.array(hint, { minLength: 1, maxLength: 2 }), { maxLength: 2 }),
    });
    const fixed = {
      currency: 'bcrt',
      paymentHash: new Uint8Array(32),
      paymentSecret: new Uint8Array(32),
      description: 'tea',
    } as const;
    const payments = { decode: (text: string) => ({ ...decodeInvoice(text), isExpired: false }) };
    await start(decodeApi({ payments, options: { clock: Date } }));
    await fc.assert(
      fc.asyncProperty(invoice, async (fields) => {
        expect(await printed('decode', encodeInvoice({ ...fixed, ...fields }, sign))).toMatch(
          /^expires +(\S+ \S+|never)$/m,
        );
      }),
      { numRuns: 50 },
    );
  });
});
