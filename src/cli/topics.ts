/**
 * Groups the verbs of `runnel` by what people want to do. Help and documentation show them in this order, and
 * `runnel help <word>` shows one group.
 */
export const topics: readonly (readonly [topic: string, verbs: readonly string[], word: string])[] = [
  [
    'To start',
    ['init', 'daemon', 'cluster', 'playground', 'chain', 'demo checkout', 'demo shop', 'demo radio'],
    'start',
  ],
  [
    'The node',
    ['getinfo', 'overview', 'doctor', 'search', 'dashboard', 'debuglevel', 'stop', 'passphrase', 'service'],
    'node',
  ],
  [
    'The wallet',
    ['newaddress', 'balance', 'utxos', 'transactions', 'withdraw', 'consolidate', 'bumpfee', 'estimatefee', 'labeltx'],
    'wallet',
  ],
  ['Peers', ['connect', 'disconnect', 'peers'], 'peers'],
  ['Channels', ['open', 'open --many', 'channels', 'channel', 'setpolicy', 'quiesce', 'close', 'pending'], 'channels'],
  ['Resizing a channel', ['splice in', 'splice out'], 'splicing'],
  ['Cold funds', ['psbt open', 'psbt send', 'psbt list', 'psbt show', 'psbt cancel', 'cold'], 'cold'],
  ['Inbound liquidity', ['liquidity quotes', 'liquidity buy', 'liquidity list', 'liquidity sales'], 'liquidity'],
  [
    'Being paid',
    ['invoice', 'invoices', 'order', 'holdinvoice', 'settleinvoice', 'cancelinvoice', 'refund'],
    'receiving',
  ],
  ['Prices in other currencies', ['rate', 'acceptrate'], 'prices'],
  [
    'Paying',
    ['decode', 'pay', 'keysend', 'payments', 'payment', 'label', 'rebalance', 'tip', 'tips', 'canceltips'],
    'paying',
  ],
  [
    'Offers and payouts',
    ['offer', 'offers', 'disableoffer', 'fetchinvoice', 'payout', 'payouts', 'cancelpayout', 'sendinvoice'],
    'offers',
  ],
  [
    'Buying and selling by HTTP',
    [
      'fetch',
      'proxy',
      'paywall import',
      'purchases',
      'sales',
      'streams',
      'stream open',
      'stream pay',
      'stream close',
      'stream purse',
      'stream proof',
    ],
    'http',
  ],
  ['Wallet apps', ['nwc create', 'nwc list', 'nwc revoke'], 'apps'],
  ['Links, QR codes and addresses', ['receive', 'qr', 'dnsrecord'], 'links'],
  [
    'Events about money',
    ['feed', 'webhook create', 'webhook list', 'webhook test', 'webhook replay', 'webhook delete'],
    'events',
  ],
  ['Routes and fees', ['route', 'probe', 'probes', 'graph', 'forwards'], 'routes'],
  ['Private messages', ['message', 'inbox', 'reply', 'clearinbox', 'mailaddress'], 'messages'],
  ['Signed messages', ['signmessage', 'verifymessage', 'payerproof'], 'signing'],
  ['Failover', ['move-to-postgres', 'handover', 'confirmstate', 'move-to-sqlite'], 'failover'],
  ['Backups', ['backup export', 'backup verify', 'backup peers'], 'backups'],
  [
    'Watchtowers',
    [
      'towers',
      'tower add',
      'tower check',
      'tower remove',
      'tower invite',
      'tower renew',
      'tower guests',
      'tower uninvite',
    ],
    'towers',
  ],
  ['Access', ['token create', 'token list', 'token show', 'token revoke'], 'access'],
  [
    'Journals and audits',
    ['journal', 'moment', 'sequence', 'audit export', 'audit verify', 'audit compare', 'audit view', 'audit report'],
    'audits',
  ],
  ['Testing', ['simulate'], 'testing'],
  ['Statecharts', ['statechart'], 'charts'],
  ['The shell', ['completion'], 'shell'],
];
