import type { NodeId } from '../../protocols/units.ts';
import type { TokenStore } from '../api/tokens/token-store.ts';
import type { Dispatcher } from '../common/runtime/dispatcher.ts';
import type { OfferHub } from '../lightning/offers/offer-hub.ts';
import type { Messenger } from '../lightning/onion-messages/messenger.ts';
import type { Sales } from '../lightning/payments/http-records/sales.ts';
import type { PaymentHub } from '../lightning/payments/hub.ts';
import type { Rates } from '../lightning/rates/rates.ts';
import type { MoneyFeed } from '../services/feed/money-feed.ts';
import type { Webhooks } from '../services/feed/webhooks.ts';
import type { Mail } from '../services/mail/mail.ts';
import type { Towers } from '../services/watchtower/client/towers.ts';
import type { PeerStorage } from './backup/peer-storage.ts';
import type { ChainParts } from './chain/create-chain.ts';
import type { ChannelParts } from './channels/create-channels.ts';
import type { NetworkParts } from './network/create-network.ts';
import type { NodeOptions } from './node-options.ts';
import type { NwcConnections } from './nwc/connections.ts';
import type { PeerStreamParts } from './streams/create-peer-streams.ts';
import type { StreamParts } from './streams/create-streams.ts';

export interface NodeParts extends ChannelParts, ChainParts, NetworkParts, StreamParts, PeerStreamParts {
  readonly options: NodeOptions;
  readonly nodeId: NodeId;
  readonly dispatcher: Dispatcher;
  readonly messenger: Messenger;
  readonly mail: Mail;
  readonly nwc: NwcConnections;
  readonly tokens: TokenStore;
  readonly payments: PaymentHub;
  readonly rates: Rates;
  readonly offers: OfferHub;
  readonly sales: Sales;
  readonly moneyFeed: MoneyFeed;
  readonly webhooks: Webhooks;
  readonly peerStorage: PeerStorage;
  readonly towers: Towers;
}
