/** Methods about the node itself: its facts, its log level, and how to stop it. */
import { z } from 'zod';
import { isMultiaddr } from '../../common/input/peer-address.ts';
import { blockHeight, count, hash32, nodeId, sat, u16 } from '../fields.ts';
import { method } from '../method.ts';
import { ALICE, BLOCK_HASH } from './examples.ts';
import { failoverInfo } from './failover.ts';
import { alarm } from './pending-types.ts';
import { graphSync, sync } from './sync.ts';

export const logLevels = ['trace', 'debug', 'info', 'warn', 'error', 'silent'] as const;
export const logLevel = z.enum(logLevels);

/** Returns `<node id>@<address>`, with the address that a phone's wallet is most likely to reach. */
function nodeUri(info: { readonly nodeId: string; readonly addresses: readonly string[] }): string | undefined {
  const lightning = info.addresses.filter((address) => !isMultiaddr(address));
  const best = lightning.find((address) => !/^(127\.|\[::1\])/.test(address)) ?? lightning[0] ?? info.addresses[0];
  return best && `${info.nodeId}@${best}`;
}

const startup = z.string().optional().meta({
  description: 'Current startup step, such as `waits for bitcoind: block 7 of 216`; absent once the node is up',
});

export const chainBackend = z.enum(['bitcoind', 'p2p']).optional().meta({
  description: "Chain backend: bitcoind, or Bitcoin's P2P network for a light node",
});

const bitcoinPeer = z.object({
  address: z.string().meta({ description: 'host:port' }),
  hasFilters: z.boolean().meta({ description: 'Whether the peer serves compact block filters (BIP 157)' }),
});

const torInfo = z.object({
  mode: z
    .enum(['onion', 'strict'])
    .meta({ description: 'Which connections use Tor: those to onion addresses (`onion`), or all (`strict`)' }),
  state: z.enum(['connecting', 'ready', 'down']),
  problem: z.string().optional().meta({ description: 'Why Tor is not ready' }),
  onionAddresses: z.array(z.string()).meta({
    description: "Addresses of the node's onion service, for Lightning and the mesh; none without tor.control",
  }),
});
export type TorInfo = z.output<typeof torInfo>;

const signerInfo = z.object({
  address: z.string().meta({ description: 'host:port' }),
  state: z
    .enum(['connecting', 'unreachable', 'catchingUp', 'signing', 'refusing'])
    .meta({ description: 'State of the statechart `signer-link`' }),
  problem: z.string().optional().meta({ description: 'Why the signer is unreachable' }),
  chainProblem: z
    .string()
    .optional()
    .meta({
      description:
        'Why a reachable signer is out of sync: its bitcoind is unavailable, has no new blocks or cannot broadcast, or ' +
        'the signer is more than 2 blocks behind the node',
    }),
  lockedOut: z.literal(true).optional().meta({ description: 'Present if the owner has run `runnel signer lockout`' }),
  numRequests: count.meta({ description: 'Requests that the signer has not accepted yet' }),
  blockHeight: blockHeight.optional(),
  dailyLimitSat: sat
    .optional()
    .meta({ description: 'Limit on payments in 24 hours; absent until the signer has answered' }),
  remainingSat: sat.optional().meta({ description: 'What is left of that limit' }),
  dailyFeeLimitSat: sat
    .optional()
    .meta({ description: 'Limit on the fees of wallet transactions and cooperative closes in 24 hours' }),
  remainingFeeSat: sat.optional(),
  remainingChannels: count.optional().meta({ description: 'New channels that the signer still admits today' }),
});
export type SignerInfo = z.output<typeof signerInfo>;

const nodeInfo = z
  .object({
    nodeId,
    peerId: z.string().meta({ description: 'The node id as a libp2p PeerId' }),
    alias: z.string(),
    color: z.string().regex(/^#[0-9a-f]{6}$/),
    version: z.string(),
    startup,
    sync: sync.optional(),
    failover: failoverInfo.optional(),
    network: z.string().meta({ description: 'Bitcoin network: regtest, signet, testnet4, test or main' }),
    blockHeight,
    blockHash: hash32,
    syncedToChain: z.boolean().meta({ description: 'Whether the node has processed every block of the chain' }),
    chainBackend,
    bitcoinPeers: z
      .array(bitcoinPeer)
      .optional()
      .meta({ description: 'The Bitcoin nodes to which a light node is connected; absent with a bitcoind' }),
    addresses: z
      .array(z.string())
      .meta({ description: 'Addresses that peers can connect to: multiaddrs (mesh) and host:port (Lightning)' }),
    tor: torInfo.optional().meta({ description: 'The state of Tor; absent if the node does not use it' }),
    signer: signerInfo
      .optional()
      .meta({ description: "The node's validating signer; absent if the node holds its own keys" }),
    reachability: z
      .object({
        status: z.enum(['direct', 'relayed', 'onion', 'local']).meta({
          description:
            'direct: at a public address; relayed: through relays; onion: only through Tor; local: only from its own network',
        }),
        relays: z.array(nodeId).meta({ description: 'Nodes that relay connections to this node' }),
      })
      .optional()
      .meta({ description: 'How other nodes of the mesh can dial this one' }),
    numPeers: count,
    numActiveChannels: count.meta({ description: 'Open channels whose peer is online' }),
    numInactiveChannels: count.meta({ description: 'Open channels whose peer is offline' }),
    numPendingChannels: count.meta({ description: 'Channels that are opening or closing' }),
    numClosingChannels: count.meta({ description: 'Pending channels that are closing: `pending` shows them' }),
    numGraphNodes: count,
    numGraphChannels: count,
    graphSync: graphSync.optional(),
    hasRates: z.boolean().optional().meta({ description: 'Present if the node converts prices such as 2.50usd' }),
    dualFunding: z
      .object({
        contribute: z
          .array(z.object({ peer: z.string().meta({ description: 'Node id, or `any`' }), amountSat: sat }))
          .meta({ description: 'Amounts that this node contributes to channels that peers open (channel.contribute)' }),
        totalSat: sat.meta({ description: "Limit on this node's total contribution to all open channels" }),
      })
      .optional()
      .meta({ description: 'Present if the node opens and accepts dual-funded channels' }),
    apiPort: u16.meta({ description: 'Port of the API on 127.0.0.1; 0 for an embedded node without an API port' }),
    remote: z
      .object({
        addresses: z.array(z.string()).meta({ description: 'Addresses as host:port, always over TLS' }),
        fingerprint: hash32.meta({ description: "SHA-256 of the public key in the API's certificate" }),
      })
      .optional()
      .meta({ description: 'How other machines reach the API; absent if they cannot' }),
    alarms: z.array(alarm).meta({ description: 'Problems that need the operator' }),
  })
  .meta({ id: 'NodeInfo' });

export const nodeMethods = {
  getinfo: method({
    summary: "Show the node's id, addresses, network and block height",
    http: { method: 'GET', path: '/v1/info' },
    needs: ['read'],
    input: z.strictObject({}),
    output: nodeInfo,
    cli: {
      args: [],
      qr: { of: nodeUri, hint: 'this node has no address at which peers can connect to it' },
      example: 'runnel getinfo',
    },
    example: {
      input: {},
      output: {
        nodeId: ALICE,
        peerId: '16Uiu2HAmExamplePeerIdOfTheSameKey',
        alias: 'alice',
        color: '#3399ff',
        version: '0.1.0',
        network: 'regtest',
        blockHeight: 109,
        blockHash: BLOCK_HASH,
        syncedToChain: true,
        chainBackend: 'bitcoind',
        addresses: ['/ip4/127.0.0.1/tcp/9736', '127.0.0.1:9735'],
        numPeers: 2,
        numActiveChannels: 2,
        numInactiveChannels: 0,
        numPendingChannels: 0,
        numClosingChannels: 0,
        numGraphNodes: 5,
        numGraphChannels: 5,
        apiPort: 9737,
        alarms: [],
      },
    },
  }),
  debuglevel: method({
    summary: 'Show the log level, or change it until the node restarts',
    http: { method: 'POST', path: '/v1/debuglevel', onlyReads: false, needsChain: true },
    notInPlayground: 'write a log',
    needs: 'all',
    input: z.strictObject({
      level: logLevel.optional().meta({ description: 'New log level; without it, the current one is shown' }),
    }),
    output: z.object({ level: logLevel }),
    cli: { args: ['level'], example: 'runnel debuglevel debug' },
    example: { input: { level: 'debug' }, output: { level: 'debug' } },
  }),
  stop: method({
    summary: 'Stop the node; its channels stay open',
    description: 'The node first flushes its state to disk. The call returns shortly before the process exits.',
    http: { method: 'POST', path: '/v1/stop', onlyReads: false, needsChain: true },
    notInPlayground: 'end a node by its own API',
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ startup }),
    cli: { args: [], example: 'runnel stop' },
    example: { input: {}, output: {} },
  }),
};
