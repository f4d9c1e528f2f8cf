/** Lists the parts of a node, which `src/node` makes and the API's answers use. */
import type { Transaction } from 'bitcoinjs-lib';
import type { Msat, NodeId } from '../../protocols/units.ts';
import type { PeerText } from '../../protocols/wire/peer-text.ts';
import type { Chain } from '../bitcoin/chain/chain.ts';
import type { Sweeper } from '../bitcoin/sweep/sweeper.ts';
import type { Wallet } from '../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../common/alarms/alarms.ts';
import type { ChainAlarms } from '../common/alarms/chain-alarms.ts';
import type { Dispatcher } from '../common/runtime/dispatcher.ts';
import type { Gate } from '../common/runtime/gate.ts';
import type { Tasks } from '../common/runtime/tasks.ts';
import type { PaymentsEvent, Turn, TurnParticipant } from '../common/runtime/turn.ts';
import type { Backups, Recovery } from '../lightning/backup/backups.ts';
import type { PeerStorage } from '../lightning/backup/peer-storage.ts';
import type { ChainFeed } from '../lightning/chain/chain-feed.ts';
import type { ChainFollower } from '../lightning/chain/chain-follower.ts';
import type { DepositWatch } from '../lightning/chain/deposit-watch.ts';
import type { DualFundingWatch } from '../lightning/chain/dual-funding-watch.ts';
import type { Funding } from '../lightning/chain/funding.ts';
import type { OnchainResolver } from '../lightning/chain/onchain-resolver.ts';
import type { SpliceAlarms } from '../lightning/chain/splice-alarms.ts';
import type { Waking } from '../lightning/chain/waking.ts';
import type { ZeroConfWatch } from '../lightning/chain/zero-conf-watch.ts';
import type { ChannelManager } from '../lightning/channels/channel-manager.ts';
import type { ChannelInterceptor } from '../lightning/channels/channel-outbox.ts';
import type { ChannelStore } from '../lightning/channels/channel-store.ts';
import type { DisconnectBackoff } from '../lightning/channels/disconnect-backoff.ts';
import type { ChannelAccepter } from '../lightning/channels/opening/channel-accepter.ts';
import type { ChannelOpener } from '../lightning/channels/opening/channel-opener.ts';
import type { SpareScript } from '../lightning/channels/opening/spare-script.ts';
import type { SigningDelay } from '../lightning/channels/signing-delay.ts';
import type { SpliceChecker } from '../lightning/channels/splicing/splice-checker.ts';
import type { Splicer } from '../lightning/channels/splicing/splicer.ts';
import type { UnverifiedChannels } from '../lightning/channels/unverified-channels.ts';
import type { Discovery } from '../lightning/discovery/discovery.ts';
import type { MoneyFeed } from '../lightning/feed/money-feed.ts';
import type { FeeEstimate } from '../lightning/fees/fee-estimate.ts';
import type { FeeReserve } from '../lightning/fees/fee-reserve.ts';
import type { FeeUpdater } from '../lightning/fees/fee-updater.ts';
import type { UnbackedLimit } from '../lightning/fees/unbacked-limit.ts';
import type { Announcer } from '../lightning/gossip/announcer.ts';
import type { GossipService } from '../lightning/gossip/gossip-service.ts';
import type { ChannelUpdates } from '../lightning/gossip/own/channel-updates.ts';
import type { OwnAnnouncements } from '../lightning/gossip/own/own-announcements.ts';
import type { PeerAliases } from '../lightning/gossip/peer-aliases.ts';
import type { ChannelHook } from '../lightning/hooks/channel-hook.ts';
import type { LspsLink } from '../lightning/lsps/lsps-link.ts';
import type { OfferHub } from '../lightning/offers/offer-hub.ts';
import type { Messenger } from '../lightning/onion-messages/messenger.ts';
import type { LightningOptions } from '../lightning/options.ts';
import type { Sales } from '../lightning/payments/http-records/sales.ts';
import type { PaymentService } from '../lightning/payments/payment-service.ts';
import type { Orders } from '../lightning/payments/receiving/orders.ts';
import type { Backlog } from '../lightning/peers/backlog.ts';
import type { PeerLog } from '../lightning/peers/peer-log.ts';
import type { PeerManager } from '../lightning/peers/peer-manager.ts';
import type { BalanceFees } from '../lightning/policies/balance-fees.ts';
import type { ForwardingPolicies } from '../lightning/policies/forwarding-policies.ts';
import type { Rates } from '../lightning/rates/rates.ts';
import type { RiskAccount } from '../lightning/risk/risk-account.ts';
import type { ChannelGraph } from '../lightning/routing/graph/channel-graph.ts';
import type { LiquidityStore } from '../lightning/routing/liquidity/liquidity-store.ts';
import type { MissionControl } from '../lightning/routing/liquidity/mission-control.ts';
import type { Router } from '../lightning/routing/router.ts';
import type { Slots } from '../lightning/slots.ts';
import type { PeerPayer } from '../lightning/streams/peers/peer-payer.ts';
import type { PeerStreams } from '../lightning/streams/peers/peer-streams.ts';
import type { StreamAccepter } from '../lightning/streams/stream-accepter.ts';
import type { StreamAlarms } from '../lightning/streams/stream-alarms.ts';
import type { StreamFunder } from '../lightning/streams/stream-funder.ts';
import type { StreamReports } from '../lightning/streams/stream-reports.ts';
import type { StreamStore } from '../lightning/streams/stream-store.ts';
import type { Streams } from '../lightning/streams/streams.ts';
import type { Towers } from '../lightning/towers/towers.ts';
import type { ChannelEvents } from './answers/events/channel-events.ts';
import type { NodeApi } from './contract.ts';
import type { SignerInfo, TorInfo } from './contract/node.ts';
import type { EventHub } from './events.ts';
import type { TokenStore } from './tokens/token-store.ts';

/** The core of a node needs these things from outside. */
export interface NodeOptions extends LightningOptions {
  /** Hears when the commits of `database` are acknowledged. By default, each one is when it returns. */
  readonly gate?: Gate;
  readonly events: EventHub;
  /** Returns the state of Tor, if the node uses it. Its mode and addresses never change. */
  readonly tor?: (() => TorInfo) | undefined;
  /** Only a gateway of a test network has a bridge, which connects its channels to the stand-in nodes. */
  readonly bridge?: ((node: CoreParts) => HtlcBridge) | undefined;
  /** Present if a validating signer holds the keys that move funds: see `withRemoteSigner`. */
  readonly linkSigner?: ((node: CoreParts) => RemoteSigner) | undefined;
}

/** The node's side of a validating signer. It takes part in each turn. */
export interface RemoteSigner
  extends ChannelInterceptor, Pick<TurnParticipant<never>, 'persist' | 'committed' | 'reset'> {
  /** Connects to the signer, and returns what the node must restore. Only a new node waits until it has an answer. */
  start(recovery: Recovery): Promise<Recovery>;
  stop(): void;
  /** Returns why the signer would not sign a payment of this amount now, if there is a reason. */
  refusePayment(payment: {
    readonly amountMsat: Msat;
    readonly paymentHash: Uint8Array;
  }): { readonly code: string; readonly reason: string } | undefined;
  /** Returns why the signer would not sign this new transaction of the wallet, if the node knows a reason. */
  refuseWithdrawal(transaction: Transaction): { readonly code: string; readonly reason: string } | undefined;
  /**
   * Returns why the node cannot create this many channels now, in words that a peer may read. The feerate is that of a
   * peer's `open_channel`.
   */
  refuseChannels(count: number, feeratePerKw?: number): PeerText | undefined;
  /** Makes the methods refuse what the signer cannot validate. */
  limit<Api extends NodeApi>(api: Api): Api;
  info(): SignerInfo;
}

export interface HtlcBridge {
  /** Called once the channels are restored, and have repeated their notices. */
  start(): void;
  /** Sees each event before the HTLC switch, and returns true if the switch must not see it. */
  takes(event: PaymentsEvent, turn: Turn): boolean;
}

/** The node's channels with their forwarding policies, and the source of their events. */
export interface ChannelParts {
  readonly channelStore: ChannelStore;
  /** The rows of these channels were damaged, and have been made anew from their journals. */
  readonly repairedIndexes: readonly number[];
  readonly channels: ChannelManager;
  readonly channelEvents: ChannelEvents;
  readonly policies: ForwardingPolicies;
}

/**
 * The parts of a node that work with its chain: they follow blocks, hold UTXOs, and get transactions into blocks in
 * time.
 */
export interface ChainParts {
  /** The chain as a start uses it: each question is repeated until there is an answer. */
  readonly startChain: Pick<Chain, 'tip' | 'blockAt'>;
  readonly alarms: Alarms;
  readonly chainAlarms: ChainAlarms;
  readonly wallet: Wallet;
  readonly reserve: FeeReserve;
  readonly unbackedLimit: UnbackedLimit;
  readonly closingScript: SpareScript;
  readonly feed: ChainFeed;
  readonly follower: ChainFollower;
  readonly depositWatch: DepositWatch;
  readonly funding: Funding;
  readonly zeroConfWatch: ZeroConfWatch;
  readonly sweeper: Sweeper;
  readonly onchainResolver: OnchainResolver;
  readonly fees: FeeUpdater;
  readonly feeEstimate: FeeEstimate;
}

/** The node's peers, the network as gossip describes it, and what the node announces of itself. */
export interface NetworkParts {
  readonly peers: PeerManager;
  /** Absent if the node looks for no peers by itself. */
  readonly discovery: Discovery | undefined;
  readonly waking: Waking;
  /** Whether the node has a channel with the peer that cost somebody money. Other peers count as unknown. */
  readonly isKept: (nodeId: NodeId) => boolean;
  /** Whether the connection to the peer serves a channel or a purchase, or the user chose it. */
  readonly isNeeded: (nodeId: NodeId) => boolean;
  readonly backlog: Backlog;
  readonly peerLog: PeerLog;
  /** The peers that the user connected to by their full id. The network also dials peers that nobody chose. */
  readonly chosenPeers: Set<NodeId>;
  readonly opener: ChannelOpener;
  readonly accepter: ChannelAccepter;
  readonly channelHook: ChannelHook;
  readonly backups: Backups;
  readonly graph: ChannelGraph;
  readonly liquidity: MissionControl;
  readonly liquidityStore: LiquidityStore;
  readonly router: Router;
  readonly gossip: GossipService;
  readonly peerAliases: PeerAliases;
  readonly updates: ChannelUpdates;
  readonly announcer: Announcer;
  readonly announcements: OwnAnnouncements;
  readonly balanceFees: BalanceFees;
}

/** The stream channels of a node, as they are on disk. */
export interface StreamRows {
  readonly streamStore: StreamStore;
  readonly streams: Streams;
}

/** What opens stream channels, takes those of others, and hears what they have paid. */
export interface StreamParts extends StreamRows {
  readonly streamFunder: StreamFunder;
  readonly streamAccepter: StreamAccepter;
  readonly streamReports: StreamReports;
  readonly streamAlarms: StreamAlarms;
}

/** These parts pay peers through stream channels, and are paid by them. */
export interface PeerStreamParts {
  readonly peerPayer: PeerPayer;
  readonly peerStreams: PeerStreams;
}

export interface CoreParts extends ChannelParts, ChainParts, NetworkParts, StreamParts, PeerStreamParts {
  readonly options: NodeOptions;
  readonly nodeId: NodeId;
  readonly dispatcher: Dispatcher;
  readonly gate: Gate;
  /** These stop first when the node stops. A part that names its timers takes a `child()`. */
  readonly tasks: Tasks;
  /** This is filled when all parts of the core are made. */
  readonly slots: Slots;
  readonly risk: RiskAccount;
  readonly unverifiedChannels: UnverifiedChannels;
  readonly disconnectBackoff: DisconnectBackoff;
  readonly signingDelay: SigningDelay;
  readonly splicer: Splicer;
  readonly spliceChecker: SpliceChecker;
  readonly dualFundingWatch: DualFundingWatch;
  readonly spliceAlarms: SpliceAlarms;
  readonly messenger: Messenger;
  readonly lsps: LspsLink;
  readonly tokens: TokenStore;
  readonly payments: PaymentService;
  readonly rates: Rates;
  readonly offers: OfferHub;
  readonly orders: Orders;
  readonly sales: Sales;
  readonly moneyFeed: MoneyFeed;
  readonly peerStorage: PeerStorage;
  readonly towers: Towers;
  /** Set when all other parts are made. */
  remoteSigner?: RemoteSigner | undefined;
}

/** The answers see a node as this. A view that also serves other callers names less: see `answers/reads.ts`. */
export interface ApiNode extends CoreParts {
  /** The height of the best block that the node has processed. */
  readonly height: number;
}
