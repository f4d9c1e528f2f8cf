/** The interfaces in this file are the only way for a feature module to plug into a node. */
import type { NodeId } from '../../protocols/units.ts';
import type { MessageOf } from '../../protocols/wire/messages.ts';
import type { Answers, Methods } from '../api/method.ts';
import type { Alarms } from '../common/alarms/alarms.ts';
import type { TurnParticipant } from '../common/runtime/turn.ts';
import type { Migration } from '../common/storage/database.ts';
import type { ChecksumRules } from '../common/storage/row-checksums/covered-table.ts';
import type { LiveChannel } from '../lightning/channels/live-channel.ts';
import type { FeatureTerms, Slots } from '../lightning/slots.ts';
import type { Node } from './node.ts';

/** The exports of a feature's `contract.ts`. */
export interface FeatureContract {
  readonly methods: Methods;
  /** Maps each of the feature's alarm codes to advice for the operator. */
  readonly alarms?: Readonly<Record<string, string>>;
  /** Converts the feature's section of the configuration (its `settings` tables) into the feature's options. */
  readonly optionsOf?: (tables: never) => object;
}

/** The feature-specific arguments of `create`. `Adapters` are the I/O implementations that the daemon supplies. */
export interface Own<Contract extends FeatureContract, Adapters = unknown> {
  readonly options: Adapters & (Contract extends { optionsOf(tables: never): infer Options } ? Options : unknown);
  readonly alarms: Pick<Alarms<keyof Contract['alarms'] & string>, 'raise' | 'clear' | 'list'>;
}

/** A running feature. The hooks below are listed in the order of the node's lifecycle, from startup to shutdown. */
export interface Running<Table extends Methods = Methods> {
  readonly api: Answers<Table>;
  /**
   * The extension points ("slots") that the feature implements. The node's core calls a slot to let the feature make a
   * decision that involves money.
   */
  readonly slots?: Partial<Slots>;
  /** Hooks that let the feature save its state in the database transaction of each turn. */
  readonly turn?: Pick<TurnParticipant<never>, 'persist' | 'committed' | 'reset'>;
  /** Called once channels and payments are loaded. The chain backend may not be available yet. */
  loaded?(): void | Promise<void>;
  /** Called once the node has caught up with the chain, before any peer connects. */
  beforePeers?(): void;
  afterPeers?(): void;
  /** Called when a peer has connected or disconnected, before its channels hear of that. */
  peerChanged?(nodeId: NodeId, isUp: boolean): void;
  /** Called outside a turn, so the channel may not have handled the peer's earlier messages yet. */
  attestationReceived?(nodeId: NodeId, message: MessageOf<'channel_attestation'>): void;
  /** Called after a channel has changed, once the change is on disk. */
  channelChanged?(channel: LiveChannel): void;
  /**
   * Called when the database is proved to be an old copy, which lacks writes from before this start. It runs in a
   * transaction, and outside a turn.
   */
  databaseIsStale?(): void;
  /** Called whenever the node has processed all known blocks. */
  chainCurrent?(): void;
  /** Returns true if the feature needs a connection to this peer, even though we have no channel with the peer. */
  needsPeer?(nodeId: NodeId): boolean;
  /** Called at shutdown. Timers in `node.tasks` are already stopped, and need no cleanup here. */
  stop?(): void;
}

export interface Feature<Contract extends FeatureContract, Adapters, Made> {
  readonly contract: Contract;
  /**
   * The feature's migrations, keyed by component name. Component names must never change. The migrations run before
   * `create`.
   */
  readonly migrations?: Readonly<Record<string, readonly Migration[]>>;
  /** The feature's tables on which funds depend. The node keeps their checksums, and corrects a flipped bit. */
  readonly checksums?: ChecksumRules;
  terms?(options: Own<Contract, Adapters>['options']): FeatureTerms;
  /** Creates the feature's components. They must stay idle until a hook or an API method is called. */
  create(node: Node, own: Own<Contract, Adapters>): Made;
}

/** `Feature` without its type parameters. The node's core handles all features through this type. */
export interface AnyFeature extends Pick<
  Feature<FeatureContract, unknown, unknown>,
  'contract' | 'migrations' | 'checksums'
> {
  terms?(options: never): FeatureTerms;
  create(node: Node, own: never): Omit<Running, 'api'> & { readonly api: object };
}

/**
 * Declares a feature module. Tests can access the object returned by `create` as `node.features.<name>`, including any
 * members beyond those of `Running`.
 */
export const feature = <Contract extends FeatureContract, Adapters, Made extends Running<Contract['methods']>>(
  declared: Feature<Contract, Adapters, Made>,
): Feature<Contract, Adapters, Made> => declared;
