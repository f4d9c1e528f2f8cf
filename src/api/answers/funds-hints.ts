/** Gives every error about a lack of on-chain funds a hint that names the true cause. */
import type { Sat } from '../../../protocols/units.ts';
import { CHANGE_DUST_SAT, economicalUtxos, sumOf } from '../../bitcoin/wallet/coin-selection.ts';
import { WalletError } from '../../bitcoin/wallet/errors.ts';
import { depositAddress } from '../../common/deposit-address.ts';
import type { Unspendable } from '../contract/unspendable.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError, kindOf } from '../errors.ts';
import { depositMark, depositsText } from './deposit-notes.ts';
import { comingSat, explainFunds } from './unspendable.ts';

/** A fee bump cannot wait for change, which may be that of the very transaction that is stuck. */
const UNCONFIRMED_CHANGE: ReadonlySet<string> = new Set([
  'change',
  'long_chain',
  'zero_conf',
  'replaceable',
  'dual_funding',
  'closing',
]);

/** Asks for a deposit, with the facts that explain why. */
export function depositHint(node: ApiNode, howMuch: string, facts: readonly string[]): string {
  const all = [...facts, depositMark(node).depositNote ?? []].flat();
  const why = all.length === 0 ? '' : ` (${all.join('; ')})`;
  return `deposit ${howMuch} to ${depositAddress(false)} and wait for a confirmation${why}`;
}

/** Returns the details that an error about funds gains. */
export function fundsDetails(unspendable: readonly Unspendable[]): Record<string, unknown> {
  const awaitedChangeSat = unspendable.find(({ cause }) => cause === 'dual_funding')?.amountSat;
  return { unspendable, ...(awaitedChangeSat !== undefined && { awaitedChangeSat }) };
}

/** Returns any other error as it is. */
export function withFundsHint(node: ApiNode, error: unknown): unknown {
  if (!(error instanceof WalletError) || (error.code !== 'insufficient_funds' && error.code !== 'fee_reserve'))
    return error;
  const {
    neededSat = 2n * CHANGE_DUST_SAT,
    wantedSat = neededSat,
    availableSat,
    sendableSat,
  } = error.details as Partial<Record<string, Sat>>;
  const { feeratePerKw, isChosen, isForFee } = error.details as {
    feeratePerKw?: number;
    isChosen?: true;
    isForFee?: true;
  };
  if (isChosen === true) return error;
  const all = explainFunds(node, feeratePerKw).filter(
    ({ cause }) => isForFee !== true || !UNCONFIRMED_CHANGE.has(cause),
  );
  const freeSat = sumOf(economicalUtxos(node.wallet.utxosByHold().get('none') ?? [], feeratePerKw ?? 0));
  const amountOf = (...wanted: Unspendable['cause'][]): Sat => sumOf(all.filter(({ cause }) => wanted.includes(cause)));
  // Most transactions may spend change, and their error has counted it as available.
  const hasCountedChange = availableSat !== undefined && availableSat >= freeSat + amountOf('change');
  const causes = all.filter(({ cause }) => cause !== 'change' || !hasCountedChange);
  const keptSat = amountOf('reserve_closed', 'reserve_htlcs') + node.reserve.parts().openSat;
  const laterSat = freeSat - keptSat + comingSat(node, all, feeratePerKw);
  const namesAmount = (availableSat ?? sendableSat) !== undefined;
  const isAwaited = namesAmount && comingSat(node, causes, feeratePerKw) > 0n && laterSat >= wantedSat;
  const texts = causes.map(({ text }) => text);
  // The other errors have advice of their own, such as a lower feerate.
  const otherHint = namesAmount ? undefined : depositsText(node);
  if (!namesAmount && otherHint === undefined) return error;
  const hint = isAwaited ? `wait: ${texts.join('; ')}` : (otherHint ?? depositHint(node, 'more', texts));
  const details = { ...error.details, ...fundsDetails(causes) };
  return new ApiError(kindOf(error), error.code, error.message, { details, hint, cause: error });
}
