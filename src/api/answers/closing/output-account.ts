import type { OutputRow } from '../../../../machines/onchain/output.ts';
import type { PendingOutput } from './pending-view.ts';
import type { Punisher } from './punisher.ts';

/** A watched output at a height of the chain. */
export interface WatchedOutput {
  readonly row: OutputRow;
  /** The output of the HTLC transaction that spends this one, if there is such a transaction. */
  readonly child: OutputRow | undefined;
  /** The maker of the penalty that has taken the output, if one has. */
  readonly punisher: Punisher | undefined;
  readonly height: number;
  /** The blocks for which a cheating peer must wait before it can take its own balance. */
  readonly cheatersDelay: number;
}

/** Tells whose transaction has spent the output in a block. A stranger counts as the peer, whose secret it needed. */
export const holderOf = ({ row: { spend }, punisher }: WatchedOutput): PendingOutput['holder'] =>
  punisher === 'stranger' ? 'peer' : (spend?.by ?? 'nobody');

/** The sum in which the output counts. Each satoshi of a channel counts once, at the last output that it reached. */
export function accountOf(output: WatchedOutput): PendingOutput['account'] {
  const { row, child } = output;
  const isOurs = isOursByRight(row);
  if (row.kind === 'no_output') return isOurs && row.amountSat > 0n ? 'lost' : 'none';
  if (child !== undefined) return 'none';
  switch (holderOf(output)) {
    case 'us':
      return 'recovered';
    case 'peer':
      return isOurs ? 'lost' : 'none';
    case 'nobody':
      return isOurs && row.kind !== 'anchor' ? 'limbo' : 'none';
  }
}

/**
 * Whether the peer may take an output that is rightfully ours before we do (BOLT 5, "HTLC Output Handling"). It can
 * take an HTLC that we offered with the preimage, even after the expiry. It can take an HTLC that it offered after the
 * expiry. A cheater can take its balance after its delay.
 */
export function isContested(output: WatchedOutput): boolean {
  const { row, height } = output;
  if (row.kind === 'htlc' && row.htlc?.direction === 'offered') return true;
  const deadline = deadlineOf(output);
  return deadline !== undefined && height >= deadline;
}

/**
 * Whether the output is ours if both peers follow the rules. An HTLC belongs to the payer until its preimage is known.
 */
function isOursByRight({ kind, htlc, paymentPreimage }: OutputRow): boolean {
  if (kind === 'anchor') return false;
  if (kind !== 'htlc' && kind !== 'no_output') return true;
  return (htlc?.direction === 'offered') === (paymentPreimage === undefined);
}

/** The height from which the peer can take an output that is ours, while nobody has taken it. */
export function deadlineOf({ row, cheatersDelay }: WatchedOutput): number | undefined {
  const { kind, state, htlc, blockHeight, paymentPreimage } = row;
  if (state !== 'waiting' && state !== 'claimable') return undefined;
  if (kind.startsWith('revoked')) return blockHeight + cheatersDelay;
  const isClaim = kind === 'htlc' && htlc?.direction === 'received' && paymentPreimage !== undefined;
  return isClaim ? htlc.cltvExpiry : undefined;
}
