import { copyMigrations } from '../../backup/copy-store.ts';
import { channelMigrations } from '../../channels/schema.ts';
import { lndTowerMigrations } from '../../cover/lnd/schema.ts';
import { towerMigrations } from '../../cover/tower-store.ts';
import { gossipMigrations } from '../../gossip/schema.ts';
import { mailMigrations } from '../../mail/inbox.ts';
import { chainMigrations } from '../../node/chain/chain-feed.ts';
import { updateMigrations } from '../../node/network/channel-updates.ts';
import { booksMigrations } from '../../node/payments/create-payments.ts';
import { policyMigrations } from '../../node/policies/forwarding-policies.ts';
import { offersMigrations } from '../../offers/schema.ts';
import { labelMigrations } from '../../payments/labels.ts';
import { paymentKeyMigrations } from '../../payments/payment-keys.ts';
import { paymentsMigrations } from '../../payments/schema.ts';
import { blobMigrations } from '../../peers/held-blobs.ts';
import { peerMigrations } from '../../peers/peer-store.ts';
import { liquidityMigrations } from '../../routing/liquidity/liquidity-store.ts';
import type { Migration } from '../../storage/database.ts';
import { streamMigrations } from '../../streams/stream-store.ts';
import { sweepMigrations } from '../../sweep/sweep-store.ts';
import { tipMigrations } from '../../tips/tip-store.ts';
import { tokenMigrations } from '../../tokens/token-store.ts';
import { tradeMigrations } from '../../trade/schema.ts';
import { walletMigrations } from '../../wallet/schema.ts';

/**
 * Lists the migrations that a node runs at its start, by component and in its order. Simulated nodes begin with a copy
 * of their result, since running them for each would cost a third of a mesh's start.
 */
export const NODE_MIGRATIONS: Readonly<Record<string, readonly Migration[]>> = {
  channels: channelMigrations,
  forwarding_policies: policyMigrations,
  streams: streamMigrations,
  wallet: walletMigrations,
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
  mail: mailMigrations,
  offers: offersMigrations,
  'backup copies': copyMigrations,
  'peer storage': blobMigrations,
  towers: towerMigrations,
  'lnd-towers': lndTowerMigrations,
};
