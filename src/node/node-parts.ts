import type { NodeId } from '../../protocols/units.ts';
import type { Towers } from '../cover/towers.ts';
import type { Mail } from '../mail/mail.ts';
import type { OfferHub } from '../offers/offer-hub.ts';
import type { Messenger } from '../onion-messages/messenger.ts';
import type { PaymentHub } from '../payments/hub.ts';
import type { Dispatcher } from '../runtime/dispatcher.ts';
import type { TokenStore } from '../tokens/token-store.ts';
import type { Sales } from '../trade/sales.ts';
import type { PeerStorage } from './backup/peer-storage.ts';
import type { ChainParts } from './chain/create-chain.ts';
import type { ChannelParts } from './channels/create-channels.ts';
import type { NetworkParts } from './network/create-network.ts';
import type { NodeOptions } from './node-options.ts';
import type { PeerStreamParts } from './streams/create-peer-streams.ts';
import type { StreamParts } from './streams/create-streams.ts';

export interface NodeParts extends ChannelParts, ChainParts, NetworkParts, StreamParts, PeerStreamParts {
  readonly options: NodeOptions;
  readonly nodeId: NodeId;
  readonly dispatcher: Dispatcher;
  readonly messenger: Messenger;
  readonly mail: Mail;
  readonly tokens: TokenStore;
  readonly payments: PaymentHub;
  readonly offers: OfferHub;
  readonly sales: Sales;
  readonly peerStorage: PeerStorage;
  readonly towers: Towers;
}
