/** Groups the verbs of `runnel` by what people want to do. Help and documentation show them in this order. */
export const topics: readonly (readonly [topic: string, verbs: readonly string[]])[] = [
  ['To start', ['daemon', 'cluster', 'chain', 'demo shop', 'demo radio']],
  ['The node', ['getinfo', 'overview', 'dashboard', 'debuglevel', 'stop', 'passphrase', 'service']],
  [
    'The wallet',
    ['newaddress', 'balance', 'utxos', 'transactions', 'withdraw', 'consolidate', 'bumpfee', 'estimatefee', 'labeltx'],
  ],
  ['Peers', ['connect', 'disconnect', 'peers']],
  ['Channels', ['open', 'open --many', 'channels', 'channel', 'setpolicy', 'close', 'pending']],
  ['Being paid', ['invoice', 'invoices', 'holdinvoice', 'settleinvoice', 'cancelinvoice', 'refund']],
  ['Paying', ['decode', 'pay', 'keysend', 'payments', 'payment', 'label', 'rebalance', 'tip', 'tips', 'canceltips']],
  [
    'Buying and selling by HTTP',
    [
      'fetch',
      'purchases',
      'sales',
      'streams',
      'stream open',
      'stream pay',
      'stream close',
      'stream purse',
      'stream proof',
    ],
  ],
  ['Routes and fees', ['route', 'probe', 'probes', 'graph', 'forwards']],
  ['Signed messages', ['signmessage', 'verifymessage']],
  ['Backups', ['backup export', 'backup verify']],
  [
    'Watchtowers',
    ['towers', 'tower add', 'tower check', 'tower remove', 'tower invite', 'tower guests', 'tower uninvite'],
  ],
  ['Access', ['token create', 'token list', 'token show', 'token revoke']],
  ['Journals and audits', ['journal', 'moment', 'audit export', 'audit verify', 'audit compare']],
  ['Statecharts', ['statechart']],
  ['The shell', ['completion']],
];
