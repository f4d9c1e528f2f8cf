import { tokenMigrations } from '../api/tokens/token-store.ts';
import { sweepMigrations } from '../bitcoin/sweep/sweep-store.ts';
import { walletMigrations } from '../bitcoin/wallet/schema.ts';
import type { Migration } from '../common/storage/database.ts';
import { lastCommitMigrations } from '../common/storage/last-commit.ts';
import { copyMigrations } from '../lightning/backup/copy-store.ts';
import { doubtMigrations } from '../lightning/channels/doubt-store.ts';
import { channelMigrations } from '../lightning/channels/schema.ts';
import { gossipMigrations } from '../lightning/gossip/schema.ts';
import { offersMigrations } from '../lightning/offers/schema.ts';
import { tradeMigrations } from '../lightning/payments/http-records/schema.ts';
import { labelMigrations } from '../lightning/payments/labels.ts';
import { orderMigrations } from '../lightning/payments/orders.ts';
import { paymentKeyMigrations } from '../lightning/payments/payment-keys.ts';
import { paymentsMigrations } from '../lightning/payments/schema.ts';
import { tipMigrations } from '../lightning/payments/tips/tip-store.ts';
import { blobMigrations } from '../lightning/peers/held-blobs.ts';
import { peerMigrations } from '../lightning/peers/peer-store.ts';
import { rateMigrations } from '../lightning/rates/rate-store.ts';
import { liquidityMigrations } from '../lightning/routing/liquidity/liquidity-store.ts';
import { feedMigrations } from '../services/feed/schema.ts';
import { mailMigrations } from '../services/mail/inbox.ts';
import { streamMigrations } from '../services/stream-channels/stream-store.ts';
import { lndTowerMigrations } from '../services/watchtower/client/lnd/schema.ts';
import { towerMigrations } from '../services/watchtower/client/tower-store.ts';
import { chainMigrations } from './chain/chain-feed.ts';
import { outsideMigrations } from './cold/outside-store.ts';
import { buyingMigrations } from './liquidity/buying/schema.ts';
import { saleMigrations } from './liquidity/selling/sale-store.ts';
import { updateMigrations } from './network/channel-updates.ts';
import { nwcMigrations } from './nwc/store.ts';
import { booksMigrations } from './payments/create-payments.ts';
import { policyMigrations } from './policies/forwarding-policies.ts';

/**
 * Lists the migrations that a node runs at its start, by component and in its order. A standby tells by them whether it
 * could run the node. Simulated nodes begin with a copy of their result, since running them for each would cost a third
 * of a mesh's start.
 */
export const NODE_MIGRATIONS: Readonly<Record<string, readonly Migration[]>> = {
  feed: feedMigrations,
  'last commit': lastCommitMigrations,
  channels: channelMigrations,
  forwarding_policies: policyMigrations,
  streams: streamMigrations,
  wallet: walletMigrations,
  'outside fundings': outsideMigrations,
  chain: chainMigrations,
  sweep: sweepMigrations,
  peers: peerMigrations,
  gossip: gossipMigrations,
  channel_updates: updateMigrations,
  liquidity: liquidityMigrations,
  tokens: tokenMigrations,
  payments: paymentsMigrations,
  labels: labelMigrations,
  trade: tradeMigrations,
  tips: tipMigrations,
  'payment keys': paymentKeyMigrations,
  books: booksMigrations,
  rates: rateMigrations,
  doubts: doubtMigrations,
  mail: mailMigrations,
  nwc: nwcMigrations,
  offers: offersMigrations,
  orders: orderMigrations,
  'backup copies': copyMigrations,
  'peer storage': blobMigrations,
  towers: towerMigrations,
  'lnd-towers': lndTowerMigrations,
  'liquidity sales': saleMigrations,
  buying: buyingMigrations,
};
