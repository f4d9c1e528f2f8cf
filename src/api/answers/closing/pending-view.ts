import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import {
  isSharedAnchor,
  type Depths,
  type OutputHtlc,
  type OutputKind,
  type OutputRow,
} from '../../../../machines/onchain/output.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import type { SweepStatus } from '../../../bitcoin/sweep/sweeper.ts';
import { perVbyte } from '../../../common/feerates.ts';
import type { Output } from '../../contract.ts';
import type { Punisher } from './punisher.ts';

export type PendingChannel = Output<'pending'>['channels'][number];
export type PendingOutput = PendingChannel['outputs'][number];
export type PendingTransaction = NonNullable<PendingOutput['transaction']>;

/** The state of the chain and of the sweeper, as the views of outputs use it. */
export interface Outlook {
  readonly height: number;
  readonly depths: Depths;
  /** Our transaction that will spend the output and waits for a block. */
  readonly sweepOf: (outpoint: Outpoint) => SweepStatus | undefined;
  /** Whether the output is left alone for now, because taking it would cost more than it is worth. */
  readonly isPostponed: (outpoint: Outpoint) => boolean;
  /** Who made the penalty that has taken the output, if one has. */
  readonly punisherOf: (row: OutputRow) => Punisher | undefined;
  /** The blocks for which a cheating peer must wait before it can take its own balance. */
  readonly cheatersDelay: number;
  /** Whether the view shows a past moment. Nothing records what our transactions were doing then. */
  readonly isPast?: boolean;
}

interface Scene extends Outlook, WatchedOutput {}

/** An output waits for this. `text` says the same for people. */
interface Wait {
  readonly waitsFor: PendingOutput['waitsFor'];
  readonly untilHeight?: number;
  readonly text: string;
}

/** The API's views of a channel's outputs, in the order of the rows. */
export function outputViews(rows: readonly OutputRow[], outlook: Outlook): PendingOutput[] {
  return rows.map((row) => outputView(row, rows, outlook));
}

/**
 * The view of one output: what it is, its value to us, and what happens to it when. `rows` are all outputs of its
 * channel.
 */
export function outputView(row: OutputRow, rows: readonly OutputRow[], outlook: Outlook): PendingOutput {
  const child = row.outpoint && rows.find(({ parent }) => isSame(parent, row.outpoint));
  const scene = { ...outlook, row, child, punisher: outlook.punisherOf(row) };
  const { waitsFor, untilHeight, text } = waitOf(scene);
  const transaction = transactionOf(scene);
  const deadline = deadlineOf(scene);
  const account = accountOf(scene);
  const { htlc, outpoint, spend } = row;
  return {
    kind: row.kind,
    chart: chartOf[row.kind],
    state: row.state,
    ...(outpoint && { outpoint: outpointKey(outpoint) }),
    amountSat: row.amountSat,
    ...(htlc && {
      htlc: {
        htlcId: htlc.id,
        direction: htlc.direction,
        amountMsat: htlc.amountMsat,
        paymentHash: hexOf(htlc.paymentHash),
        cltvExpiry: htlc.cltvExpiry,
        preimageKnown: row.paymentPreimage !== undefined,
      },
    }),
    holder: holderOf(scene),
    account,
    ...(account === 'limbo' && isContested(scene) && { isContested: true }),
    waitsFor,
    ...(untilHeight !== undefined && { untilHeight, blocksLeft: blocksUntil(untilHeight, outlook.height) }),
    ...(deadline !== undefined && { deadline }),
    ...(transaction && { transaction }),
    ...(spend && { spendingTxid: displayTxid(spend.txid) }),
    ...(scene.punisher === 'tower' && { takenByTower: true }),
    what: whatOf(row),
    text: deadline === undefined ? text : `${text}; ${raceText(deadline, outlook.height)}`,
  };
}

const raceText = (deadline: number, height: number): string =>
  `the peer can claim it from height ${deadline}, in ${blocks(blocksUntil(deadline, height))}`;

/** The name of the statechart for each kind of output, the same as in `outputCharts`. */
export const chartOf: Readonly<Record<OutputKind, PendingOutput['chart']>> = {
  to_local: 'balance-output',
  second_stage: 'balance-output',
  to_remote: 'balance-output',
  anchor: 'anchor-output',
  htlc: 'htlc-output',
  no_output: 'no-output',
  revoked_to_local: 'revoked-output',
  revoked_htlc: 'revoked-output',
  revoked_second_stage: 'revoked-output',
};

/** Describes an output. */
export function whatOf(row: OutputRow): string {
  const { kind, htlc } = row;
  const name = htlc === undefined ? 'an HTLC' : nameOf(htlc);
  switch (kind) {
    case 'to_local':
    case 'to_remote':
      return 'our balance';
    case 'second_stage':
      return `${name}, in our second-stage transaction`;
    case 'anchor':
      return isSharedAnchor(row) ? 'the shared anchor' : 'our anchor';
    case 'htlc':
      return name;
    case 'no_output':
      return `${name}, without an output`;
    case 'revoked_to_local':
      return "the cheater's balance";
    case 'revoked_htlc':
      return `${name}, in the cheater's commitment`;
    case 'revoked_second_stage':
      return `${name}, in the cheater's HTLC transaction`;
  }
}

/** Describes an HTLC from our point of view. */
export const nameOf = ({ id, direction }: Pick<OutputHtlc, 'id' | 'direction'>): string =>
  `HTLC ${id} ${direction === 'offered' ? 'that we offered' : 'offered to us'}`;

/** The number of blocks from `height` until `untilHeight` is reached; 0 if it is. */
export const blocksUntil = (untilHeight: number, height: number): number => Math.max(0, untilHeight - height);

export const blocks = (count: number): string => `${count} ${count === 1 ? 'block' : 'blocks'}`;

export function transactionView({ txid, feeratePerKw, feeSat, firstHeight }: SweepStatus): PendingTransaction {
  return { txid, feeratePerKw, feeSat, sinceHeight: firstHeight };
}

/** The height at which a transaction in the block at `blockHeight` is `depth` blocks deep. */
export const heightOfDepth = (blockHeight: number, depth: number): number => blockHeight + depth - 1;

function waitOf(scene: Scene): Wait {
  const { row } = scene;
  switch (row.state) {
    case 'unconfirmed':
      return { waitsFor: 'transaction', text: 'waits for the transaction that creates it to confirm' };
    case 'waiting':
      return waiting(scene);
    case 'claimable':
      return claimable(scene);
    case 'expired':
      return expired(scene);
    case 'claimed':
    case 'claimBuried':
    case 'taken':
    case 'takeBuried':
      return deepening(scene, row.spend?.blockHeight ?? row.blockHeight, outcome(scene));
    case 'buried':
      return deepening(scene, row.blockHeight, outcome(scene));
    case 'resolved':
      return { waitsFor: 'nothing', text: `${outcome(scene)}; final` };
  }
}

function waiting(scene: Scene): Wait {
  const { row, height, depths } = scene;
  switch (row.kind) {
    case 'to_local':
    case 'second_stage':
    case 'to_remote': {
      const untilHeight = heightOfDepth(row.blockHeight, row.csvDelay);
      return { waitsFor: 'delay', untilHeight, text: until(untilHeight, height, 'until its CSV delay ends') };
    }
    case 'htlc':
      return waitingHtlc(scene);
    case 'no_output': {
      const untilHeight = heightOfDepth(row.blockHeight, depths.reasonableDepth);
      const left = until(untilHeight, height, 'until the HTLC counts as resolved');
      return { waitsFor: 'depth', untilHeight, text: `${outcome(scene)}; ${left}` };
    }
    case 'anchor':
      return deepening(scene, row.blockHeight, outcome(scene));
    case 'revoked_to_local':
    case 'revoked_htlc':
    case 'revoked_second_stage':
      return { waitsFor: 'block', text: `revoked, so we claim it as a penalty; ${notMade(scene)}` };
  }
}

function waitingHtlc(scene: Scene): Wait {
  const { row, height } = scene;
  const { htlc } = row;
  if (htlc === undefined) return { waitsFor: 'nothing', text: 'unknown HTLC' };
  const untilHeight = htlc.cltvExpiry;
  const left = blocks(blocksUntil(untilHeight, height));
  if (htlc.direction === 'offered') {
    const expiry = `HTLC expires at height ${untilHeight}, in ${left}`;
    const text = row.paymentPreimage === undefined ? expiry : `${expiry}; the peer has the preimage and can claim it`;
    return { waitsFor: 'expiry', untilHeight, text };
  }
  if (row.paymentPreimage !== undefined) {
    return { waitsFor: 'block', text: `the preimage is known: ${notMade(scene)}` };
  }
  const since = untilHeight <= height ? `since height ${untilHeight}` : `from height ${untilHeight}, in ${left}`;
  return { waitsFor: 'preimage', untilHeight, text: `preimage unknown: the peer can claim it ${since}` };
}

function expired(scene: Scene): Wait {
  const { row, depths, height } = scene;
  const untilHeight = (row.htlc?.cltvExpiry ?? row.blockHeight) + depths.irrevocableDepth;
  const left = until(untilHeight, height, 'until that is final');
  return { waitsFor: 'depth', untilHeight, text: `${outcome(scene)}; ${left}` };
}

function claimable(scene: Scene): Wait {
  const sweep = transactionOf(scene);
  const isPostponed = scene.row.outpoint !== undefined && scene.isPostponed(scene.row.outpoint);
  const ours =
    sweep === undefined
      ? isPostponed
        ? 'not swept until feerates fall, since the fee would consume too much of it'
        : notMade(scene)
      : `our transaction ${sweep.txid} at ${perVbyte(sweep.feeratePerKw)} is unconfirmed`;
  return { waitsFor: 'block', text: ours };
}

/** The text for an output that we may take while no transaction of ours is known to take it. */
const notMade = ({ isPast }: Scene): string => (isPast === true ? 'ours to claim' : 'our transaction is being built');

function deepening({ height, depths }: Scene, blockHeight: number, what: string): Wait {
  const untilHeight = heightOfDepth(blockHeight, depths.irrevocableDepth);
  const left = blocksUntil(untilHeight, height);
  const confirmations = `${left} ${left === 1 ? 'confirmation' : 'confirmations'}`;
  return { waitsFor: 'depth', untilHeight, text: `${what}; ${confirmations} left until it is final` };
}

const until = (untilHeight: number, height: number, what: string): string =>
  `${blocks(blocksUntil(untilHeight, height))} ${what}, at height ${untilHeight}`;

/** Says what happened to an output. */
function outcome(scene: Scene): string {
  const { row, child } = scene;
  if (row.kind === 'no_output') {
    return row.amountSat === 0n
      ? 'not in the commitment, where its amount is part of a balance'
      : 'trimmed as dust: paid to the miners';
  }
  if (scene.punisher === 'tower') return "ours: a watchtower's penalty claimed it";
  if (scene.punisher === 'stranger') return 'somebody spent it with the revocation key, and did not pay this wallet';
  switch (holderOf(scene)) {
    case 'us':
      return child === undefined ? 'ours' : 'spent by our HTLC transaction';
    case 'nobody':
      if (row.kind === 'anchor') return 'not worth the fee to sweep: anyone may spend it';
      return row.kind === 'htlc' ? 'expired without its preimage: left to the peer' : 'unspent';
    case 'peer':
      if (row.kind === 'revoked_htlc' && child !== undefined) {
        return "the cheater's HTLC transaction spent it, and we claim that transaction's output";
      }
      if (isSharedAnchor(row)) return 'spent (anyone may spend it)';
      if (row.kind !== 'htlc') return 'the peer claimed it';
      if (row.htlc?.direction === 'received') return 'the peer reclaimed it after its expiry';
      return row.paymentPreimage === undefined ? 'the peer claimed it' : 'the peer claimed it with the preimage';
  }
}

function transactionOf({ row, sweepOf }: Scene): PendingTransaction | undefined {
  if (row.spend !== undefined || row.outpoint === undefined) return undefined;
  const sweep = sweepOf(row.outpoint);
  return sweep && transactionView(sweep);
}

const isSame = (a: Outpoint | undefined, b: Outpoint | undefined): boolean =>
  a !== undefined && b !== undefined && outpointKey(a) === outpointKey(b);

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

/** Tells whose confirmed transaction spent the output. A third party counts as the peer, whose secret it needed. */
const holderOf = ({ row: { spend }, punisher }: WatchedOutput): PendingOutput['holder'] =>
  punisher === 'stranger' ? 'peer' : (spend?.by ?? 'nobody');

/** The sum in which the output counts. Each satoshi of a channel counts once, at the last output that it reached. */
function accountOf(output: WatchedOutput): PendingOutput['account'] {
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
function isContested(output: WatchedOutput): boolean {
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
function deadlineOf({ row, cheatersDelay }: WatchedOutput): number | undefined {
  const { kind, state, htlc, blockHeight, paymentPreimage } = row;
  if (state !== 'waiting' && state !== 'claimable') return undefined;
  if (kind.startsWith('revoked')) return blockHeight + cheatersDelay;
  const isClaim = kind === 'htlc' && htlc?.direction === 'received' && paymentPreimage !== undefined;
  return isClaim ? htlc.cltvExpiry : undefined;
}
