/**
 * Validates a dual-funded channel's funding transaction while it is being constructed. Dual funding shares its
 * construction code with splicing, but uses the checks in this file instead of a splice's balance checks. A failed
 * check returns a `Fault`, which is the text that we send in `tx_abort`.
 */
import { Transaction } from 'bitcoinjs-lib';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { openerCost } from '../../commitment/fees.ts';
import { isSameOutpoint, type Construction } from '../../interactive/construction.ts';
import type { Fault } from '../../interactive/rules.ts';
import { negotiated } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';
import type { ChannelPolicy } from '../policy.ts';
import { attemptsOf } from '../splice/attempts.ts';
import { reserveFor } from '../splice/funding-views.ts';
import type { Amounts } from '../splice/rules.ts';

/** Checks both sides' funding contributions. Returns the reason to reject them, or undefined if they are acceptable. */
export function amountsFault(data: ChannelData, amounts: Amounts, { minFundingSatoshis }: ChannelPolicy): Fault {
  const [first] = attemptsOf(data);
  const openerSat = data.isOpener ? amounts.local : amounts.remote;
  if (amounts.local < 0n || amounts.remote < 0n) return peerText`expected no negative contribution`;
  // We sized our contribution according to the opener's original contribution. We therefore reject an RBF attempt in
  // which the opener contributes much less. A reduction of up to 10% is allowed, so that the opener can pay the higher
  // fee out of its contribution.
  if (!data.isOpener && amounts.local > 0n && first !== undefined && openerSat * 10n < first.remoteContributionSat * 9n)
    return peerText`expected you to contribute about ${first.remoteContributionSat} sat as before, got ${openerSat}`;
  if (!data.isOpener && openerSat * 10n < minFundingSatoshis * 9n)
    return peerText`expected you to contribute about ${minFundingSatoshis} sat or more, got ${openerSat}`;
  // The opener's contribution must exceed the sum of its channel reserve, the commitment fee and the anchors. Otherwise
  // the opener could not pay the additional commitment fee for an HTLC, and the channel would be unusable.
  const minSat =
    reserveFor(amounts.local + amounts.remote, negotiated(data)) + openerCost(formatOf(data), data.feeratePerKw, 0);
  if (openerSat > minSat) return undefined;
  return peerText`expected the opener to bring more than ${minSat} sat for its reserve and the commitment, got ${openerSat}`;
}

/**
 * Checks that a new RBF attempt double-spends all earlier ones, so that at most one can confirm (BOLT 2, "The
 * tx_complete Message", in "Funding Composition").
 */
export function conflictFault(data: ChannelData, { inputs }: Construction): Fault {
  // Refuse further RBF attempts once an input of an earlier attempt has been double-spent on chain. A new attempt might
  // reuse that spent input, and could then never confirm. We would not notice, because we check a new attempt's inputs
  // for double spends only in future blocks.
  if (attemptsOf(data).some(({ rival }) => rival !== undefined))
    return peerText`a block has spent a coin of the funding otherwise: open a new channel`;
  const isReplaced = ({ transaction }: { readonly transaction: Uint8Array }): boolean =>
    Transaction.fromBuffer(transaction).ins.some(({ hash: txid, index: outputIndex }) =>
      inputs.some((each) => isSameOutpoint(each, { txid, outputIndex })),
    );
  return attemptsOf(data).every(isReplaced)
    ? undefined
    : peerText`expected an input of each earlier funding transaction`;
}
