/** Runs lnd for a test, with a wallet that can be restored from its seed. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { parseScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import * as answers from '../../../src/devnet/cluster/foreign/lnd/answers.ts';
import { base64, LndDriver } from '../../../src/devnet/cluster/foreign/lnd/driver.ts';
import { lndArguments } from '../../../src/devnet/cluster/foreign/lnd/launch.ts';
import { lndRest, type LndCall } from '../../../src/devnet/cluster/foreign/lnd/rest.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { ForeignNode, LIMITS, type ForeignChannel, type ForeignPayment, type ForeignStart } from './foreign-node.ts';
import type { Hold } from './zero-fee-peers.ts';

const PASSWORD = 'a password of the test';
/** A restored wallet looks for coins at so many unused addresses in a row. */
const RECOVERY_WINDOW = 100;

export class Lnd extends ForeignNode {
  /** The URL of its REST API. */
  readonly api: string;
  /** Calls a method of its own API, for what only this implementation has. */
  readonly call: LndCall;
  override readonly simulatedPeer = 'lnd';
  readonly #args: readonly string[];
  /** Its words are all that its owner has on paper. */
  #seed: readonly string[] = [];
  /** A new wallet takes over the channels of this file. */
  #channelBackup: string | undefined;

  private constructor(
    options: ForeignStart,
    [port = 0, rpcPort = 0, restPort = 0]: number[],
    flags: readonly string[],
  ) {
    const api = `http://127.0.0.1:${restPort}`;
    super(options, port, new LndDriver(lndRest(api)));
    this.api = api;
    this.call = lndRest(api);
    const passwordFile = `${this.process.dataDir}.password`;
    writeFileSync(passwordFile, PASSWORD);
    this.#args = [
      ...lndArguments(this.place, rpcPort, restPort),
      '--debuglevel=debug',
      `--wallet-unlock-password-file=${passwordFile}`,
      '--wallet-unlock-allow-create',
      ...flags,
    ];
  }

  static async start(options: ForeignStart, flags: readonly string[] = []): Promise<Lnd> {
    const lnd = new Lnd(options, await freePorts(3), flags);
    await lnd.start();
    return lnd;
  }

  async start(): Promise<void> {
    this.process.start(this.#args);
    await this.untilUp(async () => {
      const told = await this.#get('/v1/state', z.object({ state: z.string() })).catch(() => undefined);
      if (told?.state === 'NON_EXISTING') await this.#createWallet();
    });
  }

  async restore(): Promise<void> {
    const path = join(this.process.dataDir, 'data', 'chain', 'bitcoin', 'regtest', 'channel.backup');
    this.#channelBackup = readFileSync(path, 'base64');
    this.process.loseData();
    await this.start();
  }

  override async channels(): Promise<readonly ForeignChannel[]> {
    const open = (await super.channels()).filter(({ state }) => state === 'normal');
    const inGraph = await Promise.all(open.map(({ fundingOutpoint }) => this.#hasEdge(fundingOutpoint)));
    return open.map((channel, index) => ({ ...channel, isUsable: channel.isUsable && inGraph[index]! }));
  }

  async invoice(amountMsat: bigint): Promise<string> {
    return z
      .object({ payment_request: z.string() })
      .parse(await this.call('POST', '/v1/invoices', { value_msat: `${amountMsat}` })).payment_request;
  }

  async hold(amountMsat: bigint): Promise<Hold> {
    const preimage = randomBytes(32);
    const paymentHash = hexOf(sha256(preimage));
    const answer = await this.call('POST', '/v2/invoices/hodl', {
      hash: base64(paymentHash),
      value_msat: `${amountMsat}`,
    });
    return {
      invoice: z.object({ payment_request: z.string() }).parse(answer).payment_request,
      isHeld: async () =>
        (await this.#get(`/v1/invoice/${paymentHash}`, z.object({ state: z.string() }))).state === 'ACCEPTED',
      settle: () => this.call('POST', '/v2/invoices/settle', { preimage: preimage.toString('base64') }),
      cancel: () => this.call('POST', '/v2/invoices/cancel', { payment_hash: base64(paymentHash) }),
    };
  }

  async pay(bolt11: string, maxFeeMsat = LIMITS.maxFeeMsat): Promise<void> {
    const limits = { timeout_seconds: LIMITS.timeoutSeconds, fee_limit_msat: `${maxFeeMsat}` };
    await this.call('POST', '/v2/router/send', { payment_request: bolt11, ...limits });
  }

  payment(paymentHash: string): Promise<ForeignPayment> {
    return this.#get(`/v2/router/track/${Buffer.from(paymentHash, 'hex').toString('base64url')}=`, answers.payment);
  }

  override async raiseClose(fundingOutpoint: string, satPerVbyte: number): Promise<void> {
    await this.call('DELETE', `/v1/channels/${fundingOutpoint.replace(':', '/')}?sat_per_vbyte=${satPerVbyte}`);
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

  /** Returns the address of its watchtower, which `--watchtower.active` runs. */
  async towerAddress(): Promise<string> {
    const schema = z.object({ pubkey: z.string(), listeners: z.array(z.string()) });
    const { pubkey, listeners } = await this.#get('/v2/watchtower/server', schema);
    return `${Buffer.from(pubkey, 'base64').toString('hex')}@${listeners[0]}`;
  }

  override async aliasOf(nodeId: string): Promise<string | undefined> {
    const found = await this.#get(`/v1/graph/node/${nodeId}`, z.object({ node: answers.node })).catch(() => undefined);
    return found?.node.alias;
  }

  /** By default lnd keeps its answer about the whole graph for a minute, so tests ask for single nodes and edges. */
  protected override edge(shortChannelId: string) {
    return this.#get(`/v1/graph/edge/${parseScid(shortChannelId)}`, answers.edge).catch(() => undefined);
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

  async #get<T>(path: string, schema: z.ZodType<T>): Promise<T> {
    return schema.parse(await this.call('GET', path));
  }

  /** lnd has a new channel in its graph up to a second after it is active, and cannot close it simply before that. */
  async #hasEdge(fundingOutpoint: string): Promise<boolean> {
    try {
      const { policy1, policy2 } = await this.#get(`/v1/graph/edge/0?chan_point=${fundingOutpoint}`, answers.edge);
      return Boolean(policy1 ?? policy2);
    } catch (error) {
      if (/edge not found|zombie/.test(String(error))) return false;
      throw error;
    }
  }
}
