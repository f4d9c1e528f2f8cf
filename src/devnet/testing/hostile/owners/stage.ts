import type { Mesh } from '../../simulated/mesh.ts';
import type { Blocks } from '../blocks.ts';
import type { FeeMarket } from '../market.ts';
import type { Action, Note } from '../moves.ts';
import type { Neighbour } from '../neighbour.ts';
import type { Payments } from '../payments.ts';
import type { Purse } from '../purse.ts';
import type { OwnerName } from './members.ts';
import type { Owner } from './owner.ts';

/** The moves of whole nodes act on these. */
export interface Stage {
  readonly mesh: Mesh;
  readonly market: FeeMarket;
  readonly blocks: Blocks;
  readonly payments: Payments;
  readonly purse: Purse;
  readonly neighbours: readonly Neighbour[];
  /** The victim is the first. */
  readonly owners: readonly Owner[];
  readonly owner: (name: OwnerName) => Owner;
  readonly note: Note;
  repeat(move: Action<'attach'>, act: () => void): void;
}
