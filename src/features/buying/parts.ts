import type { NodeId } from '../../../protocols/units.ts';
import type { CoreParts, NodeOptions } from '../../api/core-parts.ts';
import type { Own } from '../../node/feature.ts';
import type * as contract from './contract.ts';
import type { BuyingSettings } from './settings.ts';

/** The buyer uses these parts of the node. */
export interface BuyerParts
  extends Omit<CoreParts, 'alarms'>, Pick<NodeOptions, 'database' | 'clock' | 'chain' | 'channelPolicy' | 'logger'> {
  readonly alarms: Own<typeof contract>['alarms'];
  readonly settings: BuyingSettings;
  /** Ends the attempts to stay connected to a peer, unless another part needs it. */
  readonly release: (nodeId: NodeId) => void;
}
