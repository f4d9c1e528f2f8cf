import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';

/** Returns the funding of a channel and the mined transactions that end it, each with what it does to the channel. */
export function txidsOf({ funding, fundingSpend, outputs = [] }: ChannelData): Map<DisplayTxid, string> {
  const roles = new Map<DisplayTxid, string>();
  for (const { spend } of outputs) if (spend !== undefined) roles.set(displayTxid(spend.txid), 'takes an output of');
  if (fundingSpend !== undefined) roles.set(Transaction.fromBuffer(fundingSpend.transaction).getId(), 'closes');
  if (funding !== undefined) roles.set(displayTxid(funding.txid), 'funds');
  return roles;
}
