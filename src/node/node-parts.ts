import type { NodeId } from '../../protocols/units.ts';
import type { TokenStore } from '../api/tokens/token-store.ts';
import type { Dispatcher } from '../common/runtime/dispatcher.ts';
import type { Gate } from '../common/runtime/gate.ts';
import type { Tasks } from '../common/runtime/tasks.ts';
import type { PeerStorage } from '../lightning/backup/peer-storage.ts';
import type { SpliceAlarms } from '../lightning/chain/splice-alarms.ts';
import type { Doubts } from '../lightning/channels/doubts.ts';
import type { HangUps } from '../lightning/channels/hang-ups.ts';
import type { SpliceChecker } from '../lightning/channels/splicing/splice-checker.ts';
import type { Splicer } from '../lightning/channels/splicing/splicer.ts';
import type { MoneyFeed } from '../lightning/feed/money-feed.ts';
import type { LspsLink } from '../lightning/lsps/lsps-link.ts';
import type { OfferHub } from '../lightning/offers/offer-hub.ts';
import type { Messenger } from '../lightning/onion-messages/messenger.ts';
import type { Sales } from '../lightning/payments/http-records/sales.ts';
import type { PaymentHub } from '../lightning/payments/hub.ts';
import type { Orders } from '../lightning/payments/orders.ts';
import type { Rates } from '../lightning/rates/rates.ts';
import type { RiskAccount } from '../lightning/risk/risk-account.ts';
import type { Slots } from '../lightning/slots.ts';
import type { Towers } from '../lightning/towers/towers.ts';
import type { ChainParts } from './create/chain.ts';
import type { ChannelParts } from './create/channels.ts';
import type { NetworkParts } from './create/network.ts';
import type { PeerStreamParts } from './create/peer-streams.ts';
import type { StreamParts } from './create/streams.ts';
import type { AnyFeature } from './feature.ts';
import type { NodeOptions } from './node-options.ts';

export interface NodeParts extends ChannelParts, ChainParts, NetworkParts, StreamParts, PeerStreamParts {
  readonly options: NodeOptions;
  readonly nodeId: NodeId;
  readonly dispatcher: Dispatcher;
  readonly gate: Gate;
  /** These stop first when the node stops. A part that names its timers takes a `child()`. */
  readonly tasks: Tasks;
  /** These two are filled when all parts of the core are made. */
  readonly features: Readonly<Record<string, ReturnType<AnyFeature['create']>>>;
  readonly slots: Slots;
  readonly risk: RiskAccount;
  readonly doubts: Doubts;
  readonly hangUps: HangUps;
  readonly splicer: Splicer;
  readonly spliceChecker: SpliceChecker;
  readonly spliceAlarms: SpliceAlarms;
  readonly messenger: Messenger;
  readonly lsps: LspsLink;
  readonly tokens: TokenStore;
  readonly payments: PaymentHub;
  readonly rates: Rates;
  readonly offers: OfferHub;
  readonly orders: Orders;
  readonly sales: Sales;
  readonly moneyFeed: MoneyFeed;
  readonly peerStorage: PeerStorage;
  readonly towers: Towers;
}
