/** This driver starts eclair, which keeps its coins in a wallet of bitcoind, and speaks to its HTTP API. */
import { copyFileSync, cpSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { HttpChainRpc } from '../../../src/adapters/bitcoind/rpc.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { USUAL_SAT_PER_KW } from './foreign-bitcoind.ts';
import type {
  ForeignChain,
  ForeignChannel,
  ForeignNode,
  ForeignOpen,
  ForeignPayment,
  ForeignStart,
  PayOptions,
} from './foreign-node.ts';
import type { ForeignProcess } from './foreign-process.ts';

const START_TIMEOUT_MS = 120_000;
/** eclair is started so often, and for so short, that thorough compiling would not pay. */
const JAVA_OPTIONS = '-Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1';
const PASSWORD = 'eclair';
const WALLET = 'eclair';
const DEFAULT_MAX_FEE_MSAT = 100_000n;
/** A channel is no longer told of once it is closed. */
const OPEN_STATES = new Set(['NORMAL', 'OFFLINE', 'SYNCING', 'WAIT_FOR_FUNDING_CONFIRMED', 'WAIT_FOR_CHANNEL_READY']);

const amount = z.int().transform(BigInt);
const channelSchema = z.object({
  nodeId: z.string(),
  channelId: z.string(),
  state: z.string(),
  data: z.object({
    commitments: z.object({
      channelParams: z.object({ localParams: z.object({ isChannelOpener: z.boolean() }) }),
      active: z.array(
        z.object({
          fundingInput: z.string(),
          localCommit: z.object({ spec: z.object({ htlcs: z.array(z.unknown()), toLocal: amount, toRemote: amount }) }),
        }),
      ),
    }),
  }),
});
const paymentSchema = z.object({
  status: z.object({ type: z.string(), feesPaid: amount.optional(), failures: z.array(z.unknown()).optional() }),
});
const updateSchema = z.object({ shortChannelId: z.string(), channelFlags: z.object({ isEnabled: z.boolean() }) });
const refusalSchema = z.object({ error: z.string() });
const paymentStatus: Readonly<Record<string, ForeignPayment['status']>> = { sent: 'succeeded', failed: 'failed' };

export class Eclair implements ForeignNode {
  readonly process: ForeignProcess;
  readonly address: string;
  readonly hasWholeBackup = true;
  readonly isPaidOnceRestored = true;
  readonly relaysFirstUpdate = true;
  readonly hasToRemoteAsCoin = false;
  readonly #ports: readonly number[];
  readonly #chain: ForeignChain;
  readonly #gossipPartners: string[] = [];
  #satPerKw = USUAL_SAT_PER_KW;
  #nodeId = '';

  private constructor({ process, chain }: ForeignStart, ports: readonly number[]) {
    this.process = process;
    this.address = `127.0.0.1:${ports[0]}`;
    this.#ports = ports;
    this.#chain = chain;
  }

  static async start(options: ForeignStart): Promise<Eclair> {
    const { rpcPort, cookieFile } = options.chain;
    const rpc = new HttpChainRpc({ host: '127.0.0.1', port: rpcPort, credentials: { cookieFile } });
    await rpc.call('createwallet', [WALLET]);
    rpc.close();
    const eclair = new Eclair(options, await freePorts(2));
    await eclair.start();
    return eclair;
  }

  get nodeId(): string {
    return this.#nodeId;
  }

  async start(): Promise<void> {
    writeFileSync(join(this.process.dataDir, 'eclair.conf'), this.#configuration());
    this.process.start([`-Declair.datadir=${this.process.dataDir}`], { JAVA_OPTS: JAVA_OPTIONS });
    await waitUntil('eclair answers', START_TIMEOUT_MS, async () => {
      this.process.assertRunning();
      return this.#info().then(({ nodeId }) => void (this.#nodeId = nodeId), String);
    });
  }

  /** On regtest eclair asks nobody for feerates, and has those of its configuration. */
  async takeFeerate(satPerKw: number): Promise<void> {
    if (satPerKw === this.#satPerKw) return;
    this.#satPerKw = satPerKw;
    await this.process.stop();
    await this.start();
  }

  /** eclair asks nobody else for gossip that it has no channel with (`Switchboard.scala`). */
  async hearGossipOf(nodeId: string): Promise<void> {
    this.#gossipPartners.push(nodeId);
    await this.process.stop();
    await this.start();
  }

  async height(): Promise<number> {
    return (await this.#info()).blockHeight;
  }

  newAddress(): Promise<string> {
    return this.call('getnewaddress', {}, z.string());
  }

  async onchainSat(): Promise<bigint> {
    const { confirmed, unconfirmed } = await this.call(
      'onchainbalance',
      {},
      z.object({ confirmed: amount, unconfirmed: amount }),
    );
    return confirmed + unconfirmed;
  }

  async connect(nodeId: string, address: string): Promise<void> {
    await this.call('connect', { uri: `${nodeId}@${address}` });
  }

  async disconnect(nodeId: string): Promise<void> {
    await this.call('disconnect', { nodeId });
  }

  async isConnected(nodeId: string): Promise<boolean> {
    const peers = await this.call('peers', {}, z.array(z.object({ nodeId: z.string(), state: z.string() })));
    return peers.some((peer) => peer.nodeId === nodeId && peer.state === 'CONNECTED');
  }

  async open({ nodeId, fundingSat, pushMsat }: ForeignOpen): Promise<string> {
    const asked = {
      nodeId,
      fundingSatoshis: `${fundingSat}`,
      pushMsat: `${pushMsat}`,
      fundingFeerateSatByte: '2',
      announceChannel: 'true',
    };
    const answer = await this.call('open', asked, z.string());
    const txid = /fundingTxId=([0-9a-f]{64})/.exec(answer)?.[1];
    if (txid === undefined) throw new Error(`eclair opened no channel: ${answer}`);
    return txid;
  }

  async channels(): Promise<readonly ForeignChannel[]> {
    return (await this.#channels())
      .filter(({ state }) => OPEN_STATES.has(state))
      .map((channel) => {
        const { channelParams, active } = channel.data.commitments;
        const { htlcs, toLocal, toRemote } = active[0]!.localCommit.spec;
        return {
          nodeId: channel.nodeId,
          fundingOutpoint: active[0]!.fundingInput,
          isUsable: channel.state === 'NORMAL',
          numHtlcs: htlcs.length,
          accepterSat: (channelParams.localParams.isChannelOpener ? toRemote : toLocal) / 1_000n,
        };
      });
  }

  async invoice(amountMsat: bigint): Promise<string> {
    const asked = { amountMsat: `${amountMsat}`, description: 'to eclair' };
    return (await this.call('createinvoice', asked, z.object({ serialized: z.string() }))).serialized;
  }

  async pay(bolt11: string, { maxFeeMsat = DEFAULT_MAX_FEE_MSAT }: PayOptions = {}): Promise<void> {
    await this.call('payinvoice', { invoice: bolt11, maxFeeFlatSat: `${maxFeeMsat / 1_000n}` });
  }

  async payment(paymentHash: string): Promise<ForeignPayment> {
    const attempts = (await this.call('getsentinfo', { paymentHash }, z.array(paymentSchema))).map(
      ({ status }) => status,
    );
    const statuses = attempts.map(({ type }) => paymentStatus[type] ?? 'inFlight');
    const status = (['succeeded', 'inFlight', 'failed'] as const).find((each) => statuses.includes(each)) ?? 'inFlight';
    const feeMsat = attempts.reduce((total, { feesPaid = 0n }) => total + feesPaid, 0n);
    return { status, feeMsat, ...(status === 'failed' && { failure: JSON.stringify(attempts) }) };
  }

  async keysend(nodeId: string, amountMsat: bigint): Promise<string> {
    const id = await this.call('sendtonode', { nodeId, amountMsat: `${amountMsat}` }, z.string());
    const [sent] = await this.call('getsentinfo', { id }, z.array(z.object({ paymentHash: z.string() })));
    return sent!.paymentHash;
  }

  async close(fundingOutpoint: string): Promise<void> {
    await this.call('close', { channelId: await this.#channelId(fundingOutpoint) });
  }

  async raiseClose(fundingOutpoint: string, satPerVbyte: number): Promise<void> {
    const channelId = await this.#channelId(fundingOutpoint);
    await this.call('close', { channelId, preferredFeerateSatByte: `${satPerVbyte}` });
  }

  async forceClose(fundingOutpoint: string): Promise<void> {
    await this.call('forceclose', { channelId: await this.#channelId(fundingOutpoint) });
  }

  /** eclair 0.13.0 lists a closed channel with its commitments for another minute (`Channel.scala`). */
  async isOver(fundingOutpoint: string): Promise<boolean> {
    return !(await this.#channels()).some(
      ({ state, data }) => state !== 'CLOSED' && data.commitments.active[0]!.fundingInput === fundingOutpoint,
    );
  }

  /** Its seeds and the copy that it keeps of its database are the backup, as its manual has it. */
  async restore(): Promise<void> {
    const { dataDir } = this.process;
    const lostDir = `${dataDir}-lost`;
    cpSync(dataDir, lostDir, { recursive: true });
    this.process.loseData();
    mkdirSync(join(dataDir, 'regtest'));
    for (const seed of ['node_seed.dat', 'channel_seed.dat'].flatMap((name) => [name, join('regtest', name)])) {
      if (existsSync(join(lostDir, seed))) copyFileSync(join(lostDir, seed), join(dataDir, seed));
    }
    renameSync(join(lostDir, 'regtest', 'eclair.sqlite.bak'), join(dataDir, 'regtest', 'eclair.sqlite'));
    await this.start();
  }

  async policiesOf(shortChannelId: string): Promise<number> {
    const updates = await this.call('allupdates', {}, z.array(updateSchema));
    return updates.filter((update) => update.shortChannelId === shortChannelId && update.channelFlags.isEnabled).length;
  }

  async aliasOf(nodeId: string): Promise<string | undefined> {
    const schema = z.object({ announcement: z.object({ alias: z.string() }) });
    return this.call('node', { nodeId }, schema).then(
      ({ announcement }) => announcement.alias,
      () => undefined,
    );
  }

  #info(): Promise<{ nodeId: string; blockHeight: number }> {
    return this.call('getinfo', {}, z.object({ nodeId: z.string(), blockHeight: z.int() }));
  }

  async #channels(): Promise<z.output<typeof channelSchema>[]> {
    // A channel that is being opened has no commitments yet.
    const channels = await this.call('channels', {}, z.array(z.unknown()));
    return channels.flatMap((channel) => channelSchema.safeParse(channel).data ?? []);
  }

  async #channelId(fundingOutpoint: string): Promise<string> {
    const found = (await this.#channels()).find(
      (channel) => channel.data.commitments.active[0]!.fundingInput === fundingOutpoint,
    );
    if (found === undefined) throw new Error(`eclair has no channel ${fundingOutpoint}`);
    return found.channelId;
  }

  #configuration(): string {
    const { rpcPort, cookieFile, zmqBlock, zmqTransaction } = this.#chain;
    const [port, apiPort] = this.#ports;
    const satPerByte = Math.max(1, Math.round((this.#satPerKw * 4) / 1_000));
    return `
eclair.chain = regtest
eclair.node-alias = ${this.process.name}
eclair.server { binding-ip = 127.0.0.1, port = ${port} }
eclair.api { enabled = true, binding-ip = 127.0.0.1, port = ${apiPort}, password = ${PASSWORD} }
eclair.bitcoind {
  host = 127.0.0.1, rpcport = ${rpcPort}, auth = safecookie, cookie = "${cookieFile}", wallet = ${WALLET}
  zmqblock = "${zmqBlock}", zmqtx = "${zmqTransaction}", startup-locked-utxos-behavior = unlock
}
eclair.on-chain-fees.default-feerates { minimum = 1, slow = ${satPerByte}, medium = ${satPerByte}, fast = ${satPerByte}, fastest = ${satPerByte} }
eclair.router { broadcast-interval = 1 second, sync.whitelist = ${JSON.stringify(this.#gossipPartners)} }
eclair.channel { max-block-processing-delay = 0 seconds, max-tx-publish-retry-delay = 1 second, max-restart-watch-delay = 0 seconds }
// Runnel waits for as many blocks once it has closed by force: 720 by default.
eclair.channel.to-remote-delay-blocks = 144
eclair.initial-random-reconnect-delay = 1 second
eclair.max-reconnect-interval = 2 seconds
eclair.file-backup.interval = 1 second
// They ask other hosts for the chain's tip.
eclair.blockchain-watchdog.sources = []
`;
  }

  /** Calls a method of its own API, for what only this implementation has. */
  async call<T = unknown>(method: string, form: Readonly<Record<string, string>>, schema?: z.ZodType<T>): Promise<T> {
    const authorization = `Basic ${Buffer.from(`:${PASSWORD}`).toString('base64')}`;
    const response = await fetch(`http://127.0.0.1:${this.#ports[1]}/${method}`, {
      method: 'POST',
      headers: { authorization },
      body: new URLSearchParams(form),
    });
    const text = await response.text();
    if (!response.ok)
      throw new Error(`eclair refused ${method}: ${refusalSchema.safeParse(safeJson(text)).data?.error ?? text}`);
    const answer = safeJson(text);
    return schema === undefined ? (answer as T) : schema.parse(answer);
  }
}

/** Some answers are bare text. */
function safeJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
