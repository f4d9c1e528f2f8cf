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
  /** Converts the feature's `settings` tables into its options. */
  readonly optionsOf?: (tables: never) => object;
}

/** The feature-specific arguments of `create`. `Adapters` are the I/O implementations that the daemon supplies. */
export interface Own<Contract extends FeatureContract, Adapters = unknown> {
  readonly options: Adapters & (Contract extends { optionsOf(tables: never): infer Options } ? Options : unknown);
  readonly alarms: Pick<Alarms<keyof Contract['alarms'] & string>, 'raise' | 'clear' | 'list'>;
}

/** A running feature. Its hooks are listed in the order of the node's lifecycle. */
export interface Running<Table extends Methods = Methods> {
  readonly api: Answers<Table>;
  /**
   * The slots that the feature implements. A slot is an interface through which the core delegates a decision about
   * money.
   */
  readonly slots?: Partial<Slots>;
  /** Writes the feature's rows in the transaction of each turn. */
  readonly turn?: Pick<TurnParticipant<never>, 'persist' | 'committed' | 'reset'>;
  /** Called once channels and payments are loaded. The chain backend may not be available yet. */
  loaded?(): void | Promise<void>;
  /** Called once the node has caught up with the chain, before any peer connects. */
  beforePeers?(): void;
  afterPeers?(): void;
  /** Called once a turn that changed the channel is on disk. */
  channelChanged?(channel: LiveChannel): void;
  /** Called whenever the node has processed all known blocks. */
  chainCurrent?(): void;
  /** Tells whether the node must stay connected to a peer with which it has no channel. */
  needsPeer?(nodeId: NodeId): boolean;
  /** Called at shutdown. Timers in `node.tasks` are already stopped, and need no cleanup here. */
  stop?(): void;
}

export interface Feature<Contract extends FeatureContract, Adapters, Made> {
  readonly contract: Contract;
  /** The feature's migrations, keyed by a component name that must never change. They run before `create`. */
  readonly migrations?: Readonly<Record<string, readonly Migration[]>>;
  terms?(options: Own<Contract, Adapters>['options']): FeatureTerms;
  /** Creates the feature's components. They must stay idle until a hook or an API method is called. */
  create(node: Node, own: Own<Contract, Adapters>): Made;
}

/** The type-erased form of a feature that the core uses. */
export interface AnyFeature extends Pick<Feature<FeatureContract, unknown, unknown>, 'contract' | 'migrations'> {
  terms?(options: never): FeatureTerms;
  create(node: Node, own: never): Omit<Running, 'api'> & { readonly api: object };
}

/** Declares a feature. Any extra members that `create` returns are available to tests under `node.features.<name>`. */
export const feature = <Contract extends FeatureContract, Adapters, Made extends Running<Contract['methods']>>(
  declared: Feature<Contract, Adapters, Made>,
): Feature<Contract, Adapters, Made> => declared;
