/** Words the updates of a channel: its HTLCs, and what a new commitment changes. */
import { feerateOf } from '../../../../../machines/channel/commitments/balances.ts';
import { stageOf, type Side } from '../../../../../machines/htlc/htlc-states.ts';
import { htlcKey, type HtlcRow } from '../../../../../machines/htlc/htlc-table.ts';
import type { HtlcDetails } from '../../../../../machines/htlc/htlc.machine.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import { formatMsat } from '../../../../common/amounts.ts';
import { perVbyte } from '../../../../common/feerates.ts';
import { listed } from '../../../../common/listed.ts';
import type { Scene } from './scene.ts';

export const htlcWords = ({ id, amountMsat }: { readonly id: bigint; readonly amountMsat: Msat }): string =>
  `HTLC ${id} of ${formatMsat(amountMsat)} sat`;

/** Names an HTLC with its amount, if the channel had it before the entry. */
export function knownHtlc({ before }: Scene, direction: HtlcDetails['direction'], id: bigint): string {
  const row = before.htlcs.find(({ details }) => details.direction === direction && details.id === id);
  return row === undefined ? `HTLC ${id}` : htlcWords(row.details);
}

const keyOf = ({ details }: HtlcRow): string => htlcKey(details.direction, details.id);

/** Says how the commitment that the entry made for `side` differs from the one before, with a space in front. */
export function commitmentChanges({ before, after }: Scene, side: Side): string {
  const isIn = ({ state }: HtlcRow): boolean => stageOf(state, side) === 'in';
  const [had, has] = [before.htlcs.filter(isIn), after.htlcs.filter(isIn)];
  const [hadKeys, hasKeys] = [new Set(had.map(keyOf)), new Set(has.map(keyOf))];
  const added = has.filter((row) => !hadKeys.has(keyOf(row))).length;
  const removed = had.filter((row) => !hasKeys.has(keyOf(row)));
  const fulfilled = removed.filter(({ removal }) => removal?.kind === 'fulfilled').length;
  const feerate = feerateOf(after.data, side, 'latest');
  const some = (count: number, kind: string): string | false =>
    count > 0 && (count === 1 ? `the ${kind} HTLC` : `${count} ${kind} HTLCs`);
  const gained = listed([
    some(added, 'new'),
    feerate !== feerateOf(before.data, side, 'latest') && `a feerate of ${perVbyte(feerate)}`,
  ]);
  const lost = listed([some(fulfilled, 'fulfilled'), some(removed.length - fulfilled, 'failed')]);
  const changes = listed([gained !== '' && `with ${gained}`, lost !== '' && `without ${lost}`]);
  return changes === '' ? '' : ` ${changes}`;
}
