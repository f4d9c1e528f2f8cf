import type { NodeId } from '../../../protocols/units.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { LspsLink } from '../../lightning/lsps/lsps-link.ts';
import type { PaymentHub } from '../../lightning/payments/hub.ts';
import type { RiskAccount } from '../../lightning/risk/risk-account.ts';
import type { ChainParts } from '../../node/create/chain.ts';
import type { ChannelParts } from '../../node/create/channels.ts';
import type { NetworkParts } from '../../node/create/network.ts';
import type { Own } from '../../node/feature.ts';
import type { NodeOptions } from '../../node/node-options.ts';
import type * as contract from './contract.ts';
import type { BuyingSettings } from './settings.ts';

/** The buyer uses these parts of the node. */
export interface BuyerParts
  extends
    Pick<ChannelParts, 'channels'>,
    Pick<ChainParts, 'feed' | 'reserve' | 'trustedFundings'>,
    Pick<NetworkParts, 'peers' | 'chosenPeers' | 'gossip' | 'graph' | 'updates' | 'waking'>,
    Pick<NodeOptions, 'database' | 'clock' | 'chain' | 'channelPolicy' | 'logger'> {
  readonly nodeId: NodeId;
  readonly alarms: Own<typeof contract>['alarms'];
  readonly settings: BuyingSettings;
  readonly dispatcher: Dispatcher;
  readonly tasks: Tasks;
  readonly payments: PaymentHub;
  readonly lsps: LspsLink;
  readonly risk: Pick<RiskAccount, 'purchaseFault' | 'receivableMsat'>;
  /** Ends the attempts to stay connected to a peer, unless another part needs it. */
  readonly release: (nodeId: NodeId) => void;
}
