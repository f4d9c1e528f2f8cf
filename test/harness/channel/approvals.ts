/** Stands in for the node around a channel, which approves what the peer asks and brings coins into a dual funding. */
import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ExternalChannelEvent, SpliceCommand } from '../../../machines/channel/events.ts';
import { dueCheck } from '../../../machines/channel/splice/confirmable.ts';
import type { OwnPart } from '../../../machines/channel/splice/splice-data.ts';
import { p2wpkh } from '../../../machines/commitment/scripts.ts';
import type { Signer } from '../../../src/bitcoin/keys/signer-api.ts';
import { feeFor } from '../../../src/bitcoin/wallet/coin-selection.ts';
import { openingWeight, weightOf } from '../../../src/lightning/channels/splicing/splice-plans.ts';

export interface Funder {
  readonly signer: Signer;
  /** The side brings this amount into a dual funding. */
  readonly contributionSat: bigint;
}

/** Each side has one UTXO of 2,000,000 sat, or a larger one if it contributes more than that. */
export function partOf(
  { signer, contributionSat: amountSat }: Funder,
  feeratePerKw: number,
  isInitiator: boolean,
): OwnPart {
  if (amountSat === 0n) return { contribution: { amountSat, inputs: [], outputs: [] }, previousTransactions: [] };
  const path = { chain: 0, index: 1 } as const;
  const script = p2wpkh(signer.onchain.publicKey(path));
  const utxoSat = amountSat < 2_000_000n ? 2_000_000n : 2n * amountSat;
  const deposit = new Transaction();
  deposit.addInput(new Uint8Array(32).fill(2), 0);
  deposit.addOutput(script, utxoSat);
  const inputs = [{ txid: deposit.getHash(), outputIndex: 0, amountSat: utxoSat, script, path }];
  const weight = weightOf({ inputs, outputs: [{ script, amountSat }] }, openingWeight(isInitiator));
  const outputs = [{ script, amountSat: utxoSat - amountSat - feeFor(weight, feeratePerKw) }];
  return { contribution: { amountSat, inputs, outputs }, previousTransactions: [deposit.toBuffer()] };
}

export function approvalOf(funder: Funder, data: ChannelData): ExternalChannelEvent {
  const check = dueCheck(data)!;
  if (data.openingAttempts === undefined || check.coin !== undefined) return { type: 'spliceApproved', ...check };
  const part = partOf(funder, check.feeratePerKw, data.spliceConstruction!.data.isInitiator);
  return { type: 'spliceApproved', ...check, part };
}

/** Returns the command that replaces a dual funding. */
export const bumpCommand = (funder: Funder, feeratePerKw: number): SpliceCommand => ({
  type: 'splice',
  ...partOf(funder, feeratePerKw, true),
  feeratePerKw,
  locktime: 100,
});
