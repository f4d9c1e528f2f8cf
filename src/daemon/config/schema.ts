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
  peer,
  ORIGIN_EXAMPLE,
  origin,
  resolver,
  file,
  toggle,
} from '../../api/setting-values.ts';
import { featureSettings } from '../../features/all/contract.ts';
import { defaultJournalLimits } from '../../lightning/channels/journal.ts';
import { DEFAULT_RELAY_COUNT, defaultNetworkLimits } from '../../lightning/network/limits.ts';
import { postgresSettings } from './postgres-settings.ts';
import { publicSettings } from './public-settings.ts';
import { rateSettings } from './rate-settings.ts';
import { torSettings } from './tor-settings.ts';

const trustAnchor = z
  .string()
  .regex(ANCHOR, { error: 'expected key tag, algorithm, digest type (2 or 4) and digest, with spaces between them' });

export const networks = ['regtest', 'signet', 'testnet4', 'test', 'main'] as const;

/** The keys outside any table of the file come first, then the tables. Descriptions become the help of `runneld`. */
export const configSchema = z.strictObject({
  alias: z
    .string({ error: 'expected text in quotes' })
    // BOLT 7, "The node_announcement Message": the alias has 32 bytes.
    .refine((alias) => new TextEncoder().encode(alias).length <= 32, { error: 'expected at most 32 bytes of UTF-8' })
    .optional()
    .describe('Name that the node announces, at most 32 bytes (default: the first characters of its id)'),
  color: z
    .string()
    .toLowerCase()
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
    .describe('Mesh peers to connect to first: <node id>@<multiaddr>'),
  detoursFile: file
    .optional()
    .describe("File by which a test cluster sends this node's connections to its other nodes through a proxy"),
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
          'Lightning addresses to announce to other nodes, as host:port (default: the addresses listened on, if ' +
            'others can reach them)',
        ),
      unlisted: toggle.describe('Announce no Lightning address; the mesh addresses are still announced'),
      noDiscovery: toggle.describe(
        'Do not look for gossip peers (default: outside regtest the node keeps three, from DNS seeds, a built-in ' +
          'list and the graph)',
      ),
      gossipFlushMs: integer(10, 600_000)
        .default(defaultNetworkLimits.gossipFlushMs)
        .describe('Milliseconds between two batches of gossip to Lightning peers'),
    })
    .describe('Lightning peers'),
  tor: torSettings,
  relay: z
    .strictObject({
      disabled: toggle.describe('Relay for nobody (default: for the peers of confirmed channels that ask for it)'),
      for: list(nodeId, defaultNetworkLimits.maxReservations, '<node id>')
        .default([])
        .describe('Node ids of peers without a channel for which this node relays too'),
      bytesPerSecond: integer(100_000, 10_000_000_000)
        .default(defaultNetworkLimits.relayBytesPerSecond)
        .describe('Bytes that this node relays in a second, at most; the connections to one peer get half of it'),
      count: integer(0, 4)
        .default(DEFAULT_RELAY_COUNT)
        .describe('Relays through which this node is reached while it has no public address; 0 uses none'),
      via: list(peer, 4, `<node id>@${MESH_EXAMPLE}`)
        .default([])
        .describe('Relays to ask even in a private network, or if this node seems public: <node id>@<multiaddr>'),
    })
    .describe('Relays, which pass connections on to nodes behind a NAT'),
  legacyClose: toggle.describe(
    'Do not offer option_simple_close: the opener of a channel pays for its cooperative close',
  ),
  apiPort: integer(0, 65_535).default(9737).describe('Port of the API on 127.0.0.1; 0 takes any free port'),
  apiOrigins: list(origin, 64, ORIGIN_EXAMPLE)
    .default([])
    .describe(`Web pages that may call the API with a token with limits, by their origin, such as ${ORIGIN_EXAMPLE}`),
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
        .describe('Names by which other machines call this one; the certificate has them'),
      certificateFile: file
        .optional()
        .describe('Certificate of your own, as PEM (default: the node makes one and keeps it in tls.cert)'),
      keyFile: file.optional().describe('Private key of that certificate, as PEM'),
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
          "Source of the chain: p2p for Bitcoin's network, or bitcoind (default: p2p with chain.peers, and on signet " +
            'and mainnet if no bitcoind is configured)',
        ),
      peers: list(hostPort, 32, '192.168.1.5:8333')
        .default([])
        .describe('Bitcoin nodes that the p2p backend uses, and no others, as host:port (default: it finds eight)'),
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
        .describe("URL of bitcoind's RPC (default: 127.0.0.1 with the usual port of the network)"),
      rpcCookieFile: file.optional().describe('Cookie file of bitcoind, for the login to its RPC'),
      rpcUser: z
        .string()
        .min(1, { error: 'expected a user name' })
        .optional()
        .describe("User name for bitcoind's RPC, together with rpc_password; replaces the cookie file"),
      rpcPassword: z
        .string()
        .optional()
        .describe("Password for bitcoind's RPC; accepted from the file and the environment only"),
      pollIntervalMs: integer(10, 600_000).default(1_000).describe('Milliseconds between two requests for new blocks'),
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
      feeBaseMsat: amount(0n, 0xffff_ffffn)
        .default(1_000n)
        .describe('Flat fee for each forwarded payment part, in msat'),
      feePpm: integer(0, 1_000_000).default(100).describe('Proportional fee, in millionths of the forwarded amount'),
      // BOLT 2, "`cltv_expiry_delta` Selection": the lowest value is 34. The default leaves room beyond
      // `SAFE_CLTV_EXPIRY_DELTA`.
      cltvExpiryDelta: integer(34, 2_016)
        .default(80)
        .describe('Blocks between the expiries of the incoming and the outgoing HTLC'),
      followMinPpm: integer(0, 1_000_000)
        .optional()
        .describe(
          'Lowest proportional fee, charged while nearly all of a channel is on our side. With follow_max_ppm, it ' +
            'replaces fee_ppm by a fee that follows the balance',
        ),
      followMaxPpm: integer(0, 1_000_000)
        .optional()
        .describe(
          'Highest proportional fee, charged while nearly nothing of a channel is on our side; needs follow_min_ppm',
        ),
      followIntervalSeconds: integer(1, 31_536_000)
        .default(DEFAULT_UPDATE_RATE.intervalMs / 1_000)
        .describe('Seconds between two changes of a fee that follows the balance, on average'),
      followBurst: integer(1, 10)
        .default(DEFAULT_UPDATE_RATE.burst)
        .describe('Number of such changes that may come in quick succession'),
    })
    .describe('Fees for forwarding payments'),
  jamming: z
    .strictObject({
      slotsPercent: integer(1, 100)
        .default(DEFAULT_PEER_SHARES.slotsPercent)
        .describe(
          "Share of a channel's free HTLC slots that forwards from one peer may take, in percent; further ones wait " +
            'up to 30 seconds; 100 sets no limit',
        ),
      liquidityPercent: integer(1, 100)
        .default(DEFAULT_PEER_SHARES.liquidityPercent)
        .describe(
          'Share of what a channel can send, in percent, at which forwards from one peer stop while one of them is ' +
            'held; 100 sets no limit',
        ),
      heldSeconds: integer(1, 1_209_600)
        .default(DEFAULT_PEER_SHARES.heldSeconds)
        .describe('Seconds after which a forward counts as held'),
    })
    .describe('Limits against jamming'),
  routing: z
    .strictObject({
      attemptCostMsat: amount(0n, 1_000_000_000n)
        .default(10_000n)
        .describe('Fee worth paying to avoid one failed attempt, in msat'),
      attemptCostPpm: integer(0, 1_000_000)
        .default(500)
        .describe('Added to attempt_cost_msat, in millionths of the amount'),
      timeValuePpb: integer(0, 1_000_000)
        .default(15)
        .describe('Fee worth paying to lock funds for one block less, in billionths of the amount'),
    })
    .describe('Choice of routes for payments'),
  channel: z
    .strictObject({
      private: toggle.describe('Do not announce the channels that this node opens, unless `open` has --public'),
      zeroFee: toggle.describe(
        'Open channels with zero-fee commitments where possible; a force close then needs coins',
      ),
      refuseZeroFee: toggle.describe(
        'Refuse all zero-fee channels that peers open (default: refuse those of unknown peers while the wallet could not pay for a force close)',
      ),
      minDepth: integer(1, 144)
        .default(3)
        .describe('Confirmations that a channel needs before use, if a peer opened it; a large one needs at least 6'),
      minFundingSat: amount(1_000n, MAX_SATOSHIS).default(20_000n).describe('Smallest channel to accept, in sat'),
      maxFundingSat: amount(1_000n, MAX_SATOSHIS)
        .default(16_777_215n)
        .describe('Largest channel to open or accept, in sat; more than the default allows large channels'),
      zeroConfPeers: list(nodeId, 256, '<node id>')
        .default([])
        .describe(
          'Node ids of peers whose channels are used before they confirm; such a peer can take back what it pays',
        ),
      splicePeers: list(nodeId, 256, '<node id>')
        .optional()
        .describe('Node ids of the peers that may begin a splice, or the word all or none (default: all)'),
      dualFunding: toggle.describe(
        'Open and accept channels that both sides can fund; channel.contribute turns this on',
      ),
      contribute: contributions
        .default([])
        .describe(
          'What this node adds to channels that a peer opens, as <node id>=<sat>; any=<sat> is for other peers',
        ),
      contributeTotalSat: amount(0n, MAX_SATOSHIS)
        .optional()
        .describe('Most that this node adds to all open channels of peers, in sat (default: the sum of the amounts)'),
      // BOLT 2, "The open_channel Message": a dust_limit_satoshis below 354 is refused.
      dustLimitSat: amount(354n, 100_000n)
        .default(354n)
        .describe('Smallest output in our commitment transactions, in sat; smaller amounts go to the fee'),
      reservePpm: integer(0, 100_000)
        .default(10_000)
        .describe('Balance that the peer must always keep, in millionths of the capacity (10000 is 1 %)'),
      htlcMinimumMsat: amount(0n, 100_000_000_000n).default(1n).describe('Smallest HTLC to accept, in msat'),
      maxInFlightPpm: integer(10_000, 1_000_000)
        .default(1_000_000)
        .describe('Maximum total of the HTLCs that the peer has in flight, in millionths of the capacity'),
      // BOLT 2, same section: max_accepted_htlcs above 483 is refused.
      maxAcceptedHtlcs: integer(1, 483)
        .default(483)
        .describe(
          'Maximum number of HTLCs that the peer of a new channel has in flight; fewer need a smaller fee reserve',
        ),
      maxUnbackedSat: amount(0n, MAX_SATOSHIS)
        .default(250_000n)
        .describe(
          'HTLCs in flight that the node takes although it could not enforce them against a dishonest peer, for lack of UTXOs or during a splice, in sat',
        ),
      maxPeerRiskSat: amount(0n, MAX_SATOSHIS)
        .optional()
        .describe(
          'Limit on the money at risk with one peer, in sat; ordinary HTLCs do not count (default: 100000 more than the largest of channel.max_unbacked_sat, liquidity.max_trusted_sat and liquidity.max_price_sat, not counting one zero-conf channel that you allow)',
        ),
      maxRiskSat: amount(0n, MAX_SATOSHIS)
        .optional()
        .describe(
          'Limit on the money at risk with all peers together, in sat (default: ten times channel.max_peer_risk_sat, or ten times the default of that setting if this is more)',
        ),
      toSelfDelay: integer(6, 2_016)
        .optional()
        .describe(
          'Blocks that the peer must wait for its money after it force closes (default: 144, a day; light node: 1008)',
        ),
    })
    .describe('Terms of new channels'),
  stream: z
    .strictObject({
      minDepth: integer(1, 100)
        .optional()
        .describe('Confirmations that a stream channel needs before it pays this node (default: 3, on regtest 1)'),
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
          'DNS resolver through which `pay` looks up name@domain and LNURLs, as IP address or IP address:port, ' +
            "or the word system for the machine's own, which Tor's strict mode never asks " +
            '(default: none, and nothing is looked up)',
        ),
      privateHosts: list(hostName.toLowerCase(), 64, 'pay.example')
        .default([])
        .describe('Servers of LNURL-pay that may be in a private network, by name; no other is asked there'),
      trustAnchors: list(trustAnchor, 8, '20326 8 2 E06D44B8…')
        .default([])
        .describe("Keys of the DNS root, as the data of DS records (default: the Internet's of 2017 and 2024)"),
    })
    .describe('Lightning addresses'),
  tower: z
    .strictObject({
      enabled: toggle.describe('Run a watchtower beside the node'),
      only: toggle.describe('Run a watchtower and no node: no seed, no wallet, no channels'),
      listen: hostPort.default(`0.0.0.0:${TOWER_PORT}`).describe('Address at which the tower listens, as host:port'),
      announce: hostPort
        .optional()
        .describe(
          "Address to put into invitations, as host:port (default: this machine's own, with the port listened on)",
        ),
      minGainSat: amount(0n, MAX_SATOSHIS)
        .default(0n)
        .describe(
          "Send a revoked state to somebody else's tower only once it would give the peer this much more than it has, in sat; 0 sends every state",
        ),
    })
    .describe('Watchtowers'),
  journal: z
    .strictObject({
      checkpointEntries: integer(10, 1_000_000)
        .default(defaultJournalLimits.checkpointEntries)
        .describe('Journal entries from one checkpoint of a channel to the next'),
      keepEntries: integer(0, 1_000_000_000)
        .default(defaultJournalLimits.keepEntries)
        .describe('Journal entries to keep for each channel, at least, so that it can be audited; 0 keeps all'),
    })
    .describe('Journals of channels'),
});
