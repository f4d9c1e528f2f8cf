/** Lists the core's commands, by what people want to do. */
import { harmless } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { commands, type Given } from '../command.ts';
import { csv } from '../csv/option.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import { followFeed } from '../feed.ts';
import { PAYS_ADDRESS } from '../links.ts';
import { addToList } from '../list-option.ts';
import { renderBackup, renderPeerBackups } from '../render/backup.ts';
import { renderChannels, renderJournal, renderQuiescent } from '../render/channels.ts';
import { renderCode } from '../render/codes.ts';
import { renderFeed } from '../render/feed.ts';
import { renderSignature, renderSigner } from '../render/messages.ts';
import { renderMoment } from '../render/moment.ts';
import { shortNodeName } from '../render/names.ts';
import {
  briefInfo,
  renderConnected,
  renderGraph,
  renderInfo,
  renderLabel,
  renderPeers,
  renderStop,
} from '../render/node.ts';
import {
  renderCollected,
  renderFetched,
  renderOffer,
  renderOffers,
  renderPayout,
  renderPayouts,
} from '../render/offers.ts';
import { briefForwards, briefOverview, renderForwards, renderOverview } from '../render/overview.ts';
import {
  briefPayment,
  hopIds,
  renderEvidence,
  renderInvoice,
  renderOrder,
  renderPayment,
  renderPayments,
  renderResolvedInvoice,
} from '../render/payments.ts';
import { briefPending, renderPending } from '../render/pending.ts';
import { renderProbes } from '../render/probes.ts';
import { renderRate } from '../render/rates.ts';
import { renderDnsRecord, renderReceive } from '../render/receive.ts';
import { renderMatches } from '../render/search.ts';
import { renderSequence } from '../render/sequence.ts';
import { renderStreamPayment, renderStreams } from '../render/streams.ts';
import { renderTips } from '../render/tips.ts';
import { renderRevoked, renderTokens } from '../render/tokens.ts';
import { renderChecks, renderRemoved, renderTowers } from '../render/towers.ts';
import { renderPurchases, renderSales } from '../render/trade.ts';
import {
  briefBalance,
  renderBalance,
  renderBump,
  renderEstimate,
  renderConfirmedLoss,
  renderFrozen,
  renderMerge,
  renderTransactions,
  renderUtxos,
} from '../render/wallet.ts';
import { channel, close, open, openmany, splice, suggest } from './channels.ts';
import {
  invoices,
  keysend,
  noteInbound,
  offer,
  pay,
  payhash,
  probe,
  rebalance,
  refund,
  route,
  sendroute,
} from './payments.ts';
import { setpolicy } from './setpolicy.ts';
import { addtower, checkTowers } from './towers.ts';
import { withdraw } from './withdraw.ts';

export const coreCommands = [
  commands({
    topic: { word: 'start', title: 'To start' },
    groups: { demo: 'Try what Runnel is for, with play money' },
    entries: {
      init: async () => (await import('../local/init.ts')).initVerb,
      join: async () => (await import('../local/invitation-verbs.ts')).joinVerb,
      daemon: 'program',
      cluster: 'program',
      playground: async () => (await import('../local/playground.ts')).playgroundVerb,
      chain: 'program',
      'demo checkout': 'program',
      'demo shop': 'program',
      'demo radio': 'program',
    },
  }),
  commands({
    topic: { word: 'node', title: 'The node' },
    entries: {
      getinfo: { text: renderInfo, brief: briefInfo },
      overview: { text: renderOverview, brief: briefOverview },
      doctor: async () => (await import('../local/doctor.ts')).doctorVerb,
      search: { text: renderMatches },
      dashboard: async () => (await import('../local/dashboard.ts')).dashboardVerb,
      debuglevel: { text: ({ level }) => `log level ${level}` },
      stop: { text: renderStop },
      passphrase: async () => (await import('../local/passphrase.ts')).passphraseVerb,
      service: async () => (await import('../local/service.ts')).serviceVerb,
    },
  }),
  commands({
    topic: { word: 'wallet', title: 'The wallet' },
    entries: {
      newaddress: {
        text: ({ address }) => address,
        after({ reused, addressWarning, depositNote }, { note }) {
          if (depositNote !== undefined) note(`Note: ${harmless(depositNote)}.\n`);
          if (addressWarning !== undefined) note(`Warning: ${harmless(addressWarning)}.\n`);
          if (reused === true)
            note('This address is reused: a new address would exceed the gap limit, so a restore would miss it.\n');
        },
      },
      descriptors: { text: ({ descriptors }) => descriptors.map(({ descriptor }) => descriptor).join('\n') },
      balance: { text: renderBalance, brief: briefBalance },
      utxos: { text: renderUtxos },
      freezeutxo: { text: renderFrozen('Frozen') },
      unfreezeutxo: { text: renderFrozen('Unfrozen') },
      confirmloss: { text: renderConfirmedLoss },
      transactions: { text: renderTransactions, options: { csv } },
      withdraw,
      consolidate: {
        text: renderMerge,
        fee: ({ belowSat, feeratePerKw }) => ({ action: 'consolidate', belowSat, feeratePerKw }),
      },
      bumpfee: { text: renderBump, fee: (input) => ({ action: 'bumpfee', ...input }) },
      estimatefee: { text: renderEstimate, link: PAYS_ADDRESS },
      labeltx: { text: renderLabel },
    },
  }),
  commands({
    topic: { word: 'peers', title: 'Peers' },
    entries: {
      connect: { text: renderConnected, arrange: splitAddress },
      disconnect: { text: () => 'disconnected' },
      peers: { text: renderPeers },
      invite: async () => (await import('../local/invitation-verbs.ts')).inviteVerb,
    },
  }),
  commands({
    topic: { word: 'channels', title: 'Channels' },
    entries: {
      open,
      openmany,
      suggest,
      channels: { text: renderChannels },
      channel,
      setpolicy,
      quiesce: { text: renderQuiescent },
      close,
      pending: { text: renderPending, brief: briefPending },
    },
  }),
  commands({
    topic: { word: 'splicing', title: 'Resizing a channel' },
    groups: { splice: 'Resize a channel while it stays open' },
    entries: { spliceIn: splice('spliceIn'), spliceOut: { ...splice('spliceOut'), link: PAYS_ADDRESS } },
  }),
  commands({
    topic: { word: 'receiving', title: 'Receiving' },
    entries: {
      invoice: { text: renderInvoice, after: noteInbound },
      invoices,
      order: { text: renderOrder, after: noteInbound },
      holdinvoice: { text: renderInvoice, after: noteInbound },
      settleinvoice: { text: renderResolvedInvoice },
      cancelinvoice: { text: renderResolvedInvoice },
      refund,
    },
  }),
  commands({
    topic: { word: 'prices', title: 'Prices in other currencies' },
    entries: { rate: { text: renderRate }, acceptrate: { text: renderRate } },
  }),
  commands({
    topic: { word: 'paying', title: 'Paying' },
    entries: {
      decode: {
        text: renderCode,
        link: {
          field: 'invoice',
          way: 'lightning',
          instead: 'which `runnel pay` will pay, since the invoice or offer has no amount',
        },
        // Whoever decodes a link wants to see what it says, however wrong that is.
        neverAsks: true,
      },
      pay,
      keysend,
      payments: { text: renderPayments, options: { csv } },
      payment: { text: renderPayment, brief: briefPayment, nodeIds: hopIds, evidence: renderEvidence },
      label: { text: renderLabel },
      rebalance,
      tip: { text: renderTips },
      tips: { text: renderTips },
      canceltips: { text: renderTips },
    },
  }),
  commands({
    topic: { word: 'offers', title: 'Offers and payouts' },
    entries: {
      offer,
      offers: { text: renderOffers },
      disableoffer: { text: renderOffer, after: noteInbound },
      fetchinvoice: { text: renderFetched, link: { field: 'offer', way: 'offer' } },
      payout: { text: renderPayout },
      payouts: { text: renderPayouts },
      cancelpayout: { text: renderPayout },
      sendinvoice: { text: renderCollected },
    },
  }),
  commands({
    topic: { word: 'http', title: 'Buying and selling by HTTP' },
    groups: {
      paywall: "Move a paywall's credit to PostgreSQL",
      stream: 'Open and close stream channels, through which a payment is one signature',
    },
    entries: {
      fetch: async () => (await import('../local/fetch.ts')).fetchVerb,
      proxy: async () => (await import('../local/proxy.ts')).proxyVerb,
      'paywall import': async () => (await import('../local/paywall-import.ts')).paywallImportVerb,
      purchases: { text: renderPurchases, options: { csv } },
      sales: { text: renderSales, options: { csv } },
      streams: { text: renderStreams },
      'stream open': async () => (await import('../local/stream-verbs.ts')).streamOpenVerb,
      paystream: { text: renderStreamPayment },
      'stream close': async () => (await import('../local/stream-verbs.ts')).streamCloseVerb,
      streampurse: { text: ({ purse }) => purse },
      streamproof: { text: ({ proof }) => proof },
    },
  }),
  commands({
    topic: { word: 'links', title: 'Links, QR codes and addresses' },
    entries: {
      receive: { text: renderReceive, after: noteInbound },
      qr: async () => (await import('../local/qr.ts')).qrVerb,
      dnsrecord: { text: renderDnsRecord },
    },
  }),
  commands({
    topic: { word: 'events', title: 'Event log' },
    entries: {
      feed: {
        text: renderFeed,
        options: {
          follow: {
            help: 'Keep printing events as they happen, until Ctrl-C',
            run: ({ client, input, json, surroundings }) => followFeed(client, input, json, surroundings.out),
          },
        },
      },
    },
  }),
  commands({
    topic: { word: 'routes', title: 'Routes and fees' },
    entries: {
      route,
      sendroute,
      payhash,
      probe,
      probes: { text: renderProbes },
      graph: { text: renderGraph },
      forwards: {
        text: renderForwards,
        brief: briefForwards,
        channelIds: ({ forwards }) =>
          forwards.flatMap(({ incoming, outgoing }) =>
            [incoming, outgoing].flatMap(({ channelId }) => channelId ?? []),
          ),
        peerName: shortNodeName,
        options: { csv },
      },
    },
  }),
  commands({
    topic: { word: 'signing', title: 'Signed messages' },
    entries: {
      signmessage: { text: renderSignature },
      verifymessage: { text: renderSigner, after: checkSignature },
      payerproof: {
        text: ({ proof }) => proof,
        // The API takes the parts of a payer proof as one text with commas.
        read: { show: (text, _, earlier) => addToList(text, earlier) },
      },
    },
  }),
  commands({
    topic: { word: 'backups', title: 'Backups' },
    groups: { backup: 'Export or check the backup of the channels' },
    entries: {
      exportbackup: { text: ({ backup }) => backup.trimEnd() },
      verifybackup: { text: renderBackup },
      peerbackups: { text: renderPeerBackups },
    },
  }),
  commands({
    topic: { word: 'towers', title: 'Watchtowers' },
    groups: {
      tower: 'Use watchtowers that punish cheaters while this node is offline, or run one (`runneld --tower`)',
    },
    entries: {
      towers: { text: renderTowers },
      addtower,
      checktowers: { text: renderChecks, after: checkTowers },
      removetower: { text: renderRemoved },
    },
  }),
  commands({
    topic: { word: 'access', title: 'Access' },
    groups: { token: 'Make, list and revoke restricted tokens, for shops, apps and Prometheus' },
    entries: {
      createtoken: { text: ({ token }) => token },
      tokens: { text: renderTokens },
      showtoken: {
        text: ({ token }) =>
          token === undefined ? 'This token has all permissions.' : renderTokens({ tokens: [token] }),
      },
      revoketoken: { text: renderRevoked },
    },
  }),
  commands({
    topic: { word: 'audits', title: 'Journals and audits' },
    entries: { journal: { text: renderJournal }, moment: { text: renderMoment }, sequence: { text: renderSequence } },
  }),
  commands({
    topic: { word: 'testing', title: 'Testing' },
    entries: { simulate: async () => (await import('../local/simulate.ts')).simulateVerb },
  }),
  commands({
    topic: { word: 'charts', title: 'Statecharts' },
    entries: { statechart: async () => (await import('../local/statechart.ts')).statechartVerb },
  }),
  commands({
    topic: { word: 'shell', title: 'The shell' },
    entries: { completion: async () => (await import('../completion/completion.ts')).completionVerb },
  }),
] as const;

/** Splits `<node id>@<address>`, the usual way to write a node. */
function splitAddress(given: Given): Given {
  const { nodeId } = given;
  if (typeof nodeId !== 'string' || given.address !== undefined) return given;
  const at = nodeId.indexOf('@');
  return at < 0 ? given : { ...given, nodeId: nodeId.slice(0, at), address: nodeId.slice(at + 1) };
}

/** Throws unless the signature is valid, so that a script can rely on the exit status. */
function checkSignature({ valid }: Output<'verifymessage'>): void {
  if (valid) return;
  const message = 'the signature is not valid: the text was changed, or another node signed it';
  const hint =
    'if the signer is not in the graph, add its node id: `runnel verifymessage <text> <signature> <node id>`';
  throw new NotDoneError(exitStatus.failed, 'signature_not_valid', message, hint);
}
