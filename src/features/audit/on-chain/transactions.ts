/** Lists a channel's confirmed transactions as its audit file has them. */
import type { Transaction } from 'bitcoinjs-lib';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData, FundingSpend } from '../../../../machines/channel/data.ts';
import { readTransaction } from '../../../../machines/channel/resolution/found-splices.ts';
import { fundingOutput } from '../../../../machines/commitment/funding.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import { AuditError } from '../errors.ts';
import type { OnChainRecord } from '../header.ts';
import { expectSignedOn, readSpend } from '../spend.ts';
import { lockedFundingOutputs } from './places.ts';
import type { Resolution } from './resolution.ts';

export interface ChannelTransaction {
  /** A `claim` spends an output of the closing transaction or of an HTLC transaction. */
  readonly role: 'funding' | 'splice' | 'close' | 'claim';
  readonly txid: DisplayTxid;
  readonly blockHeight: number;
  readonly blockHash?: string;
  /** The transaction with its witnesses, if the file has it. */
  readonly hex?: string;
  /** The channel's output in a funding transaction or a splice. */
  readonly output?: { readonly index: number; readonly amountSat: string; readonly script: string };
  /** Present if the chain was checked. */
  readonly isConfirmed?: boolean;
  /** Why the transaction is not confirmed. */
  readonly problem?: string;
}

/** Returns the transactions in the order in which they spend each other. Throws `AuditError` if one is invalid. */
export function transactionsOf(
  data: ChannelData,
  { claims }: Resolution,
  record?: OnChainRecord,
): ChannelTransaction[] {
  const { foundSplices = [], fundingSpend, outputs } = data;
  const hashes = new Map(record?.blocks.map(({ height, hash }) => [height, hexOf(hash)]));
  const spend = (role: 'splice' | 'close', { transaction, blockHeight }: FundingSpend): ChannelTransaction => ({
    role,
    txid: readSpend(transaction).getId(),
    blockHeight,
    hex: hexOf(transaction),
  });
  // A forged checkpoint may give one transaction two heights, and the chain must confirm each.
  const spends = new Map(
    (fundingSpend === undefined ? [] : outputs).flatMap(({ kind, spend }) =>
      spend === undefined || kind === 'anchor' ? [] : [[`${hexOf(spend.txid)} ${spend.blockHeight}`, spend] as const],
    ),
  );
  const claimed = [...spends.values()].map(({ txid, blockHeight }): ChannelTransaction => {
    const hex = claims.get(displayTxid(txid))?.toHex();
    return { role: 'claim', txid: displayTxid(txid), blockHeight, ...(hex !== undefined && { hex }) };
  });
  return [
    ...fundingTransactions(data, record),
    ...foundSplices.map((each) => spend('splice', each)),
    ...(fundingSpend === undefined ? [] : [spend('close', fundingSpend)]),
    ...claimed.toSorted((a, b) => a.blockHeight - b.blockHeight),
  ].map((each) => {
    const blockHash = hashes.get(each.blockHeight);
    return blockHash === undefined ? each : { ...each, blockHash };
  });
}

function fundingTransactions(data: ChannelData, record: OnChainRecord | undefined): ChannelTransaction[] {
  const given = new Map(
    record?.fundingTransactions.map((bytes) => {
      const transaction = readTransaction(bytes);
      if (transaction === undefined) throw new AuditError('audit_malformed', 'the header has an invalid transaction');
      return [transaction.getId(), transaction];
    }),
  );
  const outputs = lockedFundingOutputs(data);
  return outputs.flatMap(({ funding, fundingSatoshis, remoteFundingPubkey, height: blockHeight }, place) => {
    if (blockHeight === undefined) return [];
    const txid = displayTxid(funding.txid);
    const script = hexOf(fundingOutput(data.local.fundingPubkey, remoteFundingPubkey).scriptPubkey);
    const output = { index: funding.outputIndex, amountSat: String(fundingSatoshis), script };
    const transaction = given.get(txid);
    const previous = outputs[place - 1];
    if (transaction !== undefined && !hasOutput(transaction, output))
      throw new AuditError('audit_spend', `the transaction ${txid} does not pay the capacity to the funding keys`);
    if (transaction !== undefined && previous !== undefined) {
      const remote = { ...negotiated(data).remote, fundingPubkey: previous.remoteFundingPubkey };
      expectSignedOn({
        ...data,
        ...previous,
        remote,
        fundingSpend: { transaction: transaction.toBuffer(), blockHeight },
      });
    }
    const role = place === 0 ? 'funding' : 'splice';
    return { role, txid, blockHeight, output, ...(transaction && { hex: transaction.toHex() }) };
  });
}

export function hasOutput({ outs }: Transaction, output: NonNullable<ChannelTransaction['output']>): boolean {
  const found = outs[output.index];
  return found !== undefined && String(found.value) === output.amountSat && hexOf(found.script) === output.script;
}
