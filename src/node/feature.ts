/** A feature joins a node through this interface, and in no other way. */
import type { NodeId } from '../../protocols/units.ts';
import type { Answers, Methods } from '../api/method.ts';
import type { Alarms } from '../common/alarms/alarms.ts';
import type { TurnParticipant } from '../common/runtime/turn.ts';
import type { Migration } from '../common/storage/database.ts';
import type { LiveChannel } from '../lightning/channels/live-channel.ts';
import type { FeatureTerms, Slots } from '../lightning/slots.ts';
import type { Node } from './node.ts';

/** The exports of a feature's `contract.ts`. */
export interface FeatureContract {
  readonly methods: Methods;
  /** The advice for each of its alarms, by the alarm's code. */
  readonly alarms?: Readonly<Record<string, string>>;
  /** Turns the tables that it exports as `settings` into its options. */
  readonly optionsOf?: (tables: never) => object;
}

/** A feature gets these beside the node. `Adapters` is what a daemon passes to reach the outside. */
export interface Own<Contract extends FeatureContract, Adapters = unknown> {
  readonly options: Adapters & (Contract extends { optionsOf(tables: never): infer Options } ? Options : unknown);
  readonly alarms: Pick<Alarms<keyof Contract['alarms'] & string>, 'raise' | 'clear' | 'list'>;
}

/** A feature in a node. The hooks are listed in the order of a node's life. */
export interface Running<Table extends Methods = Methods> {
  readonly api: Answers<Table>;
  /** The core's decisions about money that this feature owns. */
  readonly slots?: Partial<Slots>;
  /** Writes the feature's rows in the transaction of each turn. */
  readonly turn?: Pick<TurnParticipant<never>, 'persist' | 'committed' | 'reset'>;
  /** Channels and payments are loaded. There may be no chain yet. */
  loaded?(): void | Promise<void>;
  /** The node has processed the blocks that it missed, and no peer is connected yet. */
  beforePeers?(): void;
  afterPeers?(): void;
  /** A turn that changed the channel is on disk. */
  channelChanged?(channel: LiveChannel): void;
  /** The node has processed all known blocks. */
  chainCurrent?(): void;
  /** Tells whether the node must stay connected to a peer with which it has no channel. */
  needsPeer?(nodeId: NodeId): boolean;
  /** Timers of `node.tasks` have stopped by now, and need no such hook. */
  stop?(): void;
}

export interface Feature<Contract extends FeatureContract, Adapters, Made> {
  readonly contract: Contract;
  /** The feature's tables, by a name that never changes. The node runs these before `create`. */
  readonly migrations?: Readonly<Record<string, readonly Migration[]>>;
  terms?(options: Own<Contract, Adapters>['options']): FeatureTerms;
  /** Makes the feature's parts. Nothing may run before a hook or a method is called. */
  create(node: Node, own: Own<Contract, Adapters>): Made;
}

/** The core sees a feature as this. */
export interface AnyFeature extends Pick<Feature<FeatureContract, unknown, unknown>, 'contract' | 'migrations'> {
  terms?(options: never): FeatureTerms;
  create(node: Node, own: never): Omit<Running, 'api'> & { readonly api: object };
}

/** Declares a feature. What `create` returns beyond `Running` is there for tests, as `node.features.<name>`. */
export const feature = <Contract extends FeatureContract, Adapters, Made extends Running<Contract['methods']>>(
  declared: Feature<Contract, Adapters, Made>,
): Feature<Contract, Adapters, Made> => declared;
