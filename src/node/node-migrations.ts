import { tokenMigrations } from '../api/tokens/token-store.ts';
import { sweepMigrations } from '../bitcoin/sweep/sweep-store.ts';
import { walletMigrations } from '../bitcoin/wallet/schema.ts';
import type { Migration } from '../common/storage/database.ts';
import { lastCommitMigrations } from '../common/storage/last-commit.ts';
import { peerBackupMigrations } from '../lightning/backup/peer-backup-store.ts';
import { chainMigrations } from '../lightning/chain/chain-feed.ts';
import { seenCommitmentMigrations } from '../lightning/chain/seen-commitments.ts';
import { contributionMigrations } from '../lightning/channels/opening/contribution-store.ts';
import { channelMigrations } from '../lightning/channels/schema.ts';
import { unverifiedMigrations } from '../lightning/channels/unverified-store.ts';
import { feedMigrations } from '../lightning/feed/schema.ts';
import { reserveMigrations } from '../lightning/fees/reserve-store.ts';
import { updateMigrations } from '../lightning/gossip/own/channel-updates.ts';
import { peerAliasMigrations } from '../lightning/gossip/peer-aliases.ts';
import { gossipMigrations } from '../lightning/gossip/schema.ts';
import { offersMigrations } from '../lightning/offers/schema.ts';
import { tradeMigrations } from '../lightning/payments/http-records/schema.ts';
import { orderMigrations } from '../lightning/payments/receiving/orders.ts';
import { alternativeMigrations } from '../lightning/payments/sending/alternatives.ts';
import { paymentKeyMigrations } from '../lightning/payments/sending/idempotency-keys.ts';
import { labelMigrations } from '../lightning/payments/storage/labels.ts';
import { paymentsMigrations } from '../lightning/payments/storage/schema.ts';
import { tipMigrations } from '../lightning/payments/tips/tip-store.ts';
import { blobMigrations } from '../lightning/peers/held-blobs.ts';
import { peerMigrations } from '../lightning/peers/peer-store.ts';
import { policyMigrations } from '../lightning/policies/forwarding-policies.ts';
import { rateMigrations } from '../lightning/rates/rate-store.ts';
import { liquidityMigrations } from '../lightning/routing/liquidity/liquidity-store.ts';
import { streamMigrations } from '../lightning/streams/stream-store.ts';
import { lndTowerMigrations } from '../lightning/towers/lnd/schema.ts';
import { towerMigrations } from '../lightning/towers/tower-store.ts';
import { booksMigrations } from './create/payments.ts';

/** The migrations of all core components, keyed by component name and listed in the order in which they run. */
export const CORE_MIGRATIONS: Readonly<Record<string, readonly Migration[]>> = {
  feed: feedMigrations,
  'last commit': lastCommitMigrations,
  channels: channelMigrations,
  forwarding_policies: policyMigrations,
  streams: streamMigrations,
  wallet: walletMigrations,
  chain: chainMigrations,
  'fee reserve': reserveMigrations,
  sweep: sweepMigrations,
  'seen commitments': seenCommitmentMigrations,
  peers: peerMigrations,
  'peer aliases': peerAliasMigrations,
  gossip: gossipMigrations,
  channel_updates: updateMigrations,
  liquidity: liquidityMigrations,
  tokens: tokenMigrations,
  payments: paymentsMigrations,
  labels: labelMigrations,
  trade: tradeMigrations,
  tips: tipMigrations,
  'payment keys': paymentKeyMigrations,
  'payment alternatives': alternativeMigrations,
  books: booksMigrations,
  rates: rateMigrations,
  contributions: contributionMigrations,
  doubts: unverifiedMigrations,
  offers: offersMigrations,
  orders: orderMigrations,
  'backup copies': peerBackupMigrations,
  'peer storage': blobMigrations,
  towers: towerMigrations,
  'lnd-towers': lndTowerMigrations,
};
