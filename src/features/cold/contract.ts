/** Opens channels from an outside wallet by PSBT, and shows what goes to cold storage. */
import { z } from 'zod';
import { SIGNING_BLOCKS } from '../../../machines/batch/batch.ts';
import { BOB, CHANNEL, FUNDING_TXID, OUTPOINT } from '../../api/contract/examples.ts';
import { openingsMethods } from '../../api/contract/openings.ts';
import {
  blockHeight,
  channelId,
  count,
  nodeId,
  outpoint,
  payeeRule,
  reserveWarning,
  sat,
  txid,
  txidRef,
} from '../../api/fields.ts';
import { method } from '../../api/method.ts';

export { optionsOf, settings } from './settings.ts';

/** A PSBT may hold the whole transaction of each of its coins. */
export const MAX_PSBT_BYTES = 8 * 1024 * 1024;

const psbtText = z.string().min(1, 'expected a PSBT, got nothing');
const FORMS = 'in base64 or hex; the command also takes a file, binary too, or - for standard input';

const opening = z.object({
  fundingTxid: txid,
  state: z.enum(['awaitingOwner', 'published', 'cancelled']).meta({
    description: 'The transaction waits for your signature, is broadcast, or must not be broadcast any more',
  }),
  reason: z.string().optional().meta({ description: 'Why the opening is cancelled' }),
  channels: z.array(
    z.object({
      nodeId,
      channelId,
      fundingOutpoint: outpoint,
      address: z.string().meta({ description: 'Address of the funding output, as your wallet shows it' }),
      amountSat: sat,
    }),
  ),
  feeSat: sat,
  confirmations: count,
  expiresAtHeight: blockHeight.optional().meta({ description: 'The node cancels the opening at this block' }),
});

const toSign = opening.extend({ psbt: z.string().meta({ description: 'The PSBT to sign, in base64' }) });

const ADDRESS = 'bcrt1qrp33g0q5c5txsp9arysrx4k6zdkfs4nce4xj0gdcccefvpysxf3qzf4jry';
const PSBT = 'cHNidP8BAH0CAAAAAQ==';
const example = {
  fundingTxid: FUNDING_TXID,
  state: 'awaitingOwner' as const,
  channels: [{ nodeId: BOB, channelId: CHANNEL, fundingOutpoint: OUTPOINT, address: ADDRESS, amountSat: '1000000' }],
  feeSat: '705',
  confirmations: 0,
};
const exampleToSign = { ...example, expiresAtHeight: 1_111, psbt: PSBT };
const TXID = FUNDING_TXID.slice(0, 8);

export const methods = {
  psbtOpen: method({
    summary: 'Open channels with the coins of an outside wallet',
    description:
      "In that wallet, make an unsigned PSBT that pays each channel's capacity to an address of `runnel newaddress`. " +
      'Its inputs must be native segwit. The node puts the funding outputs in the place of those outputs, stores the ' +
      'signatures of the peers, and only then returns the PSBT for you to sign. Give that to `runnel psbt send`, or ' +
      `let the wallet broadcast it, within ${SIGNING_BLOCKS} blocks. Never change or replace it: its money would be lost.\n\n` +
      `Each channel is <node id>=<amount>, as for \`runnel open --many\`. ${payeeRule}`,
    http: { method: 'POST', path: '/v1/psbts', bodyLimitBytes: MAX_PSBT_BYTES, onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      psbt: psbtText.meta({ description: `Unsigned PSBT ${FORMS}` }),
      ...openingsMethods.openmany.input.omit({ zeroConf: true, feeratePerKw: true }).shape,
    }),
    output: toSign.extend({ reserveWarning }),
    cli: {
      verb: 'psbt open',
      args: ['psbt', 'channels'],
      writesFile: 'psbt',
      flags: { pushMsat: '--push-msat <msat>', closeTo: '--close-to <address>' },
      example: `runnel psbt open draft.psbt ${BOB}=1000000`,
    },
    example: { input: { psbt: PSBT, channels: [{ nodeId: BOB, amountSat: '1000000' }] }, output: exampleToSign },
  }),
  psbtSend: method({
    summary: 'Broadcast the signed funding of `psbt open`',
    description: 'The node refuses any other transaction than the one for which the peers have signed.',
    http: {
      method: 'POST',
      path: '/v1/psbts/send',
      bodyLimitBytes: MAX_PSBT_BYTES,
      onlyReads: false,
      needsChain: true,
    },
    needs: 'all',
    input: z.strictObject({ psbt: psbtText.meta({ description: `Signed PSBT or transaction ${FORMS}` }) }),
    output: opening.extend({
      warning: z.string().optional().meta({ description: 'Present if the chain did not answer' }),
    }),
    cli: { verb: 'psbt send', args: ['psbt'], example: 'runnel psbt send signed.psbt' },
    example: { input: { psbt: PSBT }, output: { ...example, state: 'published' } },
  }),
  psbtList: method({
    summary: 'List the openings by PSBT that are not final yet',
    http: { method: 'GET', path: '/v1/psbts' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({ openings: z.array(opening) }),
    cli: { verb: 'psbt list', args: [], example: 'runnel psbt list' },
    example: { input: {}, output: { openings: [{ ...example, expiresAtHeight: 1_111 }] } },
  }),
  psbtShow: method({
    summary: 'Show again the PSBT that waits for your signature',
    http: { method: 'GET', path: '/v1/psbts/{txid}' },
    // The PSBT shows coins and keys of the outside wallet.
    needs: 'all',
    input: z.strictObject({ txid: txidRef }),
    output: toSign,
    cli: { verb: 'psbt show', args: ['txid'], writesFile: 'psbt', example: `runnel psbt show ${TXID}` },
    example: { input: { txid: TXID }, output: exampleToSign },
  }),
  psbtCancel: method({
    summary: 'Give up an opening by PSBT that is not broadcast',
    description:
      'The node closes the channels, but keeps their commitments: if the transaction confirms after all, the money ' +
      'comes back by a force close. It forgets them once one of the coins is spent otherwise.',
    http: { method: 'DELETE', path: '/v1/psbts/{txid}', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ txid: txidRef }),
    output: opening,
    cli: { verb: 'psbt cancel', args: ['txid'], example: `runnel psbt cancel ${TXID}` },
    example: { input: { txid: TXID }, output: { ...example, state: 'cancelled', reason: 'its owner gave it up' } },
  }),
  cold: method({
    summary: 'Show what is hot, what went to cold storage, and what the next move waits for',
    description: 'The table [cold] of runneld.toml names cold storage, and has the rule by which the node moves money.',
    http: { method: 'GET', path: '/v1/cold' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({
      nextAddress: z
        .object({ address: z.string(), index: count })
        .optional()
        .meta({ description: 'The next address of cold storage; absent without a descriptor' }),
      walletSat: sat.meta({ description: 'Hot in the wallet, with the moves to cold storage that wait for a block' }),
      channelsSat: sat.meta({
        description: 'Hot in open channels, with the splices out to others that wait for a block',
      }),
      movedSat: sat.meta({ description: 'What blocks have paid to the cold addresses that this node has used' }),
      rule: z.object({ keepHotSat: sat, keepWalletSat: sat, minMoveSat: sat, maxFeeratePerKw: count }).optional(),
      moves: z
        .array(z.object({ txid, channelId: channelId.optional(), amountSat: sat, feeratePerKw: count }))
        .meta({ description: 'Withdrawals and splices to cold storage that wait for a block' }),
      waitsFor: z.array(z.string()).meta({ description: 'What the rule waits for, for people' }),
    }),
    cli: { args: [], example: 'runnel cold' },
    example: {
      input: {},
      output: {
        nextAddress: { address: 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080', index: 3 },
        walletSat: '100000',
        channelsSat: '520000',
        movedSat: '2400000',
        rule: { keepHotSat: '500000', keepWalletSat: '100000', minMoveSat: '100000', maxFeeratePerKw: 1_250 },
        moves: [],
        waitsFor: ['feerates to fall from 12.0 sat/vB to 5.0 sat/vB'],
      },
    },
  }),
};

export const alarms = {
  /** More than the owner wants has been hot for days. */
  cold_waiting:
    'see in `runnel cold` what the rule waits for; raise cold.max_feerate or cold.keep_hot_sat, or close a channel that cannot be spliced',
};
