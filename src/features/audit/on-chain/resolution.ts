/**
 * Checks what a journal says about the outputs of a confirmed commitment. A first checkpoint may say anything about
 * them, so every script is derived again from the keys, and every spend is read again from its witness.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { formatOf } from '../../../../machines/channel/opening/channel-type.ts';
import { onSpentFunding, readTransaction } from '../../../../machines/channel/resolution/found-splices.ts';
import { deriveCommitmentKeys } from '../../../../machines/commitment/keys.ts';
import {
  anchorItem,
  htlcRevocationClause,
  htlcScripts,
  scriptPubkeyOf,
  toLocalScript,
  toRemoteItem,
} from '../../../../machines/commitment/scripts.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { inputSighashes } from '../../../../machines/onchain/input-sighashes.ts';
import type { OutputKind, OutputRow } from '../../../../machines/onchain/output.ts';
import { spenderOf } from '../../../../machines/onchain/spend.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { once } from '../../../../protocols/once.ts';
import { sumOf, type DisplayTxid } from '../../../../protocols/units.ts';
import { takingOf, type Taking } from '../../../lightning/channels/settlement.ts';
import { AuditError } from '../errors.ts';
import { readSpend } from '../spend.ts';
import { keyOf } from '../story/payouts.ts';
import { pathOf, type SpendingInput, type SpendPath } from './witness.ts';

export interface Resolution {
  /** The transactions in the file that spend the commitment's outputs, or the outputs of its HTLC transactions. */
  readonly claims: ReadonlyMap<DisplayTxid, Transaction>;
  /** Every output of the closing transaction has a script of the commitment that the journal says it is. */
  readonly isCommitment: boolean;
  /** The file also has every spend that the journal names, and each witness takes the path that the journal says. */
  readonly isTraced: boolean;
}

interface Spend extends SpendingInput {
  readonly path: SpendPath;
}

const TAKINGS: Readonly<Record<SpendPath, Taking | undefined>> = {
  key: undefined,
  revocation: 'punished',
  preimage: 'claimed',
  timeout: 'timedOut',
};

/** `journaled` has the transactions of the journal's blocks, oldest first. Throws `AuditError` if a spend is invalid. */
export function resolutionOf(data: ChannelData, journaled: readonly Uint8Array[]): Resolution {
  const { fundingSpend, ending } = data;
  if (fundingSpend === undefined || ending === undefined)
    return { claims: new Map(), isCommitment: false, isTraced: false };
  // Anybody can spend an anchor, and the story does not follow it.
  const rows = data.outputs.filter(({ kind }) => kind !== 'anchor' && kind !== 'no_output');
  const spends = spendsOf(rows, journaled);
  const scripts = scriptsOf(data);
  const isCommitment = scripts !== undefined && hasOutputs(data, readSpend(fundingSpend.transaction), rows, scripts);
  const seconds = Map.groupBy(rows, ({ parent }) => parent && keyOf(parent));
  const isTrue = (row: OutputRow): boolean => {
    const spend = spends.get(row);
    if (row.spend === undefined) return true;
    if (spend === undefined || row.outpoint === undefined || scripts === undefined) return false;
    const witness = spend.transaction.ins[spend.index]?.witness ?? [];
    // The peer's HTLC transaction on an unrevoked commitment leads to an output that we do not watch.
    const hasSecond = witness.length === 5 && scripts.secondKind !== undefined;
    const [second, ...others] = seconds.get(keyOf(row.outpoint)) ?? [];
    const outpoint = { txid: row.spend.txid, outputIndex: spend.index };
    return (
      spenderOf(row, ending.owner, witness) === row.spend.by &&
      ((hasSecond && row.kind === 'revoked_htlc') || takingOf(row) === TAKINGS[spend.path]) &&
      others.length === 0 &&
      (second === undefined
        ? !hasSecond
        : hasSecond &&
          second.kind === scripts.secondKind &&
          equals(second.witnessScript, scripts.toLocal) &&
          describes(second, outpoint, spend.transaction))
    );
  };
  return {
    claims: new Map([...spends.values()].map(({ transaction }) => [transaction.getId(), transaction])),
    isCommitment,
    isTraced: isCommitment && rows.every(isTrue),
  };
}

/** Returns the valid input that spends each row, where the file has the transaction. Throws `AuditError`. */
function spendsOf(rows: readonly OutputRow[], journaled: readonly Uint8Array[]): Map<OutputRow, Spend> {
  // After a reorg, a transaction may confirm again with other witnesses. The later version then replaces the earlier one.
  const transactions = new Map(
    journaled.flatMap((bytes) => readTransaction(bytes) ?? []).map((each) => [each.getId(), each]),
  );
  const spends = new Map<OutputRow, Spend>();
  for (const [txid, spent] of Map.groupBy(rows, ({ spend }) => spend && displayTxid(spend.txid))) {
    const transaction = transactions.get(txid ?? '');
    if (transaction === undefined) continue;
    const indexes = new Map(
      transaction.ins.map(({ hash, index }, at) => [keyOf({ txid: hash, outputIndex: index }), at]),
    );
    const sighashes = inputSighashes(transaction);
    for (const row of spent) {
      const index = row.outpoint && indexes.get(keyOf(row.outpoint));
      const path = index === undefined ? undefined : pathOf(row, { transaction, index, sighashes });
      if (index === undefined || path === undefined)
        throw invalid(`${txid} does not satisfy the script of the output ${row.outpoint && keyOf(row.outpoint)}`);
      spends.set(row, { transaction, index, sighashes, path });
    }
    const paidSat = sumOf(transaction.outs.map(({ value }) => value));
    if (spent.length === transaction.ins.length && paidSat > sumOf(spent.map(({ amountSat }) => amountSat)))
      throw invalid(`${txid} pays more than its inputs hold`);
  }
  return spends;
}

const invalid = (reason: string): AuditError => new AuditError('audit_spend', `the transaction ${reason}`);

/** The last witness items of a commitment's outputs (BOLT 3, "Commitment Transaction Outputs"). */
interface Scripts {
  readonly toLocal: Uint8Array;
  readonly toRemote: Uint8Array;
  readonly anchors: readonly Uint8Array[];
  readonly isHtlc: (row: OutputRow) => boolean;
  /** The kinds of row that this node has for the outputs. It has none for the peer's balance. */
  readonly toLocalKind: OutputKind | undefined;
  readonly toRemoteKind: OutputKind | undefined;
  readonly secondKind: OutputKind | undefined;
}

/** Returns undefined if the journal lacks the per-commitment point. */
function scriptsOf(data: ChannelData): Scripts | undefined {
  const { local, remote, ending } = negotiated(onSpentFunding(data));
  const secret = ending?.perCommitmentSecret;
  const point = secret === undefined ? ending?.perCommitmentPoint : secp256k1.publicKey(secret);
  if (point === undefined) return undefined;
  const isOurs = ending?.owner === 'local';
  const isRevoked = !isOurs && secret !== undefined;
  const [owner, other] = isOurs ? [local, remote] : [remote, local];
  const format = formatOf(data);
  const keys = deriveCommitmentKeys(format, point, owner, other);
  const scriptOf = once(() => htlcScripts(format, keys));
  const clause = htlcRevocationClause(keys.revocationPubkey);
  return {
    toLocal: toLocalScript(keys, other.toSelfDelay),
    toRemote: toRemoteItem(format, keys.remotePubkey),
    anchors: [local, remote].map(({ fundingPubkey }) => anchorItem(format, fundingPubkey)),
    isHtlc({ kind, htlc, witnessScript }) {
      if (kind !== (isRevoked ? 'revoked_htlc' : 'htlc')) return false;
      if (htlc === undefined) return isRevoked && equals(witnessScript.subarray(0, clause.length), clause);
      const direction = (htlc.direction === 'offered') === isOurs ? 'offered' : 'received';
      return equals(witnessScript, scriptOf()({ ...htlc, direction }));
    },
    toLocalKind: isOurs ? 'to_local' : isRevoked ? 'revoked_to_local' : undefined,
    toRemoteKind: isOurs ? undefined : 'to_remote',
    secondKind: isOurs ? 'second_stage' : isRevoked ? 'revoked_second_stage' : undefined,
  };
}

/**
 * One matching output would not be enough: the peer also signs splices, and in a splice the exporting node may pay to
 * any script, including one that it has copied from a revoked commitment.
 */
function hasOutputs(data: ChannelData, commitment: Transaction, rows: readonly OutputRow[], scripts: Scripts): boolean {
  const txid = commitment.getHash();
  const firsts = data.outputs.filter(({ outpoint, parent }) => outpoint !== undefined && parent === undefined);
  const byIndex = new Map(firsts.map((row) => [row.outpoint?.outputIndex, row]));
  const [toLocal, toRemote, ...anchors] = [scripts.toLocal, scripts.toRemote, ...scripts.anchors].map(scriptPubkeyOf);
  const isAt = (row: OutputRow): boolean =>
    describes(row, { txid, outputIndex: row.outpoint?.outputIndex ?? -1 }, commitment);
  return (
    byIndex.size === firsts.length &&
    firsts.every(isAt) &&
    // The story finds a row by its outpoint, so a row with a parent must not stand in for an output of the commitment.
    rows.every(
      ({ outpoint, parent }) => outpoint !== undefined && (parent === undefined || !equals(outpoint.txid, txid)),
    ) &&
    data.outputs.every((row) => row.parent === undefined || rows.includes(row)) &&
    commitment.outs.every(({ script }, index) => {
      const row = byIndex.get(index);
      const is = (other: Uint8Array | undefined): boolean => other !== undefined && equals(script, other);
      if (is(toLocal)) return row?.kind === scripts.toLocalKind;
      if (is(toRemote)) return row?.kind === scripts.toRemoteKind;
      if (anchors.some(is)) return row === undefined || row.kind === 'anchor';
      return row !== undefined && scripts.isHtlc(row);
    })
  );
}

/** Returns whether a row has the place, the amount and the script of this output of `transaction`. */
function describes(row: OutputRow, outpoint: Outpoint, transaction: Transaction): boolean {
  const output = transaction.outs[outpoint.outputIndex];
  return (
    row.outpoint !== undefined &&
    keyOf(row.outpoint) === keyOf(outpoint) &&
    output?.value === row.amountSat &&
    equals(output.script, scriptPubkeyOf(row.witnessScript))
  );
}
