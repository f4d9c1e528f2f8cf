import { isPendingClose } from '../../../machines/channel/lifecycle.ts';
/** Explains why funds cannot be spent on chain, and when that ends. `balance` and every error about funds use it. */
import { COINBASE_MATURITY } from '../../../machines/channel/opening/maturity.ts';
import { minOf, toSatFloor, type Msat, type Sat } from '../../../protocols/units.ts';
import { economicalUtxos, feeFor, INPUT_WEIGHT, sumOf } from '../../bitcoin/wallet/coin-selection.ts';
import type { DepositOutput } from '../../bitcoin/wallet/deposits.ts';
import type { UtxoHold } from '../../bitcoin/wallet/held-utxos.ts';
import { MAX_UNCONFIRMED_CHAIN } from '../../bitcoin/wallet/utxo-set.ts';
import { formatSat } from '../../common/amounts.ts';
import { awaitedSums } from '../../lightning/channels/opening/awaited-change.ts';
import type { Unspendable } from '../contract/unspendable.ts';
import type { ApiNode } from '../core-parts.ts';
import { channelBalances } from './channels/channel-balances.ts';
import { shownLive } from './channels/shown-channel.ts';
import { fundsOf, hereOf } from './closing/pending-api.ts';
import { blocks } from './closing/pending-view.ts';
import { depositsText } from './deposit-notes.ts';

type Cause = Unspendable['cause'];

const TEXTS: Readonly<Record<Exclude<Cause, 'deposit'>, string>> = {
  change: 'is unconfirmed change, which counts in full once it confirms',
  long_chain: `is change at the end of ${MAX_UNCONFIRMED_CHAIN} unconfirmed transactions, the longest chain that mempools accept, and is free once the first of them confirms`,
  zero_conf:
    'is change that may have to fee-bump a zero-conf channel, and is free once the funding transaction confirms',
  replaceable: 'is in a transaction that somebody else can still replace, and is free once that transaction confirms',
  dual_funding: 'is the change of a dual-funded channel, and is free once the funding transaction confirms',
  reserved: 'is reserved for a transaction that is being built, until that transaction is sent or abandoned',
  replaced_sweep: 'pays for a sweep that was replaced, and is free once the replacement confirms',
  immature: `is in mining rewards, which need ${COINBASE_MATURITY} confirmations`,
  frozen: 'is frozen until you run `runnel unfreezeutxo`',
  uneconomical: 'is in UTXOs that cost more to spend than they are worth, until the feerate is lower',
  reserve: 'is the fee reserve, which pays for a force close and stays as long as a channel is open',
  reserve_htlcs: 'is the fee reserve for the HTLCs in flight, and is free once they are resolved',
  reserve_closed: 'is the fee reserve of a closed channel, and is free once a reorg can no longer undo the close',
  closing: 'is in channels that are closing, as `runnel pending` shows',
};

/** These causes stay until the owner acts, or their funds are on their way out. */
const LASTING: ReadonlySet<Cause> = new Set(['frozen', 'uneconomical', 'reserve', 'reserved']);

/** Returns what a transaction at this feerate gains from these funds by waiting. A deposit pays for its own inputs. */
export function comingSat(node: ApiNode, funds: readonly Unspendable[], feeratePerKw: number = 0): Sat {
  const inputsSat = feeFor(INPUT_WEIGHT, feeratePerKw) * BigInt(worthyDeposits(node, feeratePerKw).length);
  const coming = funds.filter(({ cause }) => !LASTING.has(cause) && (cause !== 'closing' || closesToWallet(node)));
  return sumOf(coming) - (coming.some(({ cause }) => cause === 'deposit') ? inputsSat : 0n);
}

const worthyDeposits = ({ wallet }: ApiNode, feeratePerKw: number): DepositOutput[] =>
  wallet.deposits.unspent().filter(({ amountSat }) => amountSat > feeFor(INPUT_WEIGHT, feeratePerKw));

const closesToWallet = ({ wallet, channels }: ApiNode): boolean =>
  !wallet.cold.isSet &&
  [...channels.all()].every(
    ({ lifecycle, data }) => !isPendingClose(lifecycle) || wallet.owns(data.localShutdownScript),
  );

/**
 * Each satoshi of the wallet is either spendable, or in exactly one entry. The largest entry comes first. Without a
 * feerate, every UTXO counts as worth spending.
 */
export function explainFunds(
  node: ApiNode,
  feeratePerKw: number = 0,
  { closingMsat }: { readonly closingMsat: Msat } = channelBalances(node),
): Unspendable[] {
  const { wallet, channels, reserve, height } = node;
  const held = wallet.utxosByHold();
  const heldSat = (hold: UtxoHold | 'none'): Sat => sumOf(held.get(hold) ?? []);
  const dual = awaitedSums(channels, wallet);
  const economicalSat = sumOf(economicalUtxos(held.get('none') ?? [], feeratePerKw));
  const depositSat = sumOf(worthyDeposits(node, feeratePerKw));
  // The part of the reserve that stays longest takes the funds first.
  let spendableSat = economicalSat;
  const keep = (neededSat: Sat): Sat => {
    const keptSat = minOf(neededSat, spendableSat);
    spendableSat -= keptSat;
    return keptSat;
  };
  const { openSat, closedSat, htlcsSat } = reserve.parts();
  const amounts: Record<Cause, Sat> = {
    deposit: depositSat,
    change: heldSat('change'),
    long_chain: heldSat('long_chain'),
    zero_conf: heldSat('zero_conf'),
    replaceable: heldSat('replaceable'),
    dual_funding: dual.changeSat,
    reserved: heldSat('reserved') - dual.coinsSat,
    replaced_sweep: heldSat('replaced_sweep'),
    immature: heldSat('immature'),
    frozen: heldSat('frozen'),
    uneconomical: heldSat('none') - economicalSat + wallet.deposits.totalSat() - depositSat,
    reserve: keep(openSat),
    reserve_closed: keep(closedSat),
    reserve_htlcs: keep(htlcsSat),
    closing: toSatFloor(closingMsat),
  };
  const minedHeight = (held.get('immature') ?? []).reduce((max, { blockHeight = 0 }) => Math.max(max, blockHeight), 0);
  const heights: Partial<Record<Cause, number | undefined>> = {
    immature: minedHeight + COINBASE_MATURITY - 1,
    ...(amounts.reserve_closed + amounts.closing > 0n && closingHeights(node)),
  };
  return (Object.entries(amounts) as [Cause, Sat][])
    .filter(([, amountSat]) => amountSat > 0n)
    .sort(([, a], [, b]) => Number(b - a))
    .map(([cause, amountSat]): Unspendable => {
      const text =
        cause === 'deposit' ? (depositsText(node, amountSat) ?? '') : `${formatSat(amountSat)} ${TEXTS[cause]}`;
      const untilHeight = heights[cause];
      if (untilHeight === undefined || untilHeight <= height) return { cause, amountSat, text };
      const when = `${blocks(untilHeight - height)} from now, at height ${untilHeight}`;
      return { cause, amountSat, untilHeight, text: `${text}: ${when}` };
    });
}

/** Returns when the last delay of the closing channels ends, and when the last of them is resolved at the earliest. */
function closingHeights(node: ApiNode): Partial<Record<Cause, number>> {
  const here = hereOf(node);
  const { irrevocableDepth } = node.options.channelPolicy;
  let [closing, resolved] = [0, 0];
  for (const channel of node.channels.all()) {
    if (!isPendingClose(channel.lifecycle)) continue;
    const view = fundsOf(node, shownLive(node, channel), here);
    if (channel.data.fundingSpend !== undefined)
      resolved = Math.max(resolved, node.height + (view.closing?.blocksLeft ?? 0));
    for (const { account, waitsFor, untilHeight = node.height } of view.outputs) {
      if (waitsFor === 'depth') resolved = Math.max(resolved, untilHeight);
      if (account !== 'limbo') continue;
      closing = Math.max(closing, untilHeight);
      if (channel.data.fundingSpend !== undefined) resolved = Math.max(resolved, untilHeight + irrevocableDepth);
    }
  }
  return { closing, reserve_closed: resolved };
}
