/** Lists the charts of this node by the names that commands, files and pages use. */
export const chartTitles = {
  channel: 'Channel',
  batch: 'Channels that are opened together',
  htlc: 'HTLC',
  payment: 'Payment',
  forwarding: 'Forwarding',
  invoice: 'Invoice',
  offer: 'Offer',
  request: 'Request for an invoice or a payment',
  payout: 'Payout',
  order: 'Channel order',
  'jit-sale': 'Just-in-time sale',
  peer: 'Peer',
  role: 'Role of a machine in failover',
  'peer-copy': 'Copy of the backup at a peer',
  'bitcoin-peer': 'Bitcoin peer of a light node',
  'light-chain': 'Chain of a light node',
  'nostr-relay': 'Nostr relay',
  credit: 'Credit of a paywall',
  tip: 'Tip',
  'liquidity-purchase': 'Purchase of a channel',
  'stream-payer': 'Stream channel of its payer',
  'stream-payee': 'Stream channel of its payee',
  'tower-link': 'Link to an own tower',
  'client-session': 'Sessions at a tower of somebody else',
  'watched-channel': 'Channel that a tower watches',
  'guest-session': 'Session of a guest at a tower',
  'guest-match': 'Breach that a tower punishes for a guest',
  'balance-output': 'Output that pays a balance',
  'htlc-output': 'Output of an HTLC',
  'revoked-output': 'Output of a revoked commitment',
  'anchor-output': 'Output of an anchor',
  'no-output': 'HTLC without an output',
} as const;

export type ChartName = keyof typeof chartTitles;

export const chartNames = Object.keys(chartTitles) as readonly ChartName[];
