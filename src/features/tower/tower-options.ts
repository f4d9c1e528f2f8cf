import type { NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import type { Database } from '../../common/storage/database.ts';
import type { TowerTransport } from '../../lightning/network/tower-transport.ts';
import type { Cashier } from './guests/cashier.ts';
import type { Invitations } from './invitations.ts';
import type { TowerFollower } from './tower-follower.ts';
import type { Writes } from './writes.ts';

/** A tower needs these things from outside. It shares nothing else with a node in the same process. */
export interface TowerOptions {
  /** The tower's own database, never that of a node. */
  readonly database: Database;
  readonly chain: Chain;
  readonly chainHash: Uint8Array;
  readonly transport: TowerTransport;
  readonly listen: NodeAddress;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  readonly logger: Logger;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  /** Undefined for a tower without a node, which can ask no price. */
  readonly cashier?: Cashier | undefined;
  /** A penalty is followed until it has this many confirmations. */
  readonly irrevocableDepth: number;
  /** Calls back soon, but never at once. */
  readonly schedule: (run: () => void) => void;
  /** Called when the tower cannot go on, for example because its store fails. */
  readonly onFatal: (error: unknown) => void;
}

/** Each door gets the tower's options, and the parts that doors share. */
export interface DoorOptions extends TowerOptions {
  readonly invitations: Invitations;
  readonly writes: Writes;
  readonly follower: Pick<TowerFollower, 'tip' | 'isCurrent'>;
}
