/** This driver starts Core Lightning and speaks to its JSON-RPC socket. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect as connectSocket } from 'node:net';
import { join } from 'node:path';
import { z } from 'zod';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type {
  ForeignChannel,
  ForeignNode,
  ForeignOpen,
  ForeignPayment,
  ForeignStart,
  PayOptions,
} from './foreign-node.ts';
import type { ForeignProcess } from './foreign-process.ts';
import { hashOf } from './invoice-hash.ts';

const START_TIMEOUT_MS = 240_000;
const FEERATES_TIMEOUT_MS = 20_000;
/** bitcoind tells satoshis for 1,000 bytes. */
const ROUNDING_SAT = 10;
const DEFAULT_MAX_FEE_MSAT = 100_000n;
/** These are its defaults on mainnet. On regtest it takes any feerate, makes up its own, and has delays of six blocks. */
const AS_ON_MAINNET = [
  '--ignore-fee-limits=false',
  '--dev-no-fake-fees=true',
  '--cltv-delta=34',
  '--watchtime-blocks=144',
];

const msat = z.int().transform(BigInt);
const channelSchema = z.object({
  peer_id: z.string(),
  peer_connected: z.boolean(),
  reestablished: z.boolean().optional(),
  state: z.string(),
  channel_id: z.string().optional(),
  funding_txid: z.string().optional(),
  funding_outnum: z.int().optional(),
  opener: z.enum(['local', 'remote']),
  to_us_msat: msat.optional(),
  total_msat: msat.optional(),
  htlcs: z.array(z.unknown()).default([]),
  status: z.array(z.string()).default([]),
});
const paymentSchema = z.object({ status: z.string(), amount_msat: msat.optional(), amount_sent_msat: msat.optional() });
const answerSchema = z.object({ result: z.unknown().optional(), error: z.object({ message: z.string() }).optional() });
const paymentStatus: Readonly<Record<string, ForeignPayment['status']>> = { complete: 'succeeded', failed: 'failed' };

export class CoreLightning implements ForeignNode {
  readonly process: ForeignProcess;
  readonly address: string;
  readonly hasWholeBackup = false;
  /** In 26.06 the process that watches the chain for such a channel ends: it cannot tell what the peer's anchor is. */
  readonly isPaidOnceRestored = false;
  readonly relaysFirstUpdate = false;
  readonly hasToRemoteAsCoin = true;
  readonly #args: readonly string[];
  readonly #socket: string;
  /** What `pay` has said of payments that it gave up. */
  readonly #refusals = new Map<string, string>();
  #nodeId = '';
  #numInvoices = 0;

  private constructor({ process, chain }: ForeignStart, port: number, flags: readonly string[]) {
    this.process = process;
    this.address = `127.0.0.1:${port}`;
    this.#socket = join(process.dataDir, 'regtest', 'lightning-rpc');
    this.#args = [
      `--lightning-dir=${process.dataDir}`,
      '--network=regtest',
      `--alias=${process.name}`,
      '--log-level=debug',
      `--bitcoin-cli=${chain.bitcoinCli}`,
      `--bitcoin-datadir=${chain.dataDir}`,
      '--bitcoin-rpcconnect=127.0.0.1',
      `--bitcoin-rpcport=${chain.rpcPort}`,
      `--bind-addr=${this.address}`,
      '--disable-dns',
      '--announce-addr-discovered=false',
      '--autoconnect-seeker-peers=0',
      // This plugin asks exchanges for their rates.
      '--disable-plugin=cln-currencyrate',
      // Deprecated commands, of which keysend is one, are off for developers.
      '--developer',
      '--allow-deprecated-apis=true',
      '--dev-bitcoind-poll=1',
      '--dev-fast-gossip',
      ...flags,
    ];
  }

  static async start(options: ForeignStart, flags: readonly string[] = AS_ON_MAINNET): Promise<CoreLightning> {
    const [port = 0] = await freePorts(1);
    const node = new CoreLightning(options, port, flags);
    await node.start();
    return node;
  }

  get nodeId(): string {
    return this.#nodeId;
  }

  start(): Promise<void> {
    return this.#startWith([]);
  }

  async #startWith(more: readonly string[]): Promise<void> {
    this.process.start([...this.#args, ...more]);
    await waitUntil('Core Lightning answers', START_TIMEOUT_MS, async () => {
      this.process.assertRunning();
      return this.#info().then(({ id }) => void (this.#nodeId = id), String);
    });
  }

  /** The least that it takes of a peer is half of the lowest of its last estimates. */
  async takeFeerate(satPerKw: number): Promise<void> {
    const schema = z.object({
      perkw: z.object({ min_acceptable: z.int(), floor: z.int(), estimates: z.array(z.object({ feerate: z.int() })) }),
    });
    await waitUntil('Core Lightning has asked for feerates', FEERATES_TIMEOUT_MS, async () => {
      const { min_acceptable, floor, estimates } = (await this.call('feerates', { style: 'perkw' }, schema)).perkw;
      const isFollowed =
        estimates.every(({ feerate }) => Math.abs(feerate - satPerKw) <= ROUNDING_SAT) &&
        min_acceptable <= Math.max(satPerKw / 2 + ROUNDING_SAT, floor);
      return isFollowed
        ? undefined
        : `it has ${estimates.map(({ feerate }) => feerate).join(', ')}, and takes ${min_acceptable}`;
    });
  }

  async height(): Promise<number> {
    const { blockheight, warning_lightningd_sync } = await this.#info();
    return warning_lightningd_sync === undefined ? blockheight : 0;
  }

  async newAddress(): Promise<string> {
    return (await this.call('newaddr', { addresstype: 'p2tr' }, z.object({ p2tr: z.string() }))).p2tr;
  }

  async onchainSat(): Promise<bigint> {
    const { outputs } = await this.call(
      'listfunds',
      {},
      z.object({ outputs: z.array(z.object({ amount_msat: msat, status: z.string() })) }),
    );
    return outputs.reduce(
      (total, output) => (output.status === 'spent' ? total : total + output.amount_msat / 1_000n),
      0n,
    );
  }

  async connect(nodeId: string, address: string): Promise<void> {
    await this.call('connect', { id: `${nodeId}@${address}` });
  }

  async disconnect(nodeId: string): Promise<void> {
    await this.call('disconnect', { id: nodeId, force: true });
  }

  async isConnected(nodeId: string): Promise<boolean> {
    const { peers } = await this.call(
      'listpeers',
      { id: nodeId },
      z.object({ peers: z.array(z.object({ connected: z.boolean() })) }),
    );
    return peers.some(({ connected }) => connected);
  }

  async open({ nodeId, fundingSat, pushMsat }: ForeignOpen): Promise<string> {
    const asked = { id: nodeId, amount: `${fundingSat}sat`, push_msat: `${pushMsat}msat`, announce: true };
    return (await this.call('fundchannel', asked, z.object({ txid: z.string() }))).txid;
  }

  async channels(): Promise<readonly ForeignChannel[]> {
    const open = (await this.#listChannels()).filter(
      ({ state }) => state === 'CHANNELD_NORMAL' || state === 'CHANNELD_AWAITING_LOCKIN',
    );
    return open.map((channel) => {
      const [total, ours] = [channel.total_msat!, channel.to_us_msat!];
      return {
        nodeId: channel.peer_id,
        fundingOutpoint: outpointOf(channel),
        isUsable: channel.state === 'CHANNELD_NORMAL' && channel.peer_connected && channel.reestablished !== false,
        numHtlcs: channel.htlcs.length,
        accepterSat: (channel.opener === 'local' ? total - ours : ours) / 1_000n,
      };
    });
  }

  async invoice(amountMsat: bigint): Promise<string> {
    const asked = {
      amount_msat: `${amountMsat}msat`,
      label: `invoice ${++this.#numInvoices}`,
      description: 'to Core Lightning',
    };
    return (await this.call('invoice', asked, z.object({ bolt11: z.string() }))).bolt11;
  }

  async pay(bolt11: string, { maxFeeMsat = DEFAULT_MAX_FEE_MSAT }: PayOptions = {}): Promise<void> {
    // The answer comes with the outcome; a crash in between takes it away, and `payment` knows all the same.
    void this.call('pay', { bolt11, maxfee: `${maxFeeMsat}msat` }).catch((error: Error) =>
      this.#refusals.set(hashOf(bolt11), error.message),
    );
  }

  async payment(paymentHash: string): Promise<ForeignPayment> {
    const { pays } = await this.call(
      'listpays',
      { payment_hash: paymentHash },
      z.object({ pays: z.array(paymentSchema) }),
    );
    const found = pays.at(-1);
    const refusal = this.#refusals.get(paymentHash);
    if (found === undefined)
      return refusal === undefined
        ? { status: 'inFlight', feeMsat: 0n }
        : { status: 'failed', feeMsat: 0n, failure: refusal };
    const status = paymentStatus[found.status] ?? 'inFlight';
    const feeMsat = status === 'succeeded' ? found.amount_sent_msat! - found.amount_msat! : 0n;
    return { status, feeMsat, ...(status === 'failed' && { failure: refusal ?? 'it does not say why' }) };
  }

  async keysend(nodeId: string, amountMsat: bigint): Promise<string> {
    const asked = { destination: nodeId, amount_msat: `${amountMsat}msat` };
    return (await this.call('keysend', asked, z.object({ payment_hash: z.string() }))).payment_hash;
  }

  async close(fundingOutpoint: string): Promise<void> {
    // Answers when the closing transaction is broadcast; 0 never forces it.
    void this.call('close', { id: (await this.#find(fundingOutpoint)).channel_id, unilateraltimeout: 0 }).catch(
      () => {},
    );
  }

  async forceClose(fundingOutpoint: string): Promise<void> {
    await this.call('dev-fail', { id: (await this.#find(fundingOutpoint)).peer_id });
  }

  async isOver(fundingOutpoint: string): Promise<boolean> {
    const found = (await this.#listChannels()).find((channel) => outpointOf(channel) === fundingOutpoint);
    return found === undefined || found.status.some((line) => line.includes('All outputs resolved'));
  }

  async restore(): Promise<void> {
    const folder = join(this.process.dataDir, 'regtest');
    const kept = ['hsm_secret', 'emergency.recover'].map(
      (name) => [join(folder, name), readFileSync(join(folder, name))] as const,
    );
    this.process.loseData();
    mkdirSync(folder);
    for (const [path, content] of kept) writeFileSync(path, content, { mode: 0o400 });
    // A negative number is a height, from which a new wallet looks for its coins.
    await this.#startWith(['--rescan=-1']);
    await this.call('emergencyrecover', {});
    const hasRead = async (): Promise<string | undefined> => ((await this.height()) > 0 ? undefined : 'it is at it');
    await waitUntil('Core Lightning has read the chain from its beginning', START_TIMEOUT_MS, hasRead);
  }

  async policiesOf(shortChannelId: string): Promise<number> {
    const schema = z.object({ channels: z.array(z.object({ active: z.boolean() })) });
    const { channels } = await this.call('listchannels', { short_channel_id: shortChannelId }, schema);
    return channels.filter(({ active }) => active).length;
  }

  async aliasOf(nodeId: string): Promise<string | undefined> {
    const { nodes } = await this.call(
      'listnodes',
      { id: nodeId },
      z.object({ nodes: z.array(z.object({ alias: z.string().optional() })) }),
    );
    return nodes[0]?.alias;
  }

  #info(): Promise<{ id: string; blockheight: number; warning_lightningd_sync?: string | undefined }> {
    return this.call(
      'getinfo',
      {},
      z.object({ id: z.string(), blockheight: z.int(), warning_lightningd_sync: z.string().optional() }),
    );
  }

  async #listChannels(): Promise<z.output<typeof channelSchema>[]> {
    return (await this.call('listpeerchannels', {}, z.object({ channels: z.array(channelSchema) }))).channels;
  }

  async #find(fundingOutpoint: string): Promise<z.output<typeof channelSchema>> {
    const found = (await this.#listChannels()).find((channel) => outpointOf(channel) === fundingOutpoint);
    if (found === undefined) throw new Error(`Core Lightning has no channel ${fundingOutpoint}`);
    return found;
  }

  /**
   * Calls a method of its own API. Each call has a connection: some take minutes, and answers come in the order of the
   * requests.
   */
  async call<T = unknown>(method: string, params: object, schema?: z.ZodType<T>): Promise<T> {
    const socket = connectSocket(this.#socket);
    try {
      socket.setEncoding('utf8').write(JSON.stringify({ jsonrpc: '2.0', id: method, method, params }));
      let text = '';
      for await (const chunk of socket) {
        text += String(chunk);
        // An empty line ends an answer.
        if (text.endsWith('\n\n')) break;
      }
      const { error, result } = answerSchema.parse(JSON.parse(text));
      if (error !== undefined) throw new Error(`Core Lightning refused ${method}: ${error.message}`);
      return schema === undefined ? (result as T) : schema.parse(result);
    } finally {
      socket.destroy();
    }
  }
}

const outpointOf = ({ funding_txid, funding_outnum }: z.output<typeof channelSchema>): string =>
  `${funding_txid}:${funding_outnum}`;
