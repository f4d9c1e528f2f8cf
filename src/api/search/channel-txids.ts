import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';

/** Returns the txids of a channel's funding, splice and confirmed closing transactions, each with its role. */
export function txidsOf(data: ChannelData): Map<DisplayTxid, string> {
  const { funding, fundingSpend, outputs = [], formerFundings = [], splices = [], openingAttempts = [] } = data;
  const roles = new Map<DisplayTxid, string>();
  for (const { spend } of outputs) if (spend !== undefined) roles.set(displayTxid(spend.txid), 'spends an output of');
  if (fundingSpend !== undefined) roles.set(Transaction.fromBuffer(fundingSpend.transaction).getId(), 'closes');
  for (const [place, former] of formerFundings.entries())
    roles.set(displayTxid(former.funding.txid), place === 0 ? 'opened' : 'resized');
  for (const splice of splices) roles.set(displayTxid(splice.funding.txid), 'would resize');
  for (const attempt of openingAttempts) roles.set(displayTxid(attempt.funding.txid), 'would fund');
  if (funding !== undefined) roles.set(displayTxid(funding.txid), 'funds');
  return roles;
}
