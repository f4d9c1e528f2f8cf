/** Finds what is stuck at an honest node, and tells whether an alarm names it. */
import { matchesState } from 'xstate';
import { signedOpenings } from '../../../../../machines/channel/dual-funding/funding-views.ts';
import { attemptsOf } from '../../../../../machines/channel/splice/attempts.ts';
import type { Outpoint } from '../../../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../../../protocols/hex.ts';
import type { Alarm } from '../../../../common/alarms/alarms.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import { reservesUtxos } from '../../../../lightning/channels/splicing/own-utxos.ts';
import type { Blocks } from '../blocks.ts';
import type { Owner } from '../owners/owner.ts';

/** Something waits for a peer or for a block. It is stuck if it still does after `PATIENCE`. */
export interface Wait {
  readonly owner: Owner;
  readonly what: string;
  /** Undefined if no alarm makes the wait right. */
  readonly isNamedBy: ((alarm: Alarm) => boolean) | undefined;
}

/** A node raises its alarms after five minutes, or after 36 blocks. */
export const PATIENCE = { minutes: 11, blocks: 40 } as const;

/** Lists the channels that wait for their peers. An offline peer blocks only a splice. */
export function waitsForPeers(owner: Owner, answering: ReadonlySet<string>): Wait[] {
  return [...owner.node.channels.all()].flatMap((channel) => {
    const { lifecycle, value, nodeId, htlcs, isUsable, isFunded, data } = channel;
    const isSigning = matchesState('signing', value.funding ?? 'single') && data.splices !== undefined;
    if (lifecycle !== 'normal') return [];
    if (isSigning) return waitOf(owner, channel, 'signs a splice');
    if (!answering.has(nodeId) || !isFunded) return [];
    const isUpdating = [...htlcs.rows()].some(({ state }) => !state.endsWith('ADD_ACK_REVOCATION'));
    const wait = waitOf(owner, channel, 'with an honest peer does not work');
    // A splice that a reorg has removed holds the channel up until a block has it again.
    return isUsable && !isUpdating ? [] : data.splices ? wait : { ...wait, isNamedBy: undefined };
  });
}

/** Lists the transactions that hold money of the node and that no block has. */
export function waitsForBlocks(owner: Owner, blocks: Blocks): Wait[] {
  const { channels, wallet } = owner.node;
  const isUnspent = (coin: Outpoint): boolean =>
    !blocks.spender(coin) && !wallet.history.spenderOf({ ...coin, txid: displayTxid(coin.txid) });
  const ofChannels = [...channels.all()].flatMap((channel) => {
    const { lifecycle, data, isConfirmed } = channel;
    if (data.fundingSpend !== undefined || data.toLocalMsat === 0n || lifecycle === 'opening') return [];
    // A replacement begins a new wait.
    const openings = signedOpenings(data);
    const isLocking =
      reservesUtxos(channel) && openings.some(({ contribution }) => contribution.inputs.every(isUnspent));
    if (isLocking) return waitOf(owner, channel, `waits for attempt ${openings.length} of its funding transaction`);
    if (!isConfirmed) return data.isZeroConf && !data.isOpener ? waitOf(owner, channel, 'is unconfirmed') : [];
    if (lifecycle === 'failed') return waitOf(owner, channel, 'waits for its commitment');
    const splices = (data.splices ?? []).map(({ funding }) => displayTxid(funding.txid));
    const isWaiting = splices.length > 0 && splices.every((txid) => !blocks.find(txid));
    return isWaiting ? waitOf(owner, channel, `waits for its splice ${splices.at(-1)?.slice(0, 8)}`) : [];
  });
  const waiting = wallet.unconfirmedTransactions();
  const isFirst = ({ ins }: (typeof waiting)[number]): boolean =>
    ins.every(({ hash }) => blocks.find(displayTxid(hash)));
  const ofWallet = waiting
    .filter((each) => isFirst(each) && wallet.utxosSpentBy(each).every(Boolean))
    .map((transaction): Wait => {
      const txid = transaction.getId();
      return {
        owner,
        what: `the transaction ${txid.slice(0, 8)} is unconfirmed`,
        isNamedBy: ({ message }) => message.includes(txid),
      };
    });
  return [...ofChannels, ...ofWallet];
}

/** Returns a fault for each wait that has lasted, and that no alarm names. */
export function stuckFaults(before: readonly Wait[], now: readonly Wait[]): string[] {
  return now
    .filter(({ owner, what }) => before.some((each) => each.owner === owner && each.what === what))
    .filter(({ owner, isNamedBy }) => isNamedBy === undefined || !owner.node.alarms.list().some(isNamedBy))
    .map(({ owner, what, isNamedBy }) => `${owner.name}${isNamedBy ? ' has no alarm although' : ':'} ${what}`);
}

function waitOf(owner: Owner, channel: LiveChannel, what: string): Wait {
  const { index, rivalTxids, bump, data } = channel;
  const txids = [
    ...rivalTxids,
    ...(bump ? [bump.ownTxid] : []),
    ...[data, ...attemptsOf(data)].flatMap(({ funding }) => (funding ? displayTxid(funding.txid) : [])),
  ];
  return {
    owner,
    what: `a channel ${what}, number ${index}`,
    isNamedBy: ({ channelIndex, message }) => channelIndex === index || txids.some((txid) => message.includes(txid)),
  };
}
