/** Interfaces for views that read little of a node, so that a caller or a test can give just that. */
import type { Sweeper } from '../../bitcoin/sweep/sweeper.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { UnverifiedChannels } from '../../lightning/channels/unverified-channels.ts';
import type { FeeReserve } from '../../lightning/fees/fee-reserve.ts';
import type { PeerAliases } from '../../lightning/gossip/peer-aliases.ts';
import type { GossipStore } from '../../lightning/gossip/store.ts';
import type { LightningOptions } from '../../lightning/options.ts';
import type { PeerManager } from '../../lightning/peers/peer-manager.ts';

/** The names that other nodes give themselves. */
export interface NodeNames {
  readonly gossip: { readonly store: Pick<GossipStore, 'alias'> };
  /** Without this, only the nodes in gossip have names. */
  readonly peerAliases?: Pick<PeerAliases, 'get'>;
}

/** The node's channels, both live ones and those that are over. */
export interface OwnChannels {
  readonly channels: Pick<ChannelManager, 'all' | 'get' | 'isFrozen'>;
  readonly channelStore: Pick<ChannelStore, 'indexes' | 'loadIfSound' | 'journal' | 'journalHead'>;
}

/** These parts know the progress and cost of each channel's on-chain resolution. */
export interface EndingParts extends OwnChannels, NodeNames {
  readonly height: number;
  readonly options: Pick<LightningOptions, 'channelPolicy'>;
  readonly unverifiedChannels: Pick<UnverifiedChannels, 'stateOf'>;
  readonly peers: Pick<PeerManager, 'features' | 'isUp'>;
  readonly reserve: Pick<FeeReserve, 'maxUnbackedSat'>;
  readonly sweeper: Pick<Sweeper, 'status' | 'isPostponed'>;
  readonly wallet: Pick<Wallet, 'history' | 'listTransactions' | 'owns' | 'cpfpTransaction'>;
}
