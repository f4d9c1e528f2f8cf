import { DEFAULT_PEER_SHARES } from '../../../machines/forwarding/peer-share.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Currency } from '../../../protocols/invoice/prefix.ts';
import { nodeName } from '../../api/answers/channels/shown-channel.ts';
import { expiryEntry, paymentEntry } from '../../api/answers/events/feed-events.ts';
import { jamMessage, lossMessage, paymentsEvent, purchaseEvent } from '../../api/answers/events/payment-events.ts';
import type { ChainParts, ChannelParts, CoreParts, NetworkParts, NodeOptions } from '../../api/core-parts.ts';
import { rowNameOf } from '../../common/storage/damaged-rows.ts';
import type { Migration } from '../../common/storage/database.ts';
import { knownNode } from '../../lightning/gossip/known-node.ts';
import { PaymentService } from '../../lightning/payments/payment-service.ts';
import type { Orders } from '../../lightning/payments/receiving/orders.ts';
import type { InvoiceRecord } from '../../lightning/payments/records.ts';
import type { PaymentSenderOptions } from '../../lightning/payments/sending/sender-options.ts';
import { channelDirectory } from '../../lightning/payments/switch/channel-directory.ts';

type Earlier = ChannelParts &
  ChainParts &
  NetworkParts &
  Pick<CoreParts, 'nodeId' | 'dispatcher' | 'tokens' | 'streams' | 'moneyFeed' | 'slots' | 'risk' | 'tasks'> & {
    readonly orders: () => Orders;
  } & Pick<PaymentSenderOptions, 'refusePayment'>;

/** These migrations read both the channel tables and the payment tables, so those tables must be migrated first. */
export const booksMigrations: readonly Migration[] = [
  {
    name: 'channels of the invoices that were paid before',
    sql: `
      INSERT OR IGNORE INTO invoice_channels (channel_index, payment_hash)
        SELECT h.channel_index, h.payment_hash FROM past_htlcs h JOIN invoices i ON i.payment_hash = h.payment_hash
        WHERE h.direction = 'received' AND i.state = 'paid';
    `,
  },
  {
    name: 'times of those invoices',
    sql: `
      UPDATE OR REPLACE invoice_channels SET created_ms = i.created_ms
        FROM invoices i WHERE i.payment_hash = invoice_channels.payment_hash AND invoice_channels.created_ms = 0;
    `,
  },
  {
    name: 'past HTLCs that need a checksum',
    sql: "INSERT INTO compaction SELECT 'past_htlcs', 0, IFNULL(MAX(rowid), 0) FROM past_htlcs;",
  },
  {
    name: 'events of earlier rebalances',
    sql: `
      UPDATE feed_events SET type = IIF(type = 'invoice.paid', 'invoice.transferred', 'payment.transferred')
        WHERE type IN ('invoice.paid', 'payment.succeeded')
          AND subject IN (SELECT payment_hash FROM payments WHERE is_transfer AND state <> 'failed');
    `,
  },
];

/** Returns the currency prefix of invoices on the given chain (BOLT 11, "Human-Readable Part"). */
const currencyOf = (chainName: string): Currency =>
  chainName === 'main' ? 'bc' : chainName === 'regtest' ? 'bcrt' : chainName === 'signet' ? 'tbs' : 'tb';

/**
 * Returns true if the invoice is open, and was requested by an app or a third party. If we lack the inbound liquidity
 * to receive an invoice's amount, we warn whoever requested the invoice. For these invoices the node's owner would not
 * see that warning, so we also raise an alarm.
 */
const isForOthers = ({ status, isTemporary, tokenId }: InvoiceRecord): boolean =>
  status === 'open' && (isTemporary || tokenId !== undefined);

/** Creates the component that sends, receives and forwards payments. */
export function createPayments(options: NodeOptions, earlier: Earlier): PaymentService {
  const { nodeId, dispatcher, tokens, streams, moneyFeed, slots, orders, risk, channels, policies } = earlier;
  const { feed, alarms, wallet, router, peers, gossip, peerAliases, updates, announcements, waking } = earlier;
  const { database, clock, randomBytes, signer, chainName, channelPolicy, events, logger } = options;
  const payments: PaymentService = new PaymentService({
    database,
    tokens,
    refusePayment: earlier.refusePayment,
    jit: () => slots.jit,
    lockedSince: (tokenId, sinceMs) => streams.lockedSince(tokenId, sinceMs),
    clock,
    randomBytes,
    signer: signer.node,
    nodeId,
    currency: currencyOf(chainName),
    chainHash: options.chainHash,
    router,
    isGraphLoading: () => gossip.progress.isLoading,
    losses: earlier.unbackedLimit,
    refusesSpontaneous: options.refusesSpontaneous,
    requiredHooks: options.requiredHooks,
    logger,
    alarms,
    tasks: earlier.tasks,
    peerShares: options.peerShares ?? DEFAULT_PEER_SHARES,
    awaitsPeer: (channelIndex) => waking.isAwaitedAtStart(channelIndex),
    directory: channelDirectory({
      channels,
      policies,
      updates,
      channelPolicy,
      risk,
      reserve: earlier.reserve,
      graph: gossip.store.graph,
      featuresOf(id) {
        const said = peers.features(id);
        return said.length > 0 ? said : (knownNode(gossip.store, id)?.message.features ?? said);
      },
      blockHeight: () => feed.height,
      announceUnusable(channel) {
        if (!waking.isAwaitedAtStart(channel.index)) announcements.disable(channel);
      },
      delayedUpdate: (channelIndex) => announcements.delayed(channelIndex),
      isChainOld: () => waking.isChainOld,
      currentHeight: () => waking.currentHeight(),
    }),
    inTurn: (work, urgency) => dispatcher.inTurn(work, urgency),
    publish(notice) {
      if (notice.type === 'loss')
        alarms.raise('money_lost', notice.key, { message: lossMessage(notice, wallet.feeReserve()) });
      if (notice.type === 'lossAverted') alarms.clear('money_lost', notice.key);
      if (notice.type === 'jam') {
        const message = jamMessage(notice, nodeName({ gossip, peerAliases }, notice.peer));
        alarms.raise('channel_jammed', notice.key, { message, channelIndex: notice.channelIndex });
      }
      if (notice.type === 'jamOver') alarms.clear('channel_jammed', notice.key);
      if (notice.type === 'invoice' && isForOthers(notice.invoice)) slots.inbound.handedOut(notice.invoice);
      const event = paymentsEvent(notice, clock.now(), (id) => nodeName({ gossip, peerAliases }, id));
      if (event !== undefined) events.publish(event);
      if (notice.type !== 'payment' || notice.payment.finishedAtMs === undefined) return;
      const purchase = payments.purchases.get(notice.payment.paymentHash);
      if (purchase !== undefined) events.publish(purchaseEvent(purchase, clock.now()));
    },
    onMoney(change) {
      if (change.type !== 'invoice.expired')
        return moneyFeed.add(() => paymentEntry({ payments, gossip, peerAliases }, change));
      const order = orders().ofInvoice(change.paymentHash);
      if (order !== undefined) moneyFeed.add(() => expiryEntry(payments, order));
    },
    onUnexpected: (unexpected) => logger.warn({ ...unexpected }, 'an actor got an event that it does not handle'),
  });
  database.migrate('books', booksMigrations);
  for (const hash of payments.damagedPayments().map((each) => hexOf(each))) {
    if (options.acceptedDamage?.has(rowNameOf(['payments', hash])) === true) continue;
    const message = `the record of the payment ${hash} is damaged, so the node cannot determine its outcome`;
    alarms.raise('payment_damaged', hash, { message });
  }
  return payments;
}
