/**
 * Keeps the present situation in the page's address. The entries of the browser's history are marked with their visit.
 * Within a visit, going back changes only the view. An address of another visit loads the page again, which replays it.
 */
import { signal } from '@preact/signals';
import { splitFragment } from '../dashboard/lib/fragment.ts';
import { BEGINNING, escapeView, pack, unpack, type Situation } from './situation.ts';

/** Browsers limit how often a page may change its address. */
const WRITE_MS = 400;

const visitOfEntry = (): number | undefined => (history.state as { visit?: number } | null)?.visit;

const visit = visitOfEntry() ?? Math.random();
let packed = splitFragment(location.hash).situation;
let isLeaving = false;
let unwritten: Situation | undefined;

/** True once the steps no longer fit into a link. The address then keeps the last situation that did. */
export const isOutgrown = signal(false);

/** Returns the situation that the page was opened with. Call this only once. Throws `InputError`. */
export function followAddress(): Situation {
  window.addEventListener('hashchange', updateAddress);
  packed ||= pack(BEGINNING) ?? '';
  updateAddress();
  // The dashboard must hear of it too if the address gets its first view here.
  window.dispatchEvent(new Event('hashchange'));
  return unpack(packed);
}

export function keepInAddress(situation: Situation): void {
  if (unwritten === undefined) setTimeout(updateAddress, WRITE_MS);
  unwritten = situation;
}

export function updateAddress(): void {
  if (isLeaving) return;
  if (unwritten !== undefined) {
    const next = pack(unwritten);
    isOutgrown.value = next === undefined;
    packed = next ?? packed;
    unwritten = undefined;
  }
  const { situation, view } = splitFragment(location.hash);
  if (situation !== '' && situation !== packed && visitOfEntry() !== visit) leave();
  else history.replaceState({ visit }, '', `#${packed}/${escapeView(view).replace(/^\//, '') || 'mesh'}`);
}

function leave(): void {
  isLeaving = true;
  location.reload();
}

/** Begins another visit. The back button returns to this one. */
export function openFragment(fragment: string): void {
  updateAddress();
  history.pushState(null, '', fragment);
  leave();
}

export const startAgain = (): void => openFragment('#/mesh');
