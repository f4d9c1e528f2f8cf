/** Methods for stream channels: one-way channels in which each payment is one signature. */
import { z } from 'zod';
import { MAX_STREAM_TEXT_BYTES } from '../../../protocols/stream/text-limit.ts';
import {
  reserveWarning,
  blockHeight,
  count,
  feeratePerKw,
  hex,
  integer,
  msat,
  nodeRef,
  outpoint,
  payeeRule,
  sat,
  txid,
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method, methodForPrograms } from '../method.ts';
import { BOB, FUNDING_TXID, OUTPOINT } from './examples.ts';
import { dayLimits } from './purchase-terms.ts';
import { shop } from './purchases.ts';

const publicKey = hex.length(66, { error: 'expected a public key of 66 hex digits' });
const payeeSalt = hex.length(32).meta({ description: "Salt of the payee's key, 16 bytes in hex" });
const signature = hex.length(128).meta({ description: "The payer's signature over the total, 64 bytes in hex" });
const totalMsat = msat.meta({ description: 'All that was paid through the channel' });
const streamRef = z
  .string()
  .min(4)
  .max(100)
  .meta({ description: 'Outpoint of the stream channel, or its first digits' });
const payee = z
  .string()
  .min(1)
  .max(2_000)
  .meta({ description: 'Who is paid: an address where a server takes payments' });

export const PAYER_STATES = [
  'preparing',
  'funding',
  'open',
  'closing',
  'refunding',
  'returned',
  'refunded',
  'abandoned',
] as const;
export const PAYEE_STATES = ['funding', 'open', 'closing', 'lost', 'settled', 'refunded', 'void'] as const;

/** The facts of a stream channel that its events have too. */
export const streamState = {
  channel: outpoint.meta({ description: 'Outpoint that holds the money; it names the stream channel' }),
  role: z.enum(['payer', 'payee']).meta({ description: 'Whether this node pays or is paid' }),
  state: z.enum([...PAYER_STATES, ...PAYEE_STATES]).meta({ description: 'State in the chart of the payer or payee' }),
  peer: z
    .string()
    .optional()
    .meta({ description: 'Server or node that is paid, shop that is paid for, or node that pays' }),
  capacitySat: sat,
  paidMsat: msat.meta({ description: 'What was paid so far, as far as this node knows' }),
  reason: z
    .enum(['asked', 'idle', 'usedUp', 'expiring'])
    .optional()
    .meta({ description: 'Why the payee closes or has closed' }),
};

export const stream = z
  .object({
    ...streamState,
    leftMsat: msat.meta({ description: 'What can still be paid' }),
    confirmations: count,
    expiryHeight: blockHeight.meta({ description: 'From this height on, the payer can take back what is left' }),
    ...withIso({ createdAt: unixSeconds }),
    postponed: z
      .boolean()
      .optional()
      .meta({ description: 'True while to take the money would cost more than it is worth: the node waits' }),
    closingTxid: txid.optional().meta({ description: 'Transaction that spends the channel' }),
    descriptor: z.string().optional().meta({
      description: 'Output descriptor by which another wallet with the seed can take the refund, in `runnel streams`',
    }),
    returnedSat: sat.optional().meta({ description: 'What came back to the payer, before the fee of its sweep' }),
  })
  .meta({ id: 'Stream' });

/** A paywall with an old copy of its folder learns from these fields what it has forgotten. */
const paywallStream = stream.extend({
  spentMsat: msat.optional().meta({ description: 'The most that the paywall has reported as spent' }),
  signature: signature
    .optional()
    .meta({ description: "The payer's signature over `paidMsat`, if the caller has shown one over a lower total" }),
});

const exampleStream = {
  channel: OUTPOINT,
  role: 'payer' as const,
  state: 'open' as const,
  peer: 'https://radio.example',
  capacitySat: '20000',
  paidMsat: '1250000',
  leftMsat: '18396000',
  confirmations: 3,
  expiryHeight: 2_119,
  createdAt: 1_795_000_000,
};

export const streamsMethods = {
  streams: method({
    summary: 'List the stream channels: one-way channels in which a payment is one signature',
    http: { method: 'GET', path: '/v1/streams' },
    needs: ['read'],
    input: z.strictObject({
      all: z.boolean().optional().meta({ description: 'Show also those that have ended' }),
    }),
    output: z.object({ streams: z.array(stream) }),
    cli: { args: [], example: 'runnel streams' },
    example: { input: {}, output: { streams: [exampleStream] } },
  }),
  openstream: methodForPrograms({
    summary: 'Open a stream channel to a node, so that each payment to it is only a signature',
    description: `The node asks the peer for its terms, and locks the coins for it alone. It can pay once they have the confirmations that the peer wants, usually 3. ${payeeRule}`,
    http: { method: 'POST', path: '/v1/streams/open', onlyReads: false, needsChain: true },
    spends: { done: 'the stream channel was funded', shownBy: '`runnel streams`' },
    needs: ['pay'],
    input: z.strictObject({
      nodeId: nodeRef,
      capacitySat: sat.meta({ description: 'What can be paid at most' }),
      feeratePerKw: feeratePerKw.optional(),
    }),
    output: stream.extend({ reserveWarning }),
    example: {
      input: { nodeId: BOB, capacitySat: '20000' },
      output: { ...exampleStream, state: 'funding', peer: BOB, paidMsat: '0', leftMsat: '19646000', confirmations: 0 },
    },
  }),
  paystream: method({
    summary: 'Pay a node over a stream channel',
    description:
      'The answer comes when the other node has the payment on disk. If it does not come in time, do not pay again: the ' +
      'other node gets the payment when it is back, and the total in `runnel streams` includes it.',
    http: { method: 'POST', path: '/v1/streams/{channel}/pay', onlyReads: false, needsChain: true },
    spends: { done: 'the payment was made', shownBy: '`runnel streams`' },
    needs: ['pay'],
    input: z.strictObject({
      channel: streamRef,
      amountMsat: msat.refine((value) => value > 0n, { error: 'expected more than 0' }),
      message: z
        .string()
        .refine((text) => new TextEncoder().encode(text).length <= MAX_STREAM_TEXT_BYTES, {
          error: `expected at most ${MAX_STREAM_TEXT_BYTES} bytes of text`,
        })
        .optional()
        .meta({ description: 'Text for the payee' }),
    }),
    output: z.object({
      channel: outpoint,
      amountMsat: msat,
      totalMsat,
      leftMsat: msat.meta({ description: 'What can still be paid' }),
    }),
    cli: {
      verb: 'stream pay',
      args: ['channel', 'amountMsat'],
      flags: { amountMsat: '<sat>', message: '--message <text>' },
      example: `runnel stream pay ${FUNDING_TXID.slice(0, 8)} 10 --message hello`,
    },
    example: {
      input: { channel: FUNDING_TXID.slice(0, 8), amountMsat: '10000', message: 'hello' },
      output: { channel: OUTPOINT, amountMsat: '10000', totalMsat: '1250000', leftMsat: '18396000' },
    },
  }),
  closestream: methodForPrograms({
    summary: 'Close a stream channel that pays this node, or ask the node that is paid to close it',
    description:
      'The payee takes what was paid, and the rest goes back to the payer. Only the payee can close. To a server, ' +
      '`runnel stream close` says so.',
    http: { method: 'POST', path: '/v1/streams/{channel}/close', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      channel: streamRef,
      agreedMsat: msat.optional().meta({
        description:
          'Only for a channel that pays a server: the total with which the server has agreed to close. The node lists ' +
          'the channel as closing, and gives it to no more programs',
      }),
    }),
    output: stream,
    example: {
      input: { channel: FUNDING_TXID.slice(0, 8) },
      output: { ...exampleStream, role: 'payee', peer: 'radio', state: 'closing', reason: 'asked' },
    },
  }),
  streampurse: method({
    summary: 'Show the purse of a stream channel to a server, for a page or program that pays without a node',
    description:
      'Whoever has the purse can pay this one server, up to the capacity of the channel, and nothing else. Two programs ' +
      'must not pay with one purse at the same time.',
    http: { method: 'GET', path: '/v1/streams/{channel}/purse' },
    needs: 'all',
    input: z.strictObject({ channel: streamRef }),
    output: z.object({ purse: z.string() }),
    cli: { verb: 'stream purse', args: ['channel'], example: `runnel stream purse ${FUNDING_TXID.slice(0, 8)}` },
    example: {
      input: { channel: FUNDING_TXID.slice(0, 8) },
      output: { purse: 'runnel-purse-1.eyJwYXllZSI6Imh0dHBzOi8vcmFkaW8u…' },
    },
  }),
  streamproof: method({
    summary: 'Export what a stream channel has paid this node, signed by the payer',
    description:
      'One signature covers all payments. `runnel audit verify` checks the file on any machine, without a node.',
    http: { method: 'GET', path: '/v1/streams/{channel}/proof' },
    needs: ['read'],
    input: z.strictObject({ channel: streamRef }),
    output: z.object({ proof: z.string().meta({ description: 'Content of the file' }) }),
    cli: {
      verb: 'stream proof',
      args: ['channel'],
      writesFile: 'proof',
      example: `runnel stream proof ${FUNDING_TXID.slice(0, 8)}`,
    },
    example: {
      input: { channel: FUNDING_TXID.slice(0, 8) },
      output: { proof: '{\n  "format": "runnel-stream-proof"\n}\n' },
    },
  }),
  streamterms: methodForPrograms({
    summary: 'Tell a paywall on which terms this node takes stream channels',
    http: { method: 'GET', path: '/v1/streams/terms' },
    needs: ['invoice'],
    input: z.strictObject({}),
    output: z.object({
      network: z.string(),
      blockHeight,
      payeePoint: publicKey.meta({ description: 'Point from which the payee’s keys derive, each by its salt' }),
      minCapacitySat: sat,
      leastBlocks: integer(1, 100_000).meta({ description: 'A new channel must last at least so many blocks' }),
      mostBlocks: integer(1, 100_000).meta({ description: 'And at most so many' }),
      serviceEndsBlocks: integer(0, 100_000).meta({
        description: 'So many blocks before its expiry, a channel pays for nothing more',
      }),
      confirmations: integer(0, 100).meta({ description: 'Depth of the funding from which on a channel pays' }),
    }),
    example: {
      input: {},
      output: {
        network: 'regtest',
        blockHeight: 103,
        payeePoint: `02${'ab'.repeat(32)}`,
        minCapacitySat: '20000',
        leastBlocks: 432,
        mostBlocks: 2_100,
        serviceEndsBlocks: 288,
        confirmations: 1,
      },
    },
  }),
  acceptstream: methodForPrograms({
    summary: 'Take a stream channel that a customer of a paywall has opened',
    description:
      'Repeating the call changes nothing. While the funding is not deep enough, the state is `funding`. A channel that ' +
      'pays another shop, or that a peer has offered to the node, is refused.',
    http: { method: 'POST', path: '/v1/streams/accept', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      channel: outpoint,
      capacitySat: sat,
      expiryHeight: blockHeight,
      payerKey: publicKey,
      refundKey: publicKey,
      payeeSalt,
      totalMsat,
      signature,
      shop,
      served: z
        .boolean()
        .optional()
        .meta({
          description:
            'True if the paywall has served for the channel before, and the node has forgotten it: the node then takes it ' +
            'however soon it expires',
        }),
    }),
    output: paywallStream,
    example: {
      input: {
        channel: OUTPOINT,
        capacitySat: '20000',
        expiryHeight: 2_119,
        payerKey: `02${'cd'.repeat(32)}`,
        refundKey: `03${'ef'.repeat(32)}`,
        payeeSalt: '00'.repeat(16),
        totalMsat: '1000',
        signature: '11'.repeat(64),
        shop: 'radio',
      },
      output: { ...exampleStream, role: 'payee', peer: 'radio' },
    },
  }),
  reportstreams: methodForPrograms({
    summary: 'Tell the node what stream channels have paid, and hear which of them are closing',
    description:
      'A lower total than the node knows changes nothing. `close` has the node close a channel with this total, which is ' +
      'then what the payer has spent. Channels that the node does not know, that have ended, or that a peer has offered ' +
      'to the node are left out of the answer and do not change.',
    http: { method: 'POST', path: '/v1/streams/report', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      streams: z
        .array(
          z.strictObject({
            channel: outpoint,
            totalMsat,
            signature,
            spentMsat: msat.optional().meta({ description: 'What the paywall has served for, at most the total' }),
            close: z.boolean().optional(),
          }),
        )
        .max(1_000),
    }),
    output: z.object({ streams: z.array(paywallStream) }),
    example: {
      input: { streams: [{ channel: OUTPOINT, totalMsat: '1250000', signature: '11'.repeat(64) }] },
      output: { streams: [{ ...exampleStream, role: 'payee', peer: 'radio' }] },
    },
  }),
  fundstream: methodForPrograms({
    summary: 'Lock coins for a payee whose terms a program has read',
    description:
      'The coins can only go to this payee, as it is paid, and back to this node. If this node has a channel for the same ' +
      'key already, that one is returned. A token with a budget can lock no more than the budget.',
    http: { method: 'POST', path: '/v1/streams/fund', onlyReads: false, needsChain: true },
    spends: { done: 'the stream channel was funded', shownBy: '`runnel streams`' },
    needs: ['pay'],
    input: z.strictObject({
      payee,
      payeeKey: publicKey,
      payeeSalt,
      blocks: integer(1, 100_000).meta({ description: 'Blocks until the expiry' }),
      capacitySat: sat,
      feeratePerKw: feeratePerKw.optional(),
      network: z.string().max(64).optional().meta({ description: 'Chain of the payee. A node on another one refuses' }),
      limits: z.strictObject(dayLimits).optional().meta({
        description: 'Limits of a day, against which the fees of funding and refund count as an allowance',
      }),
    }),
    output: stream.extend({ purse: z.string() }),
    example: {
      input: {
        payee: 'https://radio.example',
        payeeKey: `02${'ab'.repeat(32)}`,
        payeeSalt: '00'.repeat(16),
        blocks: 2_016,
        capacitySat: '20000',
      },
      output: { ...exampleStream, state: 'funding', purse: 'runnel-purse-1.eyJwYXllZSI6Imh0dHBzOi8vcmFkaW8u…' },
    },
  }),
  findstream: methodForPrograms({
    summary: 'Find the stream channel by which a program pays a server',
    description:
      'Of the channels to a payee of the same origin that are open or still waiting for a block, the answer has the one ' +
      'with most left. ' +
      'A token with limits finds only those that it has funded itself, so that nobody spends the money of another token.',
    http: { method: 'GET', path: '/v1/streams/find' },
    needs: ['pay'],
    input: z.strictObject({ payee }),
    output: z.object({
      stream: stream.extend({ purse: z.string() }).optional().meta({ description: 'Missing if there is none' }),
    }),
    example: {
      input: { payee: 'https://radio.example' },
      output: { stream: { ...exampleStream, purse: 'runnel-purse-1.eyJwYXllZSI6Imh0dHBzOi8vcmFkaW8u…' } },
    },
  }),
};
