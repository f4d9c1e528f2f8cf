/** Opens and closes channels. */
import type { MessageInitShape as Init } from '@bufbuild/protobuf';
import type { Transaction } from 'bitcoinjs-lib';
import * as pb from 'lightning/generated/lightning_pb.js';
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import { isBeforeClose, isPendingOpen, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { txidOf } from '../../../../protocols/hex.ts';
import { toMsat } from '../../../../protocols/units.ts';
import { awaitBroadcast } from '../../../api/answers/channels/await-broadcast.ts';
import { FUNDING_SCRIPT } from '../../../api/answers/channels/open-plan.ts';
import { shownAt, type ShownChannel } from '../../../api/answers/channels/shown-channel.ts';
import { closingKindOf, closingTransaction } from '../../../api/answers/closing/closing-view.ts';
import { subjectOf } from '../../../api/answers/closing/pending-api.ts';
import { findChannel } from '../../../api/answers/refs/find-channel.ts';
import { coreContract } from '../../../api/contract.ts';
import { failureWords } from '../../../lightning/channels/entry-words.ts';
import type { Node } from '../../../node/node.ts';
import { stream, unary, type Call, type Served } from '../method.ts';
import { failure, unsupported } from '../status.ts';
import { hexIfSet } from '../values.ts';
import { channelAt, channelPointOf } from './channels-views.ts';
import { fullNodeId } from './peers.ts';
import { allOf, checkUtxoTerms, chosenOf, dryRun, FEE_FIELDS, feerateOf, outpointTextOf } from './wallet-terms.ts';

const OPEN_FIELDS = [
  ...(['nodePubkey', 'nodePubkeyString', 'localFundingAmount', 'fundMax', 'pushSat', 'private', 'zeroConf'] as const),
  ...(['minConfs', 'spendUnconfirmed', 'outpoints', 'closeAddress', 'baseFee', 'useBaseFee', 'feeRate'] as const),
  ...(['useFeeRate', 'minHtlcMsat', 'remoteCsvDelay', 'commitmentType', 'scidAlias'] as const),
  ...(['remoteMaxHtlcs', 'maxLocalCsv'] as const),
  ...FEE_FIELDS,
] as const;
type OpenRequest = Pick<pb.OpenChannelRequest, (typeof OPEN_FIELDS)[number]>;

/** Runnel takes these terms from its settings, so a request may only repeat them. */
function checkFixedTerms({ options, opener, peers }: Node, nodeId: string, request: OpenRequest): void {
  const { minHtlcMsat, remoteCsvDelay, commitmentType, scidAlias, remoteMaxHtlcs, maxLocalCsv } = request;
  const { htlcMinimumMsat, maxAcceptedHtlcs, maxToSelfDelay } = options.channelPolicy;
  const delay = options.toSelfDelays?.get(nodeId) ?? options.channelPolicy.toSelfDelay;
  if (minHtlcMsat !== 0n && minHtlcMsat !== htlcMinimumMsat)
    throw unsupported('min_htlc_msat', `the setting channel.htlc_minimum_msat makes it ${htlcMinimumMsat}`);
  if (remoteCsvDelay !== 0 && remoteCsvDelay !== delay)
    throw unsupported('remote_csv_delay', `the setting channel.to_self_delay makes it ${delay}`);
  if (remoteMaxHtlcs !== 0 && remoteMaxHtlcs !== maxAcceptedHtlcs)
    throw unsupported('remote_max_htlcs', `the setting channel.max_accepted_htlcs makes it ${maxAcceptedHtlcs}`);
  if (maxLocalCsv !== 0 && maxLocalCsv < maxToSelfDelay)
    throw unsupported('max_local_csv', `the node accepts a delay of up to ${maxToSelfDelay} blocks`);
  // lnd reads `scid_alias` only together with a commitment type.
  if (commitmentType === pb.CommitmentType.UNKNOWN_COMMITMENT_TYPE) return;
  const type = opener.isZeroFeeWith(nodeId) ? undefined : pb.CommitmentType.ANCHORS;
  if (commitmentType !== type)
    throw unsupported('commitment_type', `this channel would have ${type ? 'anchors' : 'zero-fee commitments'}`);
  const hasAliases = hasNegotiated({ features: peers.channelFeatures(nodeId) }, 'option_scid_alias');
  if (scidAlias && !(request.private && hasAliases))
    throw unsupported('scid_alias', 'it needs a private channel, and a peer that supports option_scid_alias');
}

/** Returns the channel once its funding transaction is broadcast. */
async function open(request: OpenRequest, { node, ask }: Call): Promise<ChannelData> {
  const { localFundingAmount: amountSat, fundMax, spendUnconfirmed } = request;
  const nodeId = fullNodeId(hexIfSet(request.nodePubkey) ?? request.nodePubkeyString);
  if (nodeId === node.nodeId) throw failure('cannot open channel to self');
  if (!node.peers.isUp(nodeId)) throw failure(`peer ${nodeId} is not online`);
  if (fundMax && amountSat !== 0n) throw unsupported('local_funding_amount', 'leave it out, or leave out fund_max');
  if (!fundMax && amountSat === 0n) throw failure('local funding amount must be non-zero');
  checkFixedTerms(node, nodeId, request);
  // The fees are checked now, while the call may still fail.
  const fees = {
    ...(request.useBaseFee && { feeBaseMsat: String(request.baseFee) }),
    ...(request.useFeeRate && { feeProportionalMillionths: Number(request.feeRate) }),
  };
  const hasFees = request.useBaseFee || request.useFeeRate;
  const problem = hasFees ? coreContract.setpolicy.input.safeParse(fees).error?.issues[0] : undefined;
  if (problem) throw unsupported(problem.path[0] === 'feeBaseMsat' ? 'base_fee' : 'fee_rate', problem.message);
  const chosen = chosenOf(request.outpoints);
  checkUtxoTerms(node, request, chosen);
  const utxos = fundMax ? allOf(node, request, chosen) : chosen;
  const feeratePerKw = await feerateOf(node, request);
  const shortfall = 'not enough witness outputs to create funding transaction: the wallet has too little';
  const outputs = [{ script: FUNDING_SCRIPT, amountSat }];
  if (!fundMax) await dryRun(node, { outputs, feeratePerKw, utxos, spendUnconfirmed, shortfall });
  const { channelId } = await ask('open', {
    nodeId,
    utxos,
    feeratePerKw,
    zeroConf: request.zeroConf,
    closeTo: request.closeAddress || undefined,
    pushMsat: request.pushSat === 0n ? undefined : String(toMsat(request.pushSat)),
    ...(fundMax ? { all: true } : { amountSat: String(amountSat) }),
    ...(request.private ? { private: true } : { public: true }),
  });
  // The channel is funded, so the call must not fail any more.
  if (hasFees)
    await ask('setpolicy', { channel: channelId, ...fees }).catch((error: unknown) =>
      node.options.logger.warn({ err: error }, 'could not set the fees of a new channel'),
    );
  return findChannel(node, channelId).snapshot.data;
}

/** Yields a channel now and whenever it has changed. Other channels of a busy node cost a comparison each. */
async function* follow(call: Call, channelIndex: number): AsyncGenerator<ShownChannel> {
  let last: ShownChannel['snapshot'] | undefined;
  for await (const _ of call.changes(['channel', 'block'])) {
    const shown = shownAt(call.node, channelIndex);
    if (shown === undefined) throw failure('channel not found');
    if (shown.snapshot.data !== last?.data || shown.snapshot.value !== last.value) yield shown;
    last = shown.snapshot;
  }
}

const endOf = ({ failure: reason }: ChannelData): string => (reason ? failureWords(reason) : 'the channel was closed');

export function outpointOf(point: pb.ChannelPoint | undefined): string {
  if (point === undefined) throw failure('must specify channel point in close channel');
  return outpointTextOf(point.fundingTxid.value ?? '', point.outputIndex);
}

function closeUpdateOf(data: ChannelData, transaction: Transaction): Init<typeof pb.ChannelCloseUpdateSchema> {
  const update: Init<typeof pb.ChannelCloseUpdateSchema> = { closingTxid: txidOf(transaction.getId()), success: true };
  for (const { script: pkScript, value: amountSat } of data.ending === undefined ? transaction.outs : []) {
    const isLocal = equals(pkScript, data.localShutdownScript);
    update[isLocal ? 'localCloseOutput' : 'remoteCloseOutput'] = { amountSat, pkScript, isLocal };
  }
  return update;
}

export const channelChangeCalls: readonly Served[] = [
  unary(pb.Lightning.method.openChannelSync, 'POST /v1/channels', ['onchain:write', 'offchain:write'], {
    fields: OPEN_FIELDS,
    run: async (request, call) => channelPointOf(await open(request, call)),
  }),
  stream(pb.Lightning.method.openChannel, 'POST /v1/channels/stream', ['onchain:write', 'offchain:write'], {
    fields: OPEN_FIELDS,
    async *run(request, call) {
      const { funding, channelIndex, temporaryChannelId: pendingChanId } = await open(request, call);
      yield { pendingChanId, update: { case: 'chanPending' as const, value: { ...funding } } };
      for await (const { snapshot } of follow(call, channelIndex)) {
        const lifecycle = lifecycleOf(snapshot.value);
        if (isPendingOpen(lifecycle)) continue;
        if (!isBeforeClose(lifecycle) && !snapshot.data.localReady) throw failure(endOf(snapshot.data));
        yield {
          pendingChanId,
          update: { case: 'chanOpen' as const, value: { channelPoint: channelPointOf(snapshot.data) } },
        };
        return;
      }
    },
  }),
  stream(
    pb.Lightning.method.closeChannel,
    'DELETE /v1/channels/{channel_point.funding_txid_str}/{channel_point.output_index}',
    ['onchain:write', 'offchain:write'],
    {
      fields: ['channelPoint', 'force', 'deliveryAddress', 'noWait', 'maxFeePerVbyte', ...FEE_FIELDS],
      async *run(request, call) {
        const { node } = call;
        const { force, noWait } = request;
        const outpoint = outpointOf(request.channelPoint);
        if (force && FEE_FIELDS.some((field) => Number(request[field]) !== 0))
          throw failure('force closing a channel uses a pre-defined fee');
        if (!force && request.maxFeePerVbyte !== 0n) throw unsupported('max_fee_per_vbyte');
        const channel = channelAt(node, outpoint);
        if (channel === undefined || channel.data.fundingSpend !== undefined) throw failure('channel not found');
        const numPendingHtlcs = [...channel.htlcs.rows()].length;
        if (!force && isBeforeClose(channel.lifecycle) && channel.value.connection !== 'online')
          throw failure(
            'unable to gracefully close channel while peer is offline (try force closing it instead): channel link not found',
          );
        if (!force && !noWait && numPendingHtlcs > 0)
          throw failure(
            `cannot coop close channel with active htlcs (number of active htlcs: ${numPendingHtlcs}), ` +
              'bypass this check and initiate the coop close by setting no_wait=true',
          );
        const feeratePerKw = await feerateOf(node, request);
        await call.ask('close', {
          channel: outpoint,
          force,
          feeratePerKw,
          // As in lnd, a force close ignores the address and the limit on the fee.
          address: force ? undefined : request.deliveryAddress || undefined,
        });
        if (noWait) yield { update: { case: 'closeInstant' as const, value: { numPendingHtlcs } } };
        let toldTxid: string | undefined;
        for await (const shown of follow(call, channel.index)) {
          const { data } = shown.snapshot;
          if (lifecycleOf(shown.snapshot.value) === 'abandoned') throw failure(endOf(data));
          const transaction = closingKindOf(shown.snapshot) && closingTransaction(subjectOf(node, shown));
          if (transaction === undefined) continue;
          if (transaction.getId() !== toldTxid) {
            toldTxid = transaction.getId();
            // A script may mine a block as soon as it has this update.
            await awaitBroadcast(node);
            yield { update: { case: 'closePending' as const, value: { txid: txidOf(toldTxid) } } };
          }
          if (data.fundingSpend === undefined) continue;
          yield { update: { case: 'chanClose' as const, value: closeUpdateOf(data, transaction) } };
          return;
        }
      },
    },
  ),
];
