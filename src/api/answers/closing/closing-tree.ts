import { equals } from 'uint8arrays';
import { hasOwnFunds } from '../../../../machines/channel/dual-funding/funding-views.ts';
import { depthNeeded } from '../../../../machines/channel/opening/maturity.ts';
import { ANCHOR_SAT } from '../../../../machines/commitment/fees.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { isSharedAnchor, type OutputRow } from '../../../../machines/onchain/output.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { formatSat } from '../../../common/amounts.ts';
import { perVbyte } from '../../../common/feerates.ts';
import type { Output } from '../../contract.ts';
import { dualFundingView, isGivenUp } from '../channels/dual-funding-views.ts';
import { closingTransaction, type Here, type PendingSubject } from './closing-view.ts';
import { rowsOf } from './pending-channel-view.ts';
import type { PendingChannel, PendingOutput } from './pending-view.ts';

export type ClosingNode = NonNullable<Output<'channel'>['closingTree']>;

/** The nodes of the tree are made from this. */
interface Scene {
  readonly subject: PendingSubject;
  readonly here: Here;
  readonly closing: NonNullable<PendingChannel['closing']>;
  /** The watched outputs, each with its view. */
  readonly watched: readonly { readonly row: OutputRow; readonly view: PendingOutput }[];
}

/**
 * The tree of transactions below the funding transaction; undefined until a transaction that ends the channel is known.
 */
export function closingTree(
  subject: PendingSubject,
  here: Here,
  { closing, outputs }: PendingChannel,
): ClosingNode | undefined {
  const { data } = subject.snapshot;
  if (closing === undefined || data.funding === undefined || isGivenUp(subject.snapshot)) return undefined;
  const rows = rowsOf(subject, here);
  const watched = outputs.flatMap((view, index) => {
    const row = rows[index];
    return row === undefined ? [] : [{ row, view }];
  });
  const scene: Scene = { subject, here, closing, watched };
  const depth = depthOf(data.confirmation?.blockHeight, here.height);
  const spliced = data.formerFundings?.at(-1);
  const isOurs = spliced === undefined ? hasOwnFunds(data) : spliced.localFeeSat > 0n;
  const isShared = spliced === undefined && (dualFundingView(data).dualFunding?.remoteContributionSat ?? 0n) > 0n;
  return withFeesOnce({
    kind: 'transaction',
    what: spliced === undefined ? 'funding transaction' : 'last splice',
    txid: displayTxid(data.funding.txid),
    amountSat: data.fundingSatoshis,
    confirmations: depth,
    confirmationsNeeded: depthNeeded(data),
    ...(data.confirmation && { blockHeight: data.confirmation.blockHeight }),
    isOurs,
    text: depth === 0 ? 'unconfirmed' : `funded by ${isOurs ? (isShared ? 'both sides' : 'us') : 'the peer'}`,
    children: [closingNode(scene)],
  });
}

/**
 * A transaction that spends several outputs appears under each of them, but its fee and amount only under the first one.
 * So the fees of the tree add up to what was paid.
 */
function withFeesOnce(node: ClosingNode, told = new Set<string>()): ClosingNode {
  const { feeSat, amountSat: _, ...others } = node;
  const isRepeated = feeSat !== undefined && node.txid !== undefined && told.has(node.txid);
  if (feeSat !== undefined && node.txid !== undefined) told.add(node.txid);
  const shown = isRepeated ? { ...others, text: `${node.text}; its fee is listed above` } : node;
  return { ...shown, children: node.children.map((child) => withFeesOnce(child, told)) };
}

function closingNode(scene: Scene): ClosingNode {
  const { subject, closing, watched } = scene;
  const { kind, txid, feeSat, confirmations, confirmationsNeeded, blocksLeft } = closing;
  const { fundingSpend } = subject.snapshot.data;
  const transaction = closingTransaction(subject);
  const outs = transaction?.outs ?? [];
  const places = outs.map((_, outputIndex) =>
    watched.find(({ row }) => txid !== undefined && isAt(row.outpoint, txid, outputIndex)),
  );
  const placed = new Set(places);
  const rest = watched.filter((output) => !placed.has(output) && output.row.parent === undefined);
  return {
    kind: 'transaction',
    what: closing.text,
    ...(txid !== undefined && { txid }),
    ...(transaction && { amountSat: outs.reduce((sum, { value }) => sum + value, 0n) }),
    ...(feeSat !== undefined && { feeSat }),
    confirmations,
    confirmationsNeeded,
    ...(fundingSpend && { blockHeight: fundingSpend.blockHeight }),
    blocksLeft,
    isOurs: kind === 'local' || kind === 'mutual',
    text: `${progress(confirmations, confirmationsNeeded)}${payerText(closing)}`,
    children: [
      ...outs.map(({ value, script }, outputIndex) => {
        const place = places[outputIndex];
        return place === undefined ? unwatched(scene, txid, outputIndex, value, script) : outputNode(scene, place);
      }),
      ...rest.map((output) => outputNode(scene, output)),
    ],
  };
}

/** Says who pays for a mutual close, since either side may. */
function payerText({ feeSat, ownFeeSat }: Scene['closing']): string {
  if (ownFeeSat === undefined) return '';
  if (ownFeeSat === 0n) return '; the peer pays its fee';
  return ownFeeSat === feeSat ? '; we pay its fee' : `; we pay ${formatSat(ownFeeSat)} of its fee`;
}

/** An output that this node does not watch: it belongs to the peer, or paid the wallet directly. */
function unwatched(
  { subject, closing }: Scene,
  txid: DisplayTxid | undefined,
  outputIndex: number,
  amountSat: Sat,
  script: Uint8Array,
): ClosingNode {
  const { localShutdownScript } = subject.snapshot.data;
  const { kind, confirmations, confirmationsNeeded } = closing;
  const wallet = closing.toOtherWallet ? 'the external wallet that we specified' : 'the wallet';
  const isOurs = kind === 'mutual' && equals(script, localShutdownScript);
  return {
    kind: 'output',
    what: isOurs ? 'our balance' : strangersOutput(kind, amountSat),
    ...(txid !== undefined && { outpoint: `${txid}:${outputIndex}` }),
    amountSat,
    confirmations,
    confirmationsNeeded,
    isOurs,
    text: isOurs ? `${confirmations === 0 ? 'goes to' : 'in'} ${wallet}` : 'not ours: this node does not track it',
    children: [],
  };
}

/** An output of 330 sat is an anchor. No balance can be so small, since that is below every dust limit (BOLT 3). */
function strangersOutput(kind: Scene['closing']['kind'], amountSat: Sat): string {
  if (kind === 'ahead' || kind === 'unknown') return 'an unrecognized output';
  if (kind !== 'mutual' && amountSat === ANCHOR_SAT) return "the peer's anchor";
  return kind === 'revoked' ? 'an unrecognized output' : "the peer's balance";
}

function outputNode(scene: Scene, { row, view }: Scene['watched'][number]): ClosingNode {
  const { height, depths } = scene.here;
  const {
    outpoint,
    amountSat,
    account,
    isContested,
    holder,
    deadline,
    blocksLeft,
    what,
    text,
    spendingTxid,
    transaction,
  } = view;
  const txid = spendingTxid ?? transaction?.txid;
  return {
    kind: 'output',
    what,
    ...(txid !== undefined && { txid }),
    ...(outpoint !== undefined && { outpoint }),
    amountSat,
    confirmations: depthOf(row.spend?.blockHeight, height),
    confirmationsNeeded: depths.irrevocableDepth,
    ...(row.spend && { blockHeight: row.spend.blockHeight }),
    ...(deadline !== undefined && { deadline }),
    ...(blocksLeft !== undefined && { blocksLeft }),
    isOurs: holder === 'us' || (account === 'limbo' && isContested !== true) || account === 'recovered',
    text,
    children: spender(scene, row, view),
  };
}

/** The transaction that spends an output, or will spend it. */
function spender(scene: Scene, row: OutputRow, { transaction, spendingTxid, kind }: PendingOutput): ClosingNode[] {
  const { here, watched } = scene;
  const { irrevocableDepth } = here.depths;
  if (row.spend === undefined || spendingTxid === undefined) {
    if (transaction === undefined) return [];
    const { txid, feeSat, feeratePerKw } = transaction;
    const what = kind === 'anchor' ? 'our CPFP transaction for the commitment' : 'our transaction that claims it';
    const text = `unconfirmed, at ${perVbyte(feeratePerKw)}`;
    return [
      {
        kind: 'transaction',
        what,
        txid,
        feeSat,
        confirmations: 0,
        confirmationsNeeded: irrevocableDepth,
        isOurs: true,
        text,
        children: [],
      },
    ];
  }
  const { by, blockHeight } = row.spend;
  const made = watched.filter(
    (other) => other.row.parent !== undefined && row.outpoint !== undefined && isSame(other.row.parent, row.outpoint),
  );
  const confirmations = depthOf(blockHeight, here.height);
  const feeSat = here.feeOf(spendingTxid);
  const punisher = here.punisherOf(row);
  const isOfOthers = punisher === 'tower' || punisher === 'stranger';
  const what = isOfOthers ? othersPenalty[punisher] : whatSpends(by, row, made.length > 0);
  return [
    {
      kind: 'transaction',
      what: here.paysCold?.(spendingTxid) === true ? what.replace('to the wallet', 'to cold storage') : what,
      txid: spendingTxid,
      ...(punisher === 'tower' && { byTower: true, amountSat: here.gainOf(spendingTxid) }),
      ...(feeSat !== undefined && { feeSat }),
      confirmations,
      confirmationsNeeded: irrevocableDepth,
      blockHeight,
      isOurs: by === 'us' && !isOfOthers,
      text: progress(confirmations, irrevocableDepth),
      children: made.map((output) => outputNode(scene, output)),
    },
  ];
}

const othersPenalty = {
  tower: "a watchtower's penalty transaction, to the wallet",
  stranger: 'a spend with the revocation key that does not pay this wallet',
} as const;

function whatSpends(by: 'us' | 'peer', row: OutputRow, hasSecondStage: boolean): string {
  const { kind } = row;
  if (by === 'peer' && isSharedAnchor(row)) return 'a transaction that spends the shared anchor';
  if (by === 'peer')
    return kind === 'revoked_htlc' && hasSecondStage ? "the cheater's HTLC transaction" : "the peer's transaction";
  if (hasSecondStage) return 'our HTLC transaction';
  if (kind.startsWith('revoked')) return 'our penalty transaction, to the wallet';
  return kind === 'anchor' ? 'our CPFP transaction for the commitment' : 'our transaction, to the wallet';
}

function progress(confirmations: number, needed: number): string {
  if (confirmations === 0) return 'unconfirmed';
  return confirmations >= needed ? 'final' : `${confirmations} of ${needed} confirmations`;
}

const depthOf = (blockHeight: number | undefined, height: number): number =>
  blockHeight === undefined ? 0 : Math.max(0, height - blockHeight + 1);

const isAt = (outpoint: Outpoint | undefined, txid: DisplayTxid, outputIndex: number): boolean =>
  outpoint !== undefined && outpoint.outputIndex === outputIndex && displayTxid(outpoint.txid) === txid;

const isSame = (a: Outpoint, b: Outpoint): boolean => outpointKey(a) === outpointKey(b);
