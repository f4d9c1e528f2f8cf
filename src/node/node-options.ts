import type { TorInfo } from '../api/contract/node.ts';
import type { EventHub } from '../api/events.ts';
import type { Gate } from '../common/runtime/gate.ts';
import type { LightningOptions } from '../lightning/options.ts';

/** The core of a node needs these things from outside. */
export interface NodeOptions extends LightningOptions {
  /** Hears when the commits of `database` are acknowledged. By default, each one is when it returns. */
  readonly gate?: Gate;
  readonly events: EventHub;
  /** Returns the state of Tor, if the node uses it. Its mode and addresses never change. */
  readonly tor?: (() => TorInfo) | undefined;
}
