/** Follows a payment hash through the journals of a node's channels. */
import { z } from 'zod';
import {
  blockHeight,
  channelId,
  commitmentNumber,
  count,
  msat,
  nodeId,
  paymentHash,
  paymentRef,
  shortChannelId,
  txid,
  u64,
  unixMs,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ALICE, BOB, CHANNEL, HASH, SCID } from './examples.ts';

const htlcKey = z
  .string()
  .meta({ description: 'Key that identifies an HTLC in the channel, and is the same for both peers' });

const tracedHtlc = z.object({
  key: htlcKey,
  offererId: nodeId,
  htlcId: u64,
  amountMsat: msat,
  cltvExpiry: count,
  outcome: z.enum(['inFlight', 'dropped', 'paid', 'failed', 'noOutput', 'claimed', 'timedOut', 'punished']).meta({
    description:
      '`dropped`: the peer disconnected before the HTLC was committed. `noOutput`: the confirmed commitment has no ' +
      'output for the HTLC. `claimed`: its output was spent with the preimage. `timedOut`: its output was spent ' +
      'after the expiry. `punished`: a penalty transaction spent its output',
  }),
});

const tracedCommitment = z
  .object({
    ownerId: nodeId,
    commitmentNumber,
    ownerMsat: msat.meta({ description: "Balance of the commitment's owner, before the fee of the transaction" }),
    otherMsat: msat.meta({ description: 'Balance of the other node, before the fee of the transaction' }),
    paymentMsat: msat.meta({ description: 'Sum of the HTLCs with this payment hash' }),
    otherHtlcsMsat: msat.meta({ description: 'Sum of all other HTLCs' }),
  })
  .meta({ id: 'TracedCommitment' });

const step = z.object({
  id: z
    .string()
    .meta({ description: 'Id of the message or on-chain event within the channel; it is the same for both peers' }),
  sequence: count.meta({ description: 'Number of the entry in the journal' }),
  ...withIso({ timeMs: unixMs }),
  kind: z.enum([
    'update_add_htlc',
    'update_fulfill_htlc',
    'update_fail_htlc',
    'update_fail_malformed_htlc',
    'commitment_signed',
    'revoke_and_ack',
    'disconnected',
    'restarted',
    'channelFailed',
    'closedOnChain',
    'reorganized',
    'claimed',
    'timedOut',
    'punished',
  ]),
  actorId: nodeId.meta({ description: 'Node that sent the message, created the transaction, or recorded the event' }),
  added: z.array(htlcKey).meta({ description: 'HTLCs that this step adds' }),
  removed: z.array(htlcKey).meta({ description: 'HTLCs that this step removes' }),
  numOtherHtlcs: count.meta({ description: 'HTLCs of other payments that the same message adds or removes' }),
  commitmentNumber: commitmentNumber.optional().meta({ description: 'Commitment that is signed, revoked or mined' }),
  txid: txid.optional(),
  blockHeight: blockHeight.optional(),
  commitments: z
    .array(tracedCommitment)
    .meta({ description: 'Latest commitments of both nodes after a message; empty for other steps' }),
});

const trace = z
  .object({
    channelId,
    shortChannelId: shortChannelId.optional(),
    nodeId: nodeId.meta({ description: 'Node that keeps the journal' }),
    peerId: nodeId,
    htlcs: z.array(tracedHtlc),
    steps: z.array(step),
    lacksBeginning: z.boolean().meta({ description: 'Whether earlier journal entries about the payment were pruned' }),
    isCut: z.boolean().meta({ description: 'Whether the trace was truncated to fit the response' }),
  })
  .meta({ id: 'Trace' });

export const sequenceMethods = {
  sequence: method({
    summary: 'Show the messages of a payment in the channels of this node',
    description:
      'Works for payments that this node made, received, forwarded or refused. The node replays each journal from ' +
      'the last checkpoint before the payment. The JSON output also includes both commitments after each message.',
    http: { method: 'GET', path: '/v1/sequences/{paymentHash}' },
    needs: ['read'],
    input: z.strictObject({ paymentHash: paymentRef }),
    output: z.object({
      paymentHash,
      nodeId,
      isPayer: z
        .boolean()
        .meta({ description: 'Whether this node sent the payment; if so, `payment` shows its attempts' }),
      aliases: z.record(z.string(), z.string()).meta({ description: 'Aliases of the nodes in the traces, by id' }),
      traces: z.array(trace).meta({ description: 'One trace for each channel that carried the payment' }),
      isSearchWhole: z.boolean().meta({
        description:
          'False if the search of older journal entries was limited to known payments, invoices and forwards with ' +
          'this hash. An old failed HTLC may then be missing',
      }),
    }),
    cli: { args: ['paymentHash'], example: `runnel sequence ${HASH.slice(0, 8)}` },
    example: {
      input: { paymentHash: HASH },
      output: {
        paymentHash: HASH,
        nodeId: ALICE,
        isPayer: true,
        aliases: { [ALICE]: 'alice' },
        traces: [
          {
            channelId: CHANNEL,
            shortChannelId: SCID,
            nodeId: ALICE,
            peerId: BOB,
            htlcs: [
              {
                key: 'opener:0:02a1b2c3d4e5f607',
                offererId: ALICE,
                htlcId: '0',
                amountMsat: '250000',
                cltvExpiry: 151,
                outcome: 'inFlight',
              },
            ],
            steps: [
              {
                id: 'update_add_htlc opener:0:02a1b2c3d4e5f607',
                sequence: 12,
                timeMs: 1_795_000_000_000,
                kind: 'update_add_htlc',
                actorId: ALICE,
                added: ['opener:0:02a1b2c3d4e5f607'],
                removed: [],
                numOtherHtlcs: 0,
                commitments: [ALICE, BOB].map((ownerId) => ({
                  ownerId,
                  commitmentNumber: 0,
                  ownerMsat: '50000000',
                  otherMsat: '50000000',
                  paymentMsat: '0',
                  otherHtlcsMsat: '0',
                })),
              },
            ],
            lacksBeginning: false,
            isCut: false,
          },
        ],
        isSearchWhole: true,
      },
    },
  }),
};
