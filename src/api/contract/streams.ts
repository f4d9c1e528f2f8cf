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
import { skippedRows } from './lists.ts';
import { dayLimits } from './purchase-terms.ts';
import { shop } from './purchases.ts';

const publicKey = hex.length(66, { error: 'expected a public key of 66 hex digits' });
const payeeSalt = hex.length(32).meta({ description: "Salt of the payee's key, 16 bytes in hex" });
const signature = hex.length(128).meta({ description: "The payer's signature over the total, 64 bytes in hex" });
const totalMsat = msat.meta({ description: 'Total amount paid through the channel' });
const streamRef = z
  .string()
  .min(4)
  .max(100)
  .meta({ description: 'Outpoint of the stream channel, or its first digits' });
const payee = z.string().min(1).max(2_000).meta({ description: "URL at which the payee's server accepts payments" });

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
  channel: outpoint.meta({ description: 'Funding outpoint, which identifies the stream channel' }),
  role: z.enum(['payer', 'payee']).meta({ description: 'Whether this node pays or is paid' }),
  state: z
    .enum([...PAYER_STATES, ...PAYEE_STATES])
    .meta({ description: 'State in the statechart of the payer or payee' }),
  peer: z.string().optional().meta({
    description: 'For a payer, the server or node that it pays. For a payee, the paying node or the name of the shop',
  }),
  capacitySat: sat,
  paidMsat: msat.meta({ description: 'Total paid so far, as far as this node knows' }),
  reason: z
    .enum(['asked', 'idle', 'usedUp', 'expiring'])
    .optional()
    .meta({ description: 'Why the payee closes or has closed' }),
};

export const stream = z
  .object({
    ...streamState,
    leftMsat: msat.meta({ description: 'Amount that can still be paid' }),
    confirmations: count,
    expiryHeight: blockHeight.meta({ description: 'Block height from which the payer can reclaim the funds' }),
    ...withIso({ createdAt: unixSeconds }),
    postponed: z
      .boolean()
      .optional()
      .meta({ description: 'True while the node delays its claim because the fee would be too high for the amount' }),
    closingTxid: txid.optional().meta({ description: 'Transaction that spends the funding output' }),
    descriptor: z
      .string()
      .optional()
      .meta({
        description:
          'Output descriptor with which another wallet can claim the refund, given the seed. Only `runnel streams` ' +
          'returns it',
      }),
    returnedSat: sat.optional().meta({ description: 'Amount returned to the payer, before the sweep fee' }),
  })
  .meta({ id: 'Stream' });

/** A paywall with an old copy of its folder learns from these fields what it has forgotten. */
const paywallStream = stream.extend({
  spentMsat: msat.optional().meta({ description: 'Highest amount that the paywall has reported as spent' }),
  signature: signature
    .optional()
    .meta({ description: "The payer's signature over `paidMsat`; present if the caller submitted a lower total" }),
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
    summary: 'List the stream channels, which are unidirectional (Spilman) channels',
    http: { method: 'GET', path: '/v1/streams' },
    needs: ['read'],
    input: z.strictObject({
      all: z.boolean().optional().meta({ description: 'Include closed stream channels' }),
    }),
    output: z.object({ streams: z.array(stream), ...skippedRows }),
    cli: { args: [], example: 'runnel streams' },
    example: { input: {}, output: { streams: [exampleStream] } },
  }),
  openstream: methodForPrograms({
    summary: 'Open a stream channel to a node, so that each payment to it is only a signature',
    description:
      "The node requests the peer's terms, and funds a channel that can pay only this peer. Payments can start once " +
      `the funding transaction has the confirmations that the peer requires, usually 3. ${payeeRule}`,
    http: { method: 'POST', path: '/v1/streams/open', onlyReads: false, needsChain: true },
    spends: { done: 'the stream channel was funded', shownBy: '`runnel streams`' },
    needs: ['pay'],
    input: z.strictObject({
      nodeId: nodeRef,
      capacitySat: sat.meta({ description: 'Capacity of the channel, which limits the total of its payments' }),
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
      'Returns once the payee has stored the payment. If the call times out, do not pay again. The payee receives ' +
      'the payment when it reconnects, and the total in `runnel streams` already includes it.',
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
      leftMsat: msat.meta({ description: 'Amount that can still be paid' }),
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
    summary: 'Close an incoming stream channel, or ask the payee to close an outgoing one',
    description:
      'The payee receives the amount paid, and the rest returns to the payer. Only the payee can close the channel. ' +
      'If the payee is a server, use `runnel stream close` to send it the request.',
    http: { method: 'POST', path: '/v1/streams/{channel}/close', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      channel: streamRef,
      agreedMsat: msat.optional().meta({
        description:
          'Only for a channel that pays a server: the total with which the server has agreed to close. The node ' +
          'marks the channel as closing, and no longer offers it to programs',
      }),
    }),
    output: stream,
    example: {
      input: { channel: FUNDING_TXID.slice(0, 8) },
      output: { ...exampleStream, role: 'payee', peer: 'radio', state: 'closing', reason: 'asked' },
    },
  }),
  streampurse: method({
    summary: "Export a stream channel's spending key, so that a page or program can pay without a node",
    description:
      'Works for stream channels to a server. Anyone with the spending key (the purse) can pay that server up to the ' +
      "channel's capacity, but cannot pay anyone else. Two programs must not use the same key at the same time.",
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
    summary: "Export the payer's signed proof of the total paid over a stream channel",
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
    summary: 'Show the terms on which this node accepts stream channels for a paywall',
    http: { method: 'GET', path: '/v1/streams/terms' },
    needs: ['invoice'],
    input: z.strictObject({}),
    output: z.object({
      network: z.string(),
      blockHeight,
      payeePoint: publicKey.meta({ description: 'Base point from which each payee key is derived with a salt' }),
      minCapacitySat: sat,
      leastBlocks: integer(1, 100_000).meta({ description: 'Minimum lifetime of a new channel, in blocks' }),
      mostBlocks: integer(1, 100_000).meta({ description: 'Maximum lifetime of a new channel, in blocks' }),
      serviceEndsBlocks: integer(0, 100_000).meta({
        description: 'A channel stops accepting payments this many blocks before its expiry',
      }),
      confirmations: integer(0, 100).meta({
        description: 'Confirmations that the funding transaction needs before payments are accepted',
      }),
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
    summary: "Accept a stream channel that a paywall's customer has opened",
    description:
      'The call is idempotent. The state is `funding` until the funding transaction has enough confirmations. The ' +
      'node rejects a channel that pays another shop, or that a peer opened directly with the node.',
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
            'True if the paywall has already served requests for this channel, but the node has lost its record. The ' +
            'node then accepts the channel even if it expires soon',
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
    summary: 'Report the totals paid over stream channels, and learn which channels are closing',
    description:
      'The node ignores a total that is lower than its stored total. With `close`, the node closes the channel at ' +
      "the reported total, which becomes the payer's final cost. The node ignores channels that are unknown, closed, " +
      'or opened directly by a peer, and omits them from the response.',
    http: { method: 'POST', path: '/v1/streams/report', onlyReads: false, needsChain: true },
    needs: ['invoice'],
    input: z.strictObject({
      streams: z
        .array(
          z.strictObject({
            channel: outpoint,
            totalMsat,
            signature,
            spentMsat: msat
              .optional()
              .meta({ description: 'Value of the requests that the paywall has served; at most `totalMsat`' }),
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
    summary: 'Fund a stream channel to a payee whose terms the caller has fetched',
    description:
      'The funds can only be paid to this payee or returned to this node. If a channel for the same payee key ' +
      'already exists, the call returns that channel. A token with a budget cannot lock more than its budget.',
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
      network: z
        .string()
        .max(64)
        .optional()
        .meta({ description: "The payee's network. The call fails if this node is on a different network" }),
      limits: z.strictObject(dayLimits).optional().meta({
        description: 'Daily limits. The fees of the funding and refund transactions count against them',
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
    summary: 'Find a stream channel with which a program can pay a server',
    description:
      "Searches the open and unconfirmed channels to the payee's origin, and returns the channel with the largest " +
      "remaining balance. A restricted token finds only channels that it funded, so it cannot spend another token's " +
      'money.',
    http: { method: 'GET', path: '/v1/streams/find' },
    needs: ['pay'],
    input: z.strictObject({ payee }),
    output: z.object({
      stream: stream.extend({ purse: z.string() }).optional().meta({ description: 'Absent if no channel matches' }),
    }),
    example: {
      input: { payee: 'https://radio.example' },
      output: { stream: { ...exampleStream, purse: 'runnel-purse-1.eyJwYXllZSI6Imh0dHBzOi8vcmFkaW8u…' } },
    },
  }),
};
