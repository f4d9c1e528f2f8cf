/** Draws sales that try the limits of what a node can receive, right after the moves that change them. */
import { scaled, Seeded } from '../../seeded.ts';
import { NEIGHBOURS, VICTIM } from '../layouts.ts';
import type { LifePlan, Move } from '../moves.ts';
import type { Party } from './deeds.ts';
import { wholeLifeOf } from './moves.ts';

/** A later sale would keep a life going that is over. */
const LAST_BLOCK = 25;
const NARROWING = /splice|^(order|invoice|buy|openZeroConf|holdInvoice|withdraw)$/i;

/** Returns the life of this seed with all features, and with such sales. */
export function sellingLifeOf(seed: number): LifePlan {
  const plan = wholeLifeOf(seed);
  const moves = [...plan.moves, ...saleMovesOf(new Seeded(`sales ${seed}`), plan)];
  return { ...plan, moves: moves.toSorted((a, b) => a.block - b.block) };
}

function saleMovesOf(random: Seeded, { moves, dishonest, members = [] }: LifePlan): Move[] {
  const honest = members.filter(({ isHonest }) => isHonest).map(({ name }) => name);
  const neighbours = NEIGHBOURS.filter((name) => !dishonest.includes(name));
  const early = moves.filter(({ block }) => block <= LAST_BLOCK);
  const narrowing = early.filter(({ kind }) => NARROWING.test(kind));
  const sale = (_: unknown, cart: number): Move[] => {
    const cause = random.pickIfAny(random.chance(75) && narrowing.length > 0 ? narrowing : early);
    const named: unknown[] = Object.values(cause ?? {});
    const concerned = honest.filter((name) => named.includes(name));
    const owner = random.pickIfAny(concerned) ?? VICTIM;
    const payers: Party[] = [...neighbours, ...honest.filter((name) => name !== owner)];
    const isNear = (name: Party): boolean => (owner === VICTIM ? named.includes(name) : name === VICTIM);
    const payer = random.pickIfAny(random.chance(70) && payers.some(isNear) ? payers.filter(isNear) : payers);
    if (cause === undefined || payer === undefined) return [];
    const [block, pauseMs] = [cause.block + random.pick([0, 0, 0, 1, 2, 5]), 500];
    const hasApp = members.some(({ name, appBudgetSat }) => name === owner && appBudgetSat !== undefined);
    const kind = random.pick([
      'saleByInvoice',
      'saleByOrder',
      'saleByCart',
      hasApp ? 'saleByApp' : 'saleByInvoice',
    ] as const);
    const drawnSat = scaled(random, random.pick([1, 20_000, 20_000]), 3_000_000);
    const sat = random.pick(['least', 'most', 'most', 'most', drawnSat, drawnSat] as const);
    if (kind !== 'saleByCart') return [{ kind, owner, payer, sat, block, pauseMs }];
    return [
      { kind: 'cart', owner, cart, sat: drawnSat, block: random.between(0, cause.block), pauseMs },
      { kind, owner, payer, cart, sat: drawnSat, block, pauseMs },
    ];
  };
  return Array.from({ length: random.between(4, 9) }, sale).flat();
}
