import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';

/** Returns a channel's fundings, its splices and the mined transactions that end it, each with what it does to it. */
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
