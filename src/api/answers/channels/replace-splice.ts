/** Raises the fee of a splice or of a dual funding. That needs the peer, so neither the wallet nor the sweeper may try it. */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { attemptName, attemptsOf } from '../../../../machines/channel/splice/attempts.ts';
import { feeOf } from '../../../../machines/channel/splice/funding-views.ts';
import { signingOf } from '../../../../machines/channel/splice/transaction.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import { checkRelayed } from '../../../bitcoin/wallet/relayed-feerate.ts';
import { minPerVbyte, perVbyte } from '../../../common/feerates.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { minFeerateAfter } from '../../../lightning/channels/splicing/splice-plans.ts';
import { leadingSplice, whyNotReplaceable } from '../../../lightning/channels/splicing/splice-progress.ts';
import { signedSplice } from '../../../lightning/channels/splicing/splice-wire.ts';
import type { SpliceOrder, Splicer } from '../../../lightning/channels/splicing/splicer.ts';
import type { Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { BUMP_TARGET_BLOCKS } from '../closing/raise-fee.ts';
import type { OwnChannels } from '../reads.ts';
import { spliced } from './splice-api.ts';

/** Finds the channel of which the transaction is a pending attempt, or a splice that was locked. */
export const channelSplicedBy = (node: Pick<OwnChannels, 'channels'>, txid: DisplayTxid): LiveChannel | undefined =>
  [...node.channels.all()].find(({ data }) => isAttempt(data, txid) || isLocked(data, txid));

const isAttempt = (data: ChannelData, txid: DisplayTxid): boolean =>
  attemptsOf(data).some(({ funding }) => displayTxid(funding.txid) === txid);

const isLocked = ({ funding, formerFundings }: ChannelData, txid: DisplayTxid): boolean =>
  formerFundings !== undefined &&
  [...formerFundings.slice(1), { funding }].some((each) => each.funding && displayTxid(each.funding.txid) === txid);

/** Replaces the last attempt, whichever one is named. Throws the reason if that cannot be done. */
export async function replaceSplice(
  node: ApiNode,
  channel: LiveChannel,
  txid: DisplayTxid,
  feeratePerKw: number | undefined,
): Promise<Output<'bumpfee'>> {
  const { chain } = node.options;
  await checkRelayed(chain, feeratePerKw);
  const { order, bumpedTxid } = replacing(
    node.peers,
    channel,
    txid,
    feeratePerKw ?? (await chain.feeratePerKw(BUMP_TARGET_BLOCKS)),
  );
  const { data } = channel;
  const { splice, ...warned } = await spliced(node.splicer, channel, order);
  const signed = splice.remoteSignatures && signedSplice(signingOf(data, splice), channel.keys);
  return {
    txid: displayTxid(splice.funding.txid),
    kind: 'replacement',
    bumpedTxid,
    feeSat: feeOf(splice.contribution),
    rawTransaction: signed?.toHex() ?? hexOf(splice.transaction),
    ...warned,
  };
}

/** Says what a replacement would cost, and the amount that the splice moves. Throws as `replaceSplice` does. */
export function estimateReplacement(
  { splicer, peers }: Pick<ApiNode, 'peers'> & { readonly splicer: Pick<Splicer, 'preview'> },
  channel: LiveChannel,
  txid: DisplayTxid,
  feeratePerKw: number,
): Output<'estimatefee'> {
  const { contribution, feeSat } = splicer.preview(channel, replacing(peers, channel, txid, feeratePerKw).order);
  const { amountSat, inputs } = contribution;
  const movedSat = inputs.length === 0 ? -amountSat - feeSat : amountSat;
  return { feeSat, amountSat: movedSat > 0n ? movedSat : 0n };
}

function replacing(
  peers: ApiNode['peers'],
  channel: LiveChannel,
  txid: DisplayTxid,
  feeratePerKw: number,
): { readonly order: SpliceOrder; readonly bumpedTxid: DisplayTxid } {
  const refusal = (why: string): ApiError =>
    new ApiError('refused', 'not_bumpable', `the ${attemptName(channel.data)} ${txid} cannot be replaced: ${why}`, {
      details: { txid },
      hint: '`runnel channel <channel>` shows what the channel waits for',
    });
  if (!isAttempt(channel.data, txid)) throw refusal('it is already confirmed');
  const splice = channel.data.openingAttempts?.at(-1) ?? leadingSplice(channel.data);
  if (splice === undefined) throw refusal('the channel is closed on chain');
  const why = whyNotReplaceable(channel, splice, peers);
  if (why !== undefined) throw refusal(why);
  const bumpedTxid = displayTxid(splice.funding.txid);
  const leastFeeratePerKw = minFeerateAfter(splice);
  if (feeratePerKw >= leastFeeratePerKw) return { order: { kind: 'replace', feeratePerKw }, bumpedTxid };
  const message =
    `${bumpedTxid} already pays ${perVbyte(splice.feeratePerKw)}: expected a feerate of at least ` +
    `${minPerVbyte(leastFeeratePerKw)}, got ${perVbyte(feeratePerKw)}`;
  throw new ApiError('refused', 'fee_too_low', message, {
    details: { txid: bumpedTxid, leastFeeratePerKw },
    hint: `set a higher feerate, such as --feerate ${Math.ceil(leastFeeratePerKw / 250)}sat/vB`,
  });
}
