/** The one table of the calls that Runnel serves. */
import { backupCalls } from './calls/backups.ts';
import { blockCalls } from './calls/blocks.ts';
import { channelChangeCalls } from './calls/channels-changes.ts';
import { channelCalls } from './calls/channels.ts';
import { forwardingCalls } from './calls/forwarding.ts';
import { graphCalls } from './calls/graph.ts';
import { hookCalls } from './calls/hooks.ts';
import { infoCalls } from './calls/info.ts';
import { invoiceCalls } from './calls/invoices.ts';
import { missionControlCalls } from './calls/mission-control.ts';
import { removedPaymentCalls } from './calls/payments-removed.ts';
import { paymentCalls } from './calls/payments.ts';
import { peerCalls } from './calls/peers.ts';
import { sharedKeyCalls } from './calls/shared-key.ts';
import { sweepCalls } from './calls/sweeps.ts';
import { towerCalls } from './calls/towers.ts';
import { walletKitCalls } from './calls/wallet-kit.ts';
import { walletCalls } from './calls/wallet.ts';
import type { Served } from './method.ts';

export const calls: readonly Served[] = [
  ...infoCalls,
  ...invoiceCalls,
  ...paymentCalls,
  ...removedPaymentCalls,
  ...missionControlCalls,
  ...channelCalls,
  ...channelChangeCalls,
  ...blockCalls,
  ...peerCalls,
  ...walletCalls,
  ...walletKitCalls,
  ...sharedKeyCalls,
  ...backupCalls,
  ...towerCalls,
  ...sweepCalls,
  ...graphCalls,
  ...forwardingCalls,
  ...hookCalls,
];
