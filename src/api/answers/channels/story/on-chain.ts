/** Words the outputs that a channel left on chain: what an entry did to them, and what they wait for. */
import { isSharedAnchor, type OutputRow } from '../../../../../machines/onchain/output.ts';
import { outpointKey } from '../../../../bitcoin/sweep/sweep.ts';
import { listed } from '../../../../common/listed.ts';
import { heightOfDepth, whatOf, type PendingOutput } from '../../closing/pending-view.ts';
import { named, type Scene } from './scene.ts';

const keyOf = (row: OutputRow): string => (row.outpoint === undefined ? whatOf(row) : outpointKey(row.outpoint));

/** Names an output without a comma, so that the name can stand in a list. */
function nameOf(row: OutputRow, peer: string): string {
  if (row.htlc === undefined) return whatOf(row);
  const htlc = `${row.htlc.direction === 'offered' ? 'our' : `${peer}'s`} HTLC ${row.htlc.id}`;
  if (row.kind === 'no_output') return `${htlc} (which has no output)`;
  return row.kind.endsWith('second_stage') ? `the delayed output of ${htlc}` : htlc;
}

/** A phrase about outputs has this in place of their names, so that those with the same phrase can share it. */
const THEM = '%';

/** Words each phrase once, with the names of all its outputs. */
function shared(told: readonly (readonly [phrase: string | undefined, what: string])[]): string[] {
  const names = new Map<string, string[]>();
  for (const [phrase, what] of told) if (phrase !== undefined) names.set(phrase, [...(names.get(phrase) ?? []), what]);
  return [...names].map(([phrase, each]) => phrase.replace(THEM, () => named(each, 'outputs')));
}

/** Says which outputs the entry spent, buried or took back. What they wait for then is told by `chainNext`. */
export function outputNews(scene: Scene): string[] {
  const { before, after, outputs, peer } = scene;
  const earlier = new Map(before.data.outputs.map((row) => [keyOf(row), row]));
  const told = after.data.outputs.map((row, index) => {
    const was = earlier.get(keyOf(row));
    return [was?.state === row.state ? undefined : newsOf(scene, was, row, outputs[index]), nameOf(row, peer)] as const;
  });
  return shared(told);
}

function newsOf(
  { channel: { policy }, peer }: Scene,
  was: OutputRow | undefined,
  row: OutputRow,
  view: PendingOutput | undefined,
): string | undefined {
  if (row.state === 'unconfirmed') return `the transaction that creates ${THEM} is no longer confirmed`;
  if (row.spend !== undefined && was?.spend === undefined) {
    if (view?.takenByTower === true) return `a watchtower's penalty claimed ${THEM}`;
    const isPenalty = row.kind.startsWith('revoked');
    if (view?.holder === 'us') return `our ${isPenalty ? 'penalty' : 'transaction'} claimed ${THEM}`;
    if (isSharedAnchor(row)) return `a transaction spent ${THEM}`;
    // Anybody may take an anchor, and whoever has the revocation key a revoked output.
    if (row.kind === 'anchor' || row.spend.by === 'us') return `somebody else spent ${THEM}`;
    return `${peer} claimed ${THEM}`;
  }
  if (row.spend === undefined && was?.spend !== undefined) return `the spend of ${THEM} is no longer confirmed`;
  switch (row.state) {
    case 'claimBuried':
    case 'takeBuried':
    case 'buried':
      return `the resolution of ${THEM} has ${policy.reasonableDepth} confirmations`;
    case 'expired':
      return `we abandoned ${THEM}`;
    case 'resolved':
      return `the resolution of ${THEM} is final`;
    default:
      return undefined;
  }
}

/** Says what the outputs wait for, once the closing transaction has confirmed. */
export function chainNext({ after, channel: { policy }, outputs, peer }: Scene, spentAtHeight: number): string {
  if (outputs.some(({ waitsFor }) => waitsFor === 'transaction'))
    return 'the transactions that the reorg removed must confirm again';
  const takings = shared(after.data.outputs.map((row, index) => [takingOf(outputs[index], peer), nameOf(row, peer)]));
  if (takings.length > 0)
    return `we can claim ${listed(takings.length > 3 ? [...takings.slice(0, 2), 'more'] : takings)}`;
  const heights = outputs.flatMap(({ untilHeight }) => untilHeight ?? []);
  const finalHeight = Math.max(heightOfDepth(spentAtHeight, policy.irrevocableDepth), ...heights);
  return `we only wait for confirmations, until the close is final at block ${finalHeight}`;
}

/** Says when we can take an output. Returns undefined for one that we do not take. */
function takingOf(output: PendingOutput | undefined, peer: string): string | undefined {
  const { waitsFor, untilHeight, deadline } = output ?? {};
  switch (waitsFor) {
    case 'block':
      return deadline === undefined ? THEM : `${THEM} (from block ${deadline} ${peer} can too)`;
    case 'delay':
      return `${THEM} (after block ${untilHeight})`;
    case 'expiry':
      return `${THEM} (after block ${untilHeight}, unless ${peer} reveals the preimage first)`;
    case 'preimage':
      return `${THEM} (only with the preimage; after block ${untilHeight} ${peer} can reclaim it)`;
    default:
      return undefined;
  }
}
