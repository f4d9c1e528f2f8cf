import { Transaction } from 'bitcoinjs-lib';
import { compare, equals } from 'uint8arrays';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { onSpentFunding } from '../../../machines/channel/resolution/found-splices.ts';
import { basepointsOf } from '../../../machines/channel/resolution/spending.ts';
import { readCommitmentNumber } from '../../../machines/commitment/commitment-number.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { HtlcTable } from '../../../machines/htlc/htlc-table.ts';
import { isLostOwn, outputsOfRevoked, revealedHtlc } from '../../../machines/onchain/commitment-outputs.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { encodeJson } from '../../../protocols/json.ts';
import { verifyEcdsa } from '../../bitcoin/script/signature.ts';
import { AuditError } from './errors.ts';
import { endingOf } from './story/payouts.ts';

/** Checks the transaction that ended the channel, and the splices that a node without its state found before it. */
export function expectSigned(data: ChannelData): void {
  const { foundSplices = [], fundingSpend, ending, remote } = data;
  if (fundingSpend === undefined) return;
  for (const [place, splice] of foundSplices.entries())
    expectSignedOn(onSpentFunding({ ...data, foundSplices: foundSplices.slice(0, place), fundingSpend: splice }));
  const spent = onSpentFunding(data);
  expectSignedOn(spent);
  // The node may have put an output with two keys of its own into such a splice, to accuse the peer.
  const isPeersKey = remote && spent.remote && equals(remote.fundingPubkey, spent.remote.fundingPubkey);
  if (ending?.perCommitmentSecret !== undefined && isPeersKey !== true)
    throw unsigned("nothing shows that the revoked commitment has a signature of the peer's");
  expectEnding(data, readSpend(fundingSpend.transaction));
}

/**
 * A first checkpoint may say anything of the channel's end. So what it calls a commitment must be one, and each output
 * that it calls revoked must have the script that the peer's secret opens (BOLT 3, "Commitment Transaction Outputs").
 */
function expectEnding(data: ChannelData, transaction: Transaction): void {
  const { ending, outputs } = data;
  if (ending === undefined) return;
  const channel = negotiated(data);
  const { txid, commitmentNumber, perCommitmentSecret: secret } = ending;
  if (
    !equals(txid, transaction.getHash()) ||
    readCommitmentNumber(basepointsOf(channel), transaction) !== commitmentNumber
  )
    throw misread(`it is not commitment ${commitmentNumber}`);
  if (secret === undefined) {
    if (outputs.some(({ kind }) => kind.startsWith('revoked'))) throw misread('no secret shows that it was revoked');
    return;
  }
  const point = secp256k1.publicKey(secret);
  // The peer signs no basepoint of its own commitments, so the node could copy those of the node's commitments there.
  if (isLostOwn(channel, transaction, point)) throw misread("it is this node's own commitment");
  if (endingOf(data) === 'peers') throw misread('the recorded revocation secret unlocks none of its outputs');
  const htlcs = outputs.flatMap(({ htlc }) => htlc ?? []);
  const revealed = outputs.flatMap(({ outpoint, htlc, witnessScript }) => {
    const output = outpoint && htlc === undefined ? transaction.outs[outpoint.outputIndex] : undefined;
    if (outpoint === undefined || output === undefined) return [];
    const spent = { outpoint: { ...outpoint, txid }, amountSat: output.value, script: output.script };
    return revealedHtlc(channel, point, spent, witnessScript, 0) ?? [];
  });
  const due = [...outputsOfRevoked(channel, transaction, point, new HtlcTable(), htlcs, 0), ...revealed];
  const keyOf = ({ kind, outpoint, amountSat }: OutputRow): string => encodeJson({ kind, outpoint, amountSat });
  const keys = new Set(due.map(keyOf));
  if (outputs.some((row) => row.kind !== 'no_output' && row.kind !== 'revoked_second_stage' && !keys.has(keyOf(row))))
    throw misread('its outputs are not those of a commitment that the peer revoked');
}

const misread = (reason: string): AuditError =>
  new AuditError('audit_spend', `the transaction that closed the channel is not what the journal says: ${reason}`);

/**
 * Checks by Bitcoin's own rules that a transaction can spend the funding output. Both nodes must have signed it then,
 * so neither could have invented it. Throws `AuditError`.
 */
export function expectSignedOn({ fundingSpend, funding, fundingSatoshis, local, remote }: ChannelData): void {
  if (fundingSpend === undefined) return;
  if (funding === undefined || remote === undefined) throw unsigned('there is no funding output yet');
  const transaction = readSpend(fundingSpend.transaction);
  const index = transaction.ins.findIndex(
    (input) => input.index === funding.outputIndex && equals(input.hash, funding.txid),
  );
  const input = transaction.ins[index];
  if (input === undefined) throw unsigned('it does not');
  // BOLT 3, "Commitment Transaction": only this witness satisfies the script, with the signatures in the keys' order.
  const { witnessScript } = fundingOutput(local.fundingPubkey, remote.fundingPubkey);
  const [dummy, one, other, script, ...more] = input.witness;
  if (
    input.script.length > 0 ||
    dummy?.length !== 0 ||
    script === undefined ||
    !equals(script, witnessScript) ||
    more.length > 0
  )
    throw unsigned('its witness is not that of the funding output');
  const keys = [local.fundingPubkey, remote.fundingPubkey].sort(compare);
  const isSigned = keys.every((key, place) => {
    const signature = (place === 0 ? one : other) ?? new Uint8Array();
    const hash = transaction.hashForWitnessV0(index, witnessScript, fundingSatoshis, signature.at(-1) ?? 0);
    return verifyEcdsa(signature.subarray(0, -1), key, hash);
  });
  if (!isSigned) throw unsigned('it lacks the signature of a funding key');
}

/** Reads a transaction. Throws `AuditError` if the bytes are not one. */
export function readSpend(bytes: Uint8Array): Transaction {
  try {
    return Transaction.fromBuffer(bytes);
  } catch (error) {
    throw unsigned(`it is not a transaction: ${(error as Error).message}`);
  }
}

const unsigned = (reason: string): AuditError =>
  new AuditError('audit_spend', `the recorded spend of the funding output is invalid: ${reason}`);
