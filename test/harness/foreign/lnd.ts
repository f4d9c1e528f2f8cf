/** This driver starts lnd and speaks to its REST API. */
import { createHash, randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { parseScid } from '../../../protocols/gossip/short-channel-id.ts';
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

const START_TIMEOUT_MS = 240_000;
const ANSWER_TIMEOUT_MS = 60_000;
const PASSWORD = 'a password of the test';
const PAY_TIMEOUT_SECONDS = 300;
const DEFAULT_MAX_FEE_MSAT = 100_000n;
/** A spontaneous payment carries its preimage in this custom record. */
const KEYSEND_RECORD = '5482373484';
/** A restored wallet looks for coins at so many unused addresses in a row. */
const RECOVERY_WINDOW = 100;

const amount = z.string().transform(BigInt);
const channelSchema = z.object({
  active: z.boolean(),
  remote_pubkey: z.string(),
  channel_point: z.string(),
  local_balance: amount,
  remote_balance: amount,
  initiator: z.boolean(),
  pending_htlcs: z.array(z.unknown()),
});
const paymentSchema = z.object({
  payment_hash: z.string(),
  status: z.string(),
  fee_msat: amount,
  failure_reason: z.string(),
});
const pendingSchema = z.object({ channel: z.object({ channel_point: z.string() }) });
const paymentStatus: Readonly<Record<string, ForeignPayment['status']>> = { SUCCEEDED: 'succeeded', FAILED: 'failed' };

export class Lnd implements ForeignNode {
  readonly process: ForeignProcess;
  readonly address: string;
  /** The URL of its REST API. */
  readonly api: string;
  readonly hasWholeBackup = false;
  readonly isPaidOnceRestored = true;
  readonly relaysFirstUpdate = true;
  readonly hasToRemoteAsCoin = false;
  readonly simulatedPeer = 'lnd';
  readonly #args: readonly string[];
  #nodeId = '';
  /** Its words are all that its owner has on paper. */
  #seed: readonly string[] = [];
  /** A new wallet takes over the channels of this file. */
  #channelBackup: string | undefined;

  private constructor(
    { process, chain }: ForeignStart,
    [port, rpcPort, restPort]: readonly number[],
    flags: readonly string[],
  ) {
    this.process = process;
    this.address = `127.0.0.1:${port}`;
    this.api = `http://127.0.0.1:${restPort}`;
    const passwordFile = `${process.dataDir}.password`;
    writeFileSync(passwordFile, PASSWORD);
    this.#args = [
      `--lnddir=${process.dataDir}`,
      `--alias=${process.name}`,
      '--debuglevel=debug',
      '--logging.file.disable',
      '--bitcoin.regtest',
      '--bitcoin.node=bitcoind',
      `--bitcoind.rpchost=127.0.0.1:${chain.rpcPort}`,
      `--bitcoind.rpccookie=${chain.cookieFile}`,
      `--bitcoind.zmqpubrawblock=${chain.zmqBlock}`,
      `--bitcoind.zmqpubrawtx=${chain.zmqTransaction}`,
      `--listen=${this.address}`,
      `--rpclisten=127.0.0.1:${rpcPort}`,
      `--restlisten=127.0.0.1:${restPort}`,
      '--no-rest-tls',
      '--tlsdisableautofill',
      '--no-macaroons',
      '--nobootstrap',
      `--wallet-unlock-password-file=${passwordFile}`,
      '--wallet-unlock-allow-create',
      '--trickledelay=100',
      '--gossip.sub-batch-delay=100ms',
      '--maxbackoff=2s',
      ...flags,
    ];
  }

  static async start(options: ForeignStart, flags: readonly string[] = []): Promise<Lnd> {
    const lnd = new Lnd(options, await freePorts(3), flags);
    await lnd.start();
    return lnd;
  }

  get nodeId(): string {
    return this.#nodeId;
  }

  async start(): Promise<void> {
    this.process.start(this.#args);
    await waitUntil('lnd answers', START_TIMEOUT_MS, async () => {
      this.process.assertRunning();
      const state = await this.#get('/v1/state', z.object({ state: z.string() })).then(
        (answer) => answer.state,
        String,
      );
      if (state === 'NON_EXISTING') await this.#createWallet();
      return state === 'SERVER_ACTIVE' ? undefined : `its state is ${state}`;
    });
    this.#nodeId = (await this.#get('/v1/getinfo', z.object({ identity_pubkey: z.string() }))).identity_pubkey;
  }

  async height(): Promise<number> {
    const info = await this.#get('/v1/getinfo', z.object({ block_height: z.int(), synced_to_chain: z.boolean() }));
    return info.synced_to_chain ? info.block_height : 0;
  }

  async newAddress(): Promise<string> {
    return (await this.#get('/v1/newaddress', z.object({ address: z.string() }))).address;
  }

  async onchainSat(): Promise<bigint> {
    return (await this.#get('/v1/balance/blockchain', z.object({ total_balance: amount }))).total_balance;
  }

  async connect(nodeId: string, address: string): Promise<void> {
    if (await this.isConnected(nodeId)) return;
    await this.call('POST', '/v1/peers', { addr: { pubkey: nodeId, host: address }, timeout: '10' });
    await waitUntil('lnd is connected', START_TIMEOUT_MS, async () =>
      (await this.isConnected(nodeId)) ? undefined : 'it is not',
    );
  }

  async disconnect(nodeId: string): Promise<void> {
    await this.call('DELETE', `/v1/peers/${nodeId}`);
  }

  async isConnected(nodeId: string): Promise<boolean> {
    const { peers } = await this.#get('/v1/peers', z.object({ peers: z.array(z.object({ pub_key: z.string() })) }));
    return peers.some((peer) => peer.pub_key === nodeId);
  }

  async open({ nodeId, fundingSat, pushMsat }: ForeignOpen): Promise<string> {
    const body = {
      node_pubkey: base64(nodeId),
      local_funding_amount: `${fundingSat}`,
      push_sat: `${pushMsat / 1000n}`,
      sat_per_vbyte: '2',
    };
    const opened = z.object({ funding_txid_bytes: z.string() }).parse(await this.call('POST', '/v1/channels', body));
    // The bytes are in the order of the wire.
    return Buffer.from(opened.funding_txid_bytes, 'base64').reverse().toString('hex');
  }

  async channels(): Promise<readonly ForeignChannel[]> {
    const { channels } = await this.#get('/v1/channels', z.object({ channels: z.array(channelSchema) }));
    const inGraph = await Promise.all(channels.map(({ channel_point }) => this.#hasEdge(channel_point)));
    return channels.map((channel, index) => ({
      nodeId: channel.remote_pubkey,
      fundingOutpoint: channel.channel_point,
      isUsable: channel.active && inGraph[index]!,
      numHtlcs: channel.pending_htlcs.length,
      accepterSat: channel.initiator ? channel.remote_balance : channel.local_balance,
    }));
  }

  async invoice(amountMsat: bigint): Promise<string> {
    return z
      .object({ payment_request: z.string() })
      .parse(await this.call('POST', '/v1/invoices', { value_msat: `${amountMsat}` })).payment_request;
  }

  async pay(bolt11: string, options: PayOptions = {}): Promise<void> {
    await this.#send({ payment_request: bolt11 }, options);
  }

  async payment(paymentHash: string): Promise<ForeignPayment> {
    const { payments } = await this.#get(
      '/v1/payments?include_incomplete=true',
      z.object({ payments: z.array(paymentSchema) }),
    );
    const found = payments.find((payment) => payment.payment_hash === paymentHash);
    if (found === undefined) throw new Error(`lnd knows no payment ${paymentHash}`);
    const status = paymentStatus[found.status] ?? 'inFlight';
    return { status, feeMsat: found.fee_msat, ...(status === 'failed' && { failure: found.failure_reason }) };
  }

  async keysend(nodeId: string, amountMsat: bigint): Promise<string> {
    const preimage = randomBytes(32);
    const hash = createHash('sha256').update(preimage).digest();
    const records = { [KEYSEND_RECORD]: preimage.toString('base64') };
    await this.#send(
      {
        dest: base64(nodeId),
        amt_msat: `${amountMsat}`,
        payment_hash: hash.toString('base64'),
        dest_custom_records: records,
      },
      {},
    );
    return hash.toString('hex');
  }

  async close(fundingOutpoint: string): Promise<void> {
    // With pending HTLCs lnd begins only if nobody waits for the end.
    await this.#firstOf('DELETE', `/v1/channels/${fundingOutpoint.replace(':', '/')}?no_wait=true`);
  }

  async raiseClose(fundingOutpoint: string, satPerVbyte: number): Promise<void> {
    await this.#firstOf('DELETE', `/v1/channels/${fundingOutpoint.replace(':', '/')}?sat_per_vbyte=${satPerVbyte}`);
  }

  async forceClose(fundingOutpoint: string): Promise<void> {
    await this.#firstOf('DELETE', `/v1/channels/${fundingOutpoint.replace(':', '/')}?force=true`);
  }

  async isOver(fundingOutpoint: string): Promise<boolean> {
    const schema = z.object({
      waiting_close_channels: z.array(pendingSchema),
      pending_force_closing_channels: z.array(pendingSchema),
    });
    const { waiting_close_channels, pending_force_closing_channels } = await this.#get('/v1/channels/pending', schema);
    const ending = [...waiting_close_channels, ...pending_force_closing_channels].map(
      ({ channel }) => channel.channel_point,
    );
    return ![...ending, ...(await this.channels()).map((channel) => channel.fundingOutpoint)].includes(fundingOutpoint);
  }

  async restore(): Promise<void> {
    const path = join(this.process.dataDir, 'data', 'chain', 'bitcoin', 'regtest', 'channel.backup');
    this.#channelBackup = readFileSync(path, 'base64');
    this.process.loseData();
    await this.start();
  }

  /** Does what `lncli wtclient add` does. It needs `--wtclient.active`. */
  async addTower(address: string): Promise<void> {
    const [key = '', place] = address.split('@');
    await this.call('POST', '/v2/watchtower/client', { pubkey: base64(key), address: place });
  }

  /** Returns how many states it has put into sessions since its start. */
  async numBackups(): Promise<number> {
    return (await this.#get('/v2/watchtower/client/stats', z.object({ num_backups: z.int() }))).num_backups;
  }

  async policiesOf(shortChannelId: string): Promise<number> {
    const policy = z.object({ disabled: z.boolean() }).nullable();
    const edge = z.object({ node1_policy: policy, node2_policy: policy });
    const found = await this.#get(`/v1/graph/edge/${parseScid(shortChannelId)}`, edge).catch(() => undefined);
    return [found?.node1_policy, found?.node2_policy].filter((each) => each?.disabled === false).length;
  }

  async aliasOf(nodeId: string): Promise<string | undefined> {
    const schema = z.object({ node: z.object({ alias: z.string(), last_update: z.int() }) });
    const found = await this.#get(`/v1/graph/node/${nodeId}`, schema).catch(() => undefined);
    return found === undefined || found.node.last_update === 0 ? undefined : found.node.alias;
  }

  /** Returns the address of its watchtower, which `--watchtower.active` runs. */
  async towerAddress(): Promise<string> {
    const schema = z.object({ pubkey: z.string(), listeners: z.array(z.string()) });
    const { pubkey, listeners } = await this.#get('/v2/watchtower/server', schema);
    return `${Buffer.from(pubkey, 'base64').toString('hex')}@${listeners[0]}`;
  }

  async #createWallet(): Promise<void> {
    const backup = this.#channelBackup;
    if (backup === undefined) {
      this.#seed = (
        await this.#get('/v1/genseed', z.object({ cipher_seed_mnemonic: z.array(z.string()) }))
      ).cipher_seed_mnemonic;
    }
    await this.call('POST', '/v1/initwallet', {
      wallet_password: Buffer.from(PASSWORD).toString('base64'),
      cipher_seed_mnemonic: this.#seed,
      ...(backup && {
        recovery_window: RECOVERY_WINDOW,
        channel_backups: { multi_chan_backup: { multi_chan_backup: backup } },
      }),
    });
  }

  async #send(payment: object, { maxFeeMsat = DEFAULT_MAX_FEE_MSAT }: PayOptions): Promise<void> {
    await this.#firstOf('POST', '/v2/router/send', {
      ...payment,
      timeout_seconds: PAY_TIMEOUT_SECONDS,
      fee_limit_msat: `${maxFeeMsat}`,
    });
  }

  async #get<T>(path: string, schema: z.ZodType<T>): Promise<T> {
    return schema.parse(await this.call('GET', path));
  }

  /** Calls a method of its own API, for what only this implementation has. */
  async call(method: string, path: string, body?: object): Promise<unknown> {
    const response = await this.#fetch(method, path, body);
    return response.json();
  }

  /** lnd has a new channel in its graph up to a second after it is active, and cannot close it simply before that. */
  async #hasEdge(fundingOutpoint: string): Promise<boolean> {
    const path = `/v1/graph/edge/0?chan_point=${fundingOutpoint}`;
    const edge = await this.#get(path, z.object({ node1_policy: z.unknown(), node2_policy: z.unknown() })).catch(
      (error: unknown) => {
        if (!/edge not found|zombie/.test(String(error))) throw error;
        return undefined;
      },
    );
    return Boolean(edge?.node1_policy ?? edge?.node2_policy);
  }

  /** Of a call that goes on telling: resolves with what it tells first, and hears no more of it. */
  async #firstOf(method: string, path: string, body?: object): Promise<void> {
    const response = await this.#fetch(method, path, body);
    const reader = response.body!.getReader();
    const { value } = await reader.read();
    await reader.cancel();
    const told = new TextDecoder().decode(value);
    if (told.startsWith('{"error"')) throw new Error(`lnd refused ${method} ${path}: ${told}`);
  }

  async #fetch(method: string, path: string, body?: object): Promise<Response> {
    const signal = AbortSignal.timeout(ANSWER_TIMEOUT_MS);
    const response = await fetch(`${this.api}${path}`, {
      method,
      signal,
      ...(body && { body: JSON.stringify(body) }),
    });
    if (!response.ok) throw new Error(`lnd refused ${method} ${path}: ${await response.text()}`);
    return response;
  }
}

const base64 = (hex: string): string => Buffer.from(hex, 'hex').toString('base64');
