/**
 * Declares every key of the daemon's configuration once. Its place in `runneld.toml`, its environment variable, its
 * flag, its check, its default and its help all come from here.
 */
import { z } from 'zod';
import { DEFAULT_UPDATE_RATE } from '../../../machines/forwarding/balance-fee.ts';
import { DEFAULT_PEER_SHARES } from '../../../machines/forwarding/peer-share.ts';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { MAX_SATOSHIS } from '../../../protocols/units.ts';
import { TOWER_PORT } from '../../../protocols/watchtower/tower-address.ts';
import { ANCHOR } from '../../adapters/lightning-address/dns/trust-anchors.ts';
import { logLevel } from '../../api/contract/node.ts';
import { addressType } from '../../api/contract/wallet.ts';
import { nodeId } from '../../api/fields.ts';
import {
  integer,
  amount,
  contributions,
  list,
  MESH_EXAMPLE,
  LIGHTNING_EXAMPLE,
  multiaddr,
  hostPort,
  hostName,
  hostWithAnyPort,
  peer,
  ORIGIN_EXAMPLE,
  origin,
  resolver,
  file,
  toggle,
} from '../../api/setting-values.ts';
import { featureSettings } from '../../features/all/contract.ts';
import { defaultJournalLimits } from '../../lightning/channels/journal.ts';
import { hookKinds } from '../../lightning/hooks/hook-point.ts';
import { defaultNetworkLimits } from '../../lightning/network/limits.ts';
import { connectionSettings, relaySettings } from './connection-settings.ts';
import { oneSocket } from './one-socket.ts';
import { postgresSettings } from './postgres-settings.ts';
import { publicSettings } from './public-settings.ts';
import { rateSettings } from './rate-settings.ts';
import { riskSettings } from './risk-settings.ts';
import { torSettings } from './tor-settings.ts';
import { networks } from './written-forms.ts';

const trustAnchor = z
  .string()
  .regex(ANCHOR, { error: 'expected key tag, algorithm, digest type (2 or 4) and digest, with spaces between them' });

/** The keys outside any table of the file come first, then the tables. Descriptions become the help of `runneld`. */
export const configSchema = z.strictObject({
  alias: z
    .string({ error: 'expected text in quotes' })
    // BOLT 7, "The node_announcement Message": the alias has 32 bytes.
    .refine((alias) => new TextEncoder().encode(alias).length <= 32, { error: 'expected at most 32 bytes of UTF-8' })
    .optional()
    .describe('Name that the node announces, at most 32 bytes (default: the first characters of its id)'),
  color: z
    .string({ error: 'expected a colour in quotes, such as "#3399ff"' })
    .overwrite((text) => text.toLowerCase().replace(/^(?=[0-9a-f]{6}$)/, '#'))
    .regex(/^#[0-9a-f]{6}$/, { error: 'expected a colour such as #3399ff' })
    .default('#3399ff')
    .describe('Colour that the node announces'),
  network: z
    .enum(networks, { error: `expected one of ${networks.join(', ')}` })
    .default('regtest')
    .describe(`Bitcoin network: ${networks.join(', ')}`),
  listen: list(multiaddr, 16, MESH_EXAMPLE)
    .default([MESH_EXAMPLE])
    .describe('Addresses to listen on for mesh peers (libp2p), as multiaddrs'),
  announce: list(multiaddr, 16, MESH_EXAMPLE)
    .default([])
    .describe('Mesh addresses to announce to other nodes (default: the addresses listened on)'),
  bootstrap: list(peer, 256, `<node id>@${MESH_EXAMPLE}`)
    .default([])
    .describe('Mesh peers to stay connected to, for the graph and for finding other nodes: <node id>@<multiaddr>'),
  sharedCluster: toggle.describe(
    'For the nodes of a shared cluster on regtest, as `runnel join` makes them: accept any alias as a payee, use relays ' +
      'in private networks, and verify announced channels even as a light node',
  ),
  detoursFile: file
    .optional()
    .describe("For test clusters: file that redirects this node's peer connections through a proxy"),
  givenGraphFile: file
    .optional()
    .describe('For test clusters on regtest: file with the graph of the stand-in nodes, from `runnel cluster --graph`'),
  lightning: z
    .strictObject({
      listen: list(hostPort, 16, LIGHTNING_EXAMPLE)
        .default([LIGHTNING_EXAMPLE])
        .describe('Addresses to listen on for Lightning peers (BOLT 8), as host:port'),
      announce: list(hostPort, 16, LIGHTNING_EXAMPLE)
        // BOLT 7, "The node_announcement Message": a node may announce only one DNS hostname (type 5).
        .refine((all) => all.filter((text) => fromHostPort(text)?.type === 'dns').length <= 1, {
          error: 'expected at most one hostname',
        })
        .refine((all) => all.every((text) => fromHostPort(text)?.port !== 0), { error: 'expected ports other than 0' })
        .default([])
        .describe(
          'Lightning addresses to announce to other nodes, as host:port, or as a host with the port listened on ' +
            '(default: the addresses listened on, if others can reach them)',
        ),
      unlisted: toggle.describe('Announce no Lightning address; the mesh addresses are still announced'),
      noDiscovery: toggle.describe(
        'Do not look for gossip peers (default: outside regtest the node keeps three gossip peers, found through DNS ' +
          'seeds, a built-in list and the graph)',
      ),
      gossipFlushMs: integer(10, 600_000)
        .default(defaultNetworkLimits.gossipFlushMs)
        .describe('Milliseconds between two batches of gossip to Lightning peers'),
    })
    .describe('Lightning peers'),
  tor: torSettings,
  connections: connectionSettings,
  relay: relaySettings,
  refuseSpontaneous: toggle.describe('Fail keysend and AMP payments for which the node has issued no invoice'),
  legacyClose: toggle.describe(
    'Do not offer option_simple_close: cooperative closes use closing_signed, and the channel opener pays the fee',
  ),
  apiPort: integer(0, 65_535).default(9737).describe('Port of the API on 127.0.0.1; 0 picks any free port'),
  apiOrigins: list(origin, 64, ORIGIN_EXAMPLE)
    .default([])
    .describe(`Origins of web pages that may call the API with a restricted token (CORS), such as ${ORIGIN_EXAMPLE}`),
  remote: z
    .strictObject({
      listen: z
        .array(hostPort)
        .max(16)
        .default([])
        .describe('Addresses at which other machines reach the API and the dashboard, always over TLS, as host:port'),
      names: z
        .array(hostName)
        .max(64)
        .default([])
        .describe('Host names under which other machines reach this node; they are added to the TLS certificate'),
      certificateFile: file
        .optional()
        .describe('Your own TLS certificate, as PEM (default: the node generates one in tls.cert)'),
      keyFile: file.optional().describe('Private key of your own TLS certificate, as PEM'),
    })
    .describe('The API for other machines'),
  public: publicSettings,
  passphraseFile: file.optional().describe('File whose first line is the passphrase that encrypts the seed'),
  chain: z
    .strictObject({
      backend: z
        .enum(['p2p', 'bitcoind'], { error: 'expected p2p or bitcoind' })
        .optional()
        .describe(
          "Chain backend: p2p (a light node on Bitcoin's network) or bitcoind (default: p2p if chain.peers is set, " +
            'or on signet and mainnet if no bitcoind is configured)',
        ),
      peers: list(hostPort, 32, '192.168.1.5:8333')
        .default([])
        .describe('Connect the p2p backend only to these Bitcoin nodes, as host:port (default: discover eight peers)'),
      signetChallenge: z
        .string()
        .regex(/^([0-9a-f]{2}){1,10000}$/i, { error: 'expected a script in hex, as signetchallenge in bitcoin.conf' })
        .toLowerCase()
        .optional()
        .describe('Challenge of a custom signet, in hex (default: the usual signet, or the one that bitcoind is on)'),
      signetBlockSeconds: integer(1, 86_400)
        .optional()
        .describe('Seconds between the blocks of a custom signet, for the p2p backend (default: 600)'),
      rpcUrl: z
        .url({ protocol: /^http$/, error: 'expected an http URL such as http://127.0.0.1:18443' })
        .optional()
        .describe(
          "URL of bitcoind's RPC, which may hold the login (default: 127.0.0.1 with the usual port of the network)",
        ),
      rpcCookieFile: file.optional().describe("Cookie file for bitcoind's RPC authentication"),
      rpcUser: z
        .string()
        .min(1, { error: 'expected a user name' })
        .optional()
        .describe("User name for bitcoind's RPC, together with rpc_password; replaces the cookie file"),
      rpcPassword: z
        .string()
        .optional()
        .describe("Password for bitcoind's RPC; can be set only in the config file or the environment"),
      pollIntervalMs: integer(10, 600_000).default(1_000).describe('Milliseconds between polls for new blocks'),
      ignoreMempool: toggle.describe(
        "Show deposits only once they confirm; watching bitcoind's mempool transfers up to 0.7 MB a second on mainnet",
      ),
    })
    .describe('Bitcoin chain'),
  log: z
    .strictObject({
      level: logLevel.default('info').describe(`Lowest level to log: ${logLevel.options.join(', ')}`),
      format: z
        .enum(['readable', 'json'], { error: 'expected readable or json' })
        .default('readable')
        .describe('Format of log lines: readable or json'),
    })
    .describe('Log'),
  policy: z
    .strictObject({
      feeBaseMsat: amount(0n, 0xffff_ffffn).default(1_000n).describe('Base fee for each forwarded HTLC, in msat'),
      feePpm: integer(0, 1_000_000).default(100).describe('Proportional fee, in millionths of the forwarded amount'),
      // BOLT 2, "`cltv_expiry_delta` Selection": the lowest value is 34. The default leaves room beyond
      // `SAFE_CLTV_EXPIRY_DELTA`.
      cltvExpiryDelta: integer(34, 2_016)
        .default(80)
        .describe('CLTV delta: blocks between the expiries of the incoming and the outgoing HTLC'),
      followMinPpm: integer(0, 1_000_000)
        .optional()
        .describe(
          "Lowest proportional fee, charged when nearly all of a channel's funds are local. Set it with " +
            'follow_max_ppm to replace fee_ppm with a fee that follows the balance',
        ),
      followMaxPpm: integer(0, 1_000_000)
        .optional()
        .describe(
          "Highest proportional fee, charged when nearly all of a channel's funds are remote; needs follow_min_ppm",
        ),
      followIntervalSeconds: integer(1, 31_536_000)
        .default(DEFAULT_UPDATE_RATE.intervalMs / 1_000)
        .describe('Rate limit for a fee that follows the balance: average seconds between two changes'),
      followBurst: integer(1, 10)
        .default(DEFAULT_UPDATE_RATE.burst)
        .describe('Number of fee changes allowed in a burst before follow_interval_seconds applies'),
    })
    .describe('Fees for forwarding payments'),
  jamming: z
    .strictObject({
      slotsPercent: integer(1, 100)
        .default(DEFAULT_PEER_SHARES.slotsPercent)
        .describe(
          "Percentage of a channel's free HTLC slots that forwards from one peer may use; further forwards wait up " +
            'to 30 seconds; 100 sets no limit',
        ),
      liquidityPercent: integer(1, 100)
        .default(DEFAULT_PEER_SHARES.liquidityPercent)
        .describe(
          "Percentage of a channel's outbound liquidity that forwards from one peer may use while any of them is " +
            'held (see held_seconds), and of the free fee reserve and channel.max_unbacked_sat that one peer may use; ' +
            '100 sets no limit',
        ),
      heldSeconds: integer(1, 1_209_600)
        .default(DEFAULT_PEER_SHARES.heldSeconds)
        .describe('Seconds after which an unresolved forward counts as held'),
    })
    .describe('Limits against jamming'),
  hooks: z
    .strictObject({
      required: list(z.enum(hookKinds, { error: 'expected forwards or channels' }), hookKinds.length, 'forwards')
        .default([])
        .describe('`forwards`, `channels` or both: refuse them while no hook is attached to decide about them'),
    })
    .describe('Programs that decide about forwards and inbound channels'),
  routing: z
    .strictObject({
      attemptCostMsat: amount(0n, 1_000_000_000n)
        .default(10_000n)
        .describe('Extra fee that you would pay to avoid one failed attempt, in msat'),
      attemptCostPpm: integer(0, 1_000_000)
        .default(500)
        .describe('Proportional part of the attempt cost, in millionths of the amount; added to attempt_cost_msat'),
      timeValuePpb: integer(0, 1_000_000)
        .default(15)
        .describe('Extra fee that you would pay to shorten the timelock by one block, in billionths of the amount'),
    })
    .describe('Pathfinding'),
  channel: z
    .strictObject({
      private: toggle.describe('Do not announce the channels that this node opens, unless `open` has --public'),
      zeroFee: toggle.describe(
        'Open channels with zero-fee commitments where possible; a force close then needs a UTXO for CPFP',
      ),
      refuseZeroFee: toggle.describe(
        'Reject all inbound zero-fee channels (default: reject them only from unknown peers, while the wallet cannot ' +
          'pay for a force close)',
      ),
      minDepth: integer(1, 144)
        .default(3)
        .describe('Confirmations that an inbound channel needs before use; a large channel needs at least 6'),
      minFundingSat: amount(1_000n, MAX_SATOSHIS).default(20_000n).describe('Smallest channel to accept, in sat'),
      maxFundingSat: amount(1_000n, MAX_SATOSHIS)
        .default(16_777_215n)
        .describe(
          'Largest channel to open or accept, in sat; a value above the default enables large (wumbo) channels',
        ),
      zeroConfPeers: list(nodeId, 256, '<node id>')
        .default([])
        .describe(
          'Node ids of peers from which to accept zero-conf channels; such a peer can reverse its payments by ' +
            'double-spending the funding transaction',
        ),
      splicePeers: list(nodeId, 256, '<node id>')
        .optional()
        .describe('Node ids of the peers that may initiate a splice, or the word all or none (default: all)'),
      dualFunding: toggle.describe('Open and accept dual-funded channels; channel.contribute turns this on'),
      contribute: contributions
        .default([])
        .describe(
          'Amount to contribute to dual-funded channels that a peer opens, as <node id>=<sat>; any=<sat> applies to ' +
            'all other peers',
        ),
      contributeTotalSat: amount(0n, MAX_SATOSHIS)
        .optional()
        .describe(
          "Limit on this node's total contribution to channels that peers opened, in sat (default: the sum of " +
            'channel.contribute)',
        ),
      // BOLT 2, "The open_channel Message": a dust_limit_satoshis below 354 is refused.
      dustLimitSat: amount(354n, 100_000n)
        .default(354n)
        .describe(
          'Dust limit: the smallest output in our commitment transactions, in sat; smaller amounts go to the fee',
        ),
      reservePpm: integer(0, 100_000)
        .default(10_000)
        .describe('Channel reserve that the peer must keep, in millionths of the capacity (10000 is 1 %)'),
      htlcMinimumMsat: amount(0n, 100_000_000_000n).default(1n).describe('Smallest HTLC to accept, in msat'),
      maxInFlightPpm: integer(10_000, 1_000_000)
        .default(1_000_000)
        .describe('Maximum total of the HTLCs that the peer has in flight, in millionths of the capacity'),
      // BOLT 2, same section: max_accepted_htlcs above 483 is refused.
      maxAcceptedHtlcs: integer(1, 483)
        .optional()
        .describe(
          'Maximum number of HTLCs that the peer of a new channel may have in flight; a lower limit needs a smaller ' +
            'fee reserve (default: from 30 to 483, depending on the funds in the wallet)',
        ),
      ...riskSettings,
      toSelfDelay: integer(6, 2_016)
        .optional()
        .describe(
          'CSV delay: blocks that the peer must wait for its funds after it force closes (default: 144, a day; light ' +
            'node: 1008)',
        ),
    })
    .describe('Terms of new channels'),
  wallet: z
    .strictObject({
      addressType: addressType
        .default('p2wpkh')
        .describe('Type of new addresses and of change: p2wpkh (native segwit) or p2tr (Taproot)'),
    })
    .describe('On-chain wallet'),
  stream: z
    .strictObject({
      minDepth: integer(1, 100)
        .optional()
        .describe('Confirmations that an incoming stream channel needs before use (default: 3, or 1 on regtest)'),
    })
    .describe('Terms of stream channels'),
  rates: rateSettings,
  ...featureSettings,
  postgres: postgresSettings,
  addresses: z
    .strictObject({
      resolver: resolver
        .optional()
        .describe(
          'DNS resolver for Lightning addresses and LNURLs, as IP address or IP address:port. The word system ' +
            "selects the system resolver, which Tor's strict mode never uses (default: none, which disables lookups)",
        ),
      privateHosts: list(hostWithAnyPort.toLowerCase(), 64, 'pay.example')
        .default([])
        .describe(
          'Host names or IP addresses of LNURL servers that may be in a private network, and host:port of such relays for zap receipts; all other private hosts are blocked',
        ),
      trustAnchors: list(trustAnchor, 8, '20326 8 2 E06D44B8…')
        .default([])
        .describe('DNSSEC trust anchors, as DS record data (default: the root keys of 2017 and 2024)'),
    })
    .describe('Lightning addresses'),
  tower: z
    .strictObject({
      enabled: toggle.describe('Run a watchtower beside the node'),
      only: toggle.describe('Run a watchtower and no node: no seed, no wallet, no channels'),
      listen: oneSocket(hostPort)
        .default(`0.0.0.0:${TOWER_PORT}`)
        .describe('Address at which the tower listens, as host:port'),
      announce: hostPort
        .optional()
        .describe("Address to put in tower URIs, as host:port (default: this machine's address and the tower's port)"),
      minGainSat: amount(0n, MAX_SATOSHIS)
        .default(0n)
        .describe(
          'Send a revoked state to third-party towers only once the peer would gain this much by broadcasting it, in ' +
            'sat; 0 sends every state',
        ),
    })
    .describe('Watchtowers'),
  signer: z
    .strictObject({
      address: hostPort
        .optional()
        .describe("Address of the validating signer, as host:port; the data folder needs the signer's signer.pairing"),
    })
    .describe('Validating signer'),
  journal: z
    .strictObject({
      checkpointEntries: integer(10, 1_000_000)
        .default(defaultJournalLimits.checkpointEntries)
        .describe('Journal entries from one checkpoint of a channel to the next'),
      keepEntries: integer(0, 1_000_000_000)
        .default(defaultJournalLimits.keepEntries)
        .describe('Minimum number of journal entries to keep per channel for audits; 0 keeps all'),
    })
    .describe('Journals of channels'),
});
