/** Lists every chart of this node. */
import type { AnyStateMachine } from 'xstate';
import { walk, type Chart } from './model.ts';
import { chartTitles, type ChartName } from './names.ts';

const outputCharts = () => import('../../../machines/onchain/output-charts.ts');

/** A machine is imported only when it is needed, since that of the channel loads all of the cryptography. */
const machines: Readonly<Record<ChartName, () => Promise<AnyStateMachine>>> = {
  channel: async () => (await import('../../../machines/channel/channel.machine.ts')).channelMachine,
  doubt: async () => (await import('../../../machines/doubt/doubt.machine.ts')).doubtMachine,
  batch: async () => (await import('../../../machines/batch/batch.machine.ts')).batchMachine,
  interactive: async () => (await import('../../../machines/interactive/interactive.machine.ts')).interactiveMachine,
  htlc: async () => (await import('../../../machines/htlc/htlc.machine.ts')).htlcMachine,
  payment: async () => (await import('../../../machines/payment/payment.machine.ts')).paymentMachine,
  forwarding: async () => (await import('../../../machines/forwarding/forwarding.machine.ts')).forwardingMachine,
  invoice: async () => (await import('../../../machines/invoice/invoice.machine.ts')).invoiceMachine,
  offer: async () => (await import('../../../machines/offer/offer.machine.ts')).offerMachine,
  request: async () => (await import('../../../machines/offer/request.machine.ts')).requestMachine,
  payout: async () => (await import('../../../machines/offer/payout.machine.ts')).payoutMachine,
  'withdraw-link': async () => (await import('../../../machines/lnurl/withdraw-link.machine.ts')).withdrawLinkMachine,
  order: async () => (await import('../../../machines/liquidity/order.machine.ts')).orderMachine,
  'jit-sale': async () => (await import('../../../machines/liquidity/jit-sale.machine.ts')).jitSaleMachine,
  peer: async () => (await import('../../../machines/peer/peer.machine.ts')).peerMachine,
  discovery: async () => (await import('../../../machines/discovery/discovery.machine.ts')).discoveryMachine,
  waking: async () => (await import('../../../machines/waking/waking.machine.ts')).wakingMachine,
  role: async () => (await import('../../../machines/failover/role.machine.ts')).roleMachine,
  'signer-link': async () => (await import('../../../machines/signer/link.machine.ts')).signerLinkMachine,
  'signer-custody': async () => (await import('../../../machines/signer/custody.machine.ts')).custodyMachine,
  'peer-copy': async () => (await import('../../../machines/backup/peer-storage.machine.ts')).peerStorageMachine,
  'bitcoin-peer': async () => (await import('../../../machines/light/bitcoin-peer.machine.ts')).bitcoinPeerMachine,
  'light-chain': async () => (await import('../../../machines/light/light-chain.machine.ts')).lightChainMachine,
  'nostr-relay': async () => (await import('../../../machines/nwc/relay-link.machine.ts')).relayLinkMachine,
  credit: async () => (await import('../../../machines/credit/credit.machine.ts')).creditMachine,
  tip: async () => (await import('../../../machines/tip/tip.machine.ts')).tipMachine,
  'liquidity-purchase': async () => (await import('../../../machines/liquidity/purchase.machine.ts')).purchaseMachine,
  'stream-payer': async () => (await import('../../../machines/stream/stream-payer.machine.ts')).streamPayerMachine,
  'stream-payee': async () => (await import('../../../machines/stream/stream-payee.machine.ts')).streamPayeeMachine,
  'tower-link': async () => (await import('../../../machines/tower/tower-link.machine.ts')).towerLinkMachine,
  'client-session': async () =>
    (await import('../../../machines/tower/client-session.machine.ts')).clientSessionMachine,
  'watched-channel': async () =>
    (await import('../../../machines/tower/watched-channel.machine.ts')).watchedChannelMachine,
  'guest-session': async () => (await import('../../../machines/tower/server-session.machine.ts')).serverSessionMachine,
  'guest-match': async () => (await import('../../../machines/tower/client-breach.machine.ts')).clientBreachMachine,
  'balance-output': async () => (await outputCharts()).balanceChart,
  'htlc-output': async () => (await outputCharts()).htlcChart,
  'revoked-output': async () => (await outputCharts()).penaltyChart,
  'anchor-output': async () => (await outputCharts()).anchorChart,
  'no-output': async () => (await outputCharts()).noOutputChart,
};

/** Returns the machine that the node runs. */
export function machineOf(name: ChartName): Promise<AnyStateMachine> {
  return machines[name]();
}

/** Returns the chart of this name, read off its machine. */
export async function chartOf(name: ChartName): Promise<Chart> {
  return walk(name, chartTitles[name], await machineOf(name));
}
