import type { Sat } from '../../../../../protocols/units.ts';
import type { MeshChain } from '../../simulated/chain.ts';
import type { Blocks } from '../blocks.ts';
import type { Owner } from '../owners/owner.ts';
import type { Owners } from '../owners/owners.ts';
import type { Payment } from '../payments.ts';
import type { Tactics } from '../tactics.ts';
import type { Holdings } from './holdings.ts';
import type { Statement } from './statement.ts';
import type { Weathers } from './weather.ts';

/** One honest node is judged by these facts of a life. */
export interface Evidence {
  readonly owner: Owner;
  /** All whole nodes of the life, and what they have done. */
  readonly everybody: readonly Owner[];
  readonly deeds: Pick<Owners, 'app' | 'commands' | 'trade'>;
  readonly chain: MeshChain;
  readonly blocks: Blocks;
  readonly weather: Weathers;
  readonly holdings: Holdings;
  readonly statement: Statement;
  /** Only the victim has neighbours, and payments that they have seen. */
  readonly tactics: readonly Tactics[];
  readonly payments: readonly Payment[];
  readonly isPlayedOut: boolean;
}

/** A loss is within a documented bound for one of these reasons. */
export type Excuse =
  | 'dust'
  | 'over budget'
  | 'over reserve'
  | 'without coins'
  | 'in doubt'
  | 'cycled'
  | 'unseen preimage'
  | 'fee exposure'
  | 'pinned revoked commitment'
  | 'pinned splice'
  | 'coins in a splice'
  | 'deep reorg'
  | 'unconfirmed funding'
  | 'purchase on trust';

export interface Loss {
  readonly what: string;
  readonly amountSat: Sat;
  readonly excuse: Excuse | undefined;
}
