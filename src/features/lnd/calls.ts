/** The one table of the calls that Runnel serves. */
import { blockCalls } from './calls/blocks.ts';
import { channelChangeCalls } from './calls/channels-changes.ts';
import { channelCalls } from './calls/channels.ts';
import { forwardingCalls } from './calls/forwarding.ts';
import { graphCalls } from './calls/graph.ts';
import { infoCalls } from './calls/info.ts';
import { invoiceCalls } from './calls/invoices.ts';
import { paymentCalls } from './calls/payments.ts';
import { peerCalls } from './calls/peers.ts';
import { walletCalls } from './calls/wallet.ts';
import type { Served } from './method.ts';

export const calls: readonly Served[] = [
  ...infoCalls,
  ...invoiceCalls,
  ...paymentCalls,
  ...channelCalls,
  ...channelChangeCalls,
  ...blockCalls,
  ...peerCalls,
  ...walletCalls,
  ...graphCalls,
  ...forwardingCalls,
];
