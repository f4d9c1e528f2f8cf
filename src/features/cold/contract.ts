/** Opens channels from an outside wallet by PSBT, and shows what goes to cold storage. */
import { z } from 'zod';
import { SIGNING_BLOCKS } from '../../../machines/batch/batch.ts';
import { BOB, CHANNEL, FUNDING_TXID, OUTPOINT } from '../../api/contract/examples.ts';
import { skippedRows } from '../../api/contract/lists.ts';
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
import { MAX_PSBT_BYTES } from './limits.ts';

export { optionsOf, settings } from './settings.ts';

const psbtText = z.string().min(1, 'expected a PSBT, got nothing');
const FORMS = 'in base64 or hex; the command also accepts a text or binary file, or - for standard input';

const opening = z.object({
  fundingTxid: txid,
  state: z.enum(['awaitingOwner', 'published', 'cancelled']).meta({
    description:
      '`awaitingOwner`: the transaction needs your signature. `published`: it was broadcast. `cancelled`: it must ' +
      'not be broadcast',
  }),
  reason: z.string().optional().meta({ description: 'Why the channel open was cancelled' }),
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
  expiresAtHeight: blockHeight
    .optional()
    .meta({ description: 'Block height at which the node cancels the channel open' }),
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
    summary: 'Open channels funded by an external wallet, using a PSBT',
    description:
      "In the external wallet, create an unsigned PSBT that pays each channel's capacity to an address from `runnel " +
      'newaddress`. All inputs must be native segwit. The node replaces those outputs with the funding outputs, ' +
      `stores the peers' commitment signatures, and then returns the PSBT for you to sign. Within ${SIGNING_BLOCKS} ` +
      'blocks, pass the signed PSBT to `runnel psbt send`, or broadcast it from the wallet. Never modify the ' +
      'transaction or replace it by RBF: the funds would be lost.\n\n' +
      `Give each channel as <node id>=<amount>, as for \`runnel open --many\`. ${payeeRule}`,
    http: { method: 'POST', path: '/v1/psbts', bodyLimitBytes: MAX_PSBT_BYTES, onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      psbt: psbtText.meta({ description: `Unsigned PSBT ${FORMS}` }),
      ...openingsMethods.openmany.input.omit({ zeroConf: true, feeratePerKw: true, utxos: true }).shape,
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
    summary: 'Broadcast the signed funding transaction from `psbt open`',
    description: 'The node accepts only the exact transaction for which the peers have signed commitments.',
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
      warning: z.string().optional().meta({ description: 'Present if the chain backend did not respond' }),
    }),
    cli: { verb: 'psbt send', args: ['psbt'], example: 'runnel psbt send signed.psbt' },
    example: { input: { psbt: PSBT }, output: { ...example, state: 'published' } },
  }),
  psbtList: method({
    summary: 'List the pending PSBT channel opens',
    http: { method: 'GET', path: '/v1/psbts' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({ openings: z.array(opening), ...skippedRows }),
    cli: { verb: 'psbt list', args: [], example: 'runnel psbt list' },
    example: { input: {}, output: { openings: [{ ...example, expiresAtHeight: 1_111 }] } },
  }),
  psbtShow: method({
    summary: 'Show the unsigned PSBT of a pending channel open',
    http: { method: 'GET', path: '/v1/psbts/{txid}' },
    // The PSBT shows UTXOs and keys of the outside wallet.
    needs: 'all',
    input: z.strictObject({ txid: txidRef }),
    output: toSign,
    cli: { verb: 'psbt show', args: ['txid'], writesFile: 'psbt', example: `runnel psbt show ${TXID}` },
    example: { input: { txid: TXID }, output: exampleToSign },
  }),
  psbtCancel: method({
    summary: 'Cancel a PSBT channel open that has not been broadcast',
    description:
      'The node closes the channels but keeps their commitments. If the funding transaction confirms anyway, a force ' +
      'close recovers the funds. The node forgets the channels once a funding input is double-spent.',
    http: { method: 'DELETE', path: '/v1/psbts/{txid}', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ txid: txidRef }),
    output: opening,
    cli: { verb: 'psbt cancel', args: ['txid'], example: `runnel psbt cancel ${TXID}` },
    example: { input: { txid: TXID }, output: { ...example, state: 'cancelled', reason: 'the operator abandoned it' } },
  }),
  cold: method({
    summary: 'Show hot funds, funds moved to cold storage, and the status of the next transfer',
    description:
      'The [cold] table of runneld.toml sets the cold storage descriptor and the rule for automatic transfers.',
    http: { method: 'GET', path: '/v1/cold' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({
      nextAddress: z
        .object({ address: z.string(), index: count })
        .optional()
        .meta({ description: 'The next address of cold storage; absent without a descriptor' }),
      walletSat: sat.meta({ description: 'Hot funds in the wallet, including unconfirmed transfers to cold storage' }),
      channelsSat: sat.meta({
        description: 'Hot funds in open channels, including unconfirmed splices out to external addresses',
      }),
      movedSat: sat.meta({ description: 'Confirmed total paid to the cold storage addresses that this node has used' }),
      rule: z.object({ keepHotSat: sat, keepWalletSat: sat, minMoveSat: sat, maxFeeratePerKw: count }).optional(),
      moves: z
        .array(z.object({ txid, channelId: channelId.optional(), amountSat: sat, feeratePerKw: count }))
        .meta({ description: 'Unconfirmed withdrawals and splices to cold storage' }),
      waitsFor: z
        .array(z.string())
        .meta({ description: 'Human-readable conditions that the next transfer is waiting for' }),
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
    '`runnel cold` shows why the transfer is delayed; raise cold.max_feerate or cold.keep_hot_sat, or close a ' +
    'channel that cannot be spliced',
};
