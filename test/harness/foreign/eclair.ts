/** Runs eclair for a test. */
import { copyFileSync, cpSync, existsSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { payment } from '../../../src/devnet/cluster/foreign/eclair/answers.ts';
import { EclairDriver } from '../../../src/devnet/cluster/foreign/eclair/driver.ts';
import { eclairHttp } from '../../../src/devnet/cluster/foreign/eclair/http.ts';
import { eclairEnvironment, prepareEclair } from '../../../src/devnet/cluster/foreign/eclair/launch.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { USUAL_SAT_PER_KW } from './foreign-bitcoind.ts';
import { ForeignNode, LIMITS, type ForeignPayment, type ForeignStart } from './foreign-node.ts';

export class Eclair extends ForeignNode {
  override readonly hasWholeBackup = true;
  readonly #apiPort: number;
  readonly #gossipPartners: string[] = [];
  #satPerKw = USUAL_SAT_PER_KW;

  private constructor(options: ForeignStart, [port = 0, apiPort = 0]: number[]) {
    super(options, port, new EclairDriver(eclairHttp(apiPort)));
    this.#apiPort = apiPort;
  }

  static async start(options: ForeignStart): Promise<Eclair> {
    const eclair = new Eclair(options, await freePorts(2));
    await eclair.start();
    return eclair;
  }

  async start(): Promise<void> {
    const satPerByte = Math.max(1, Math.round((this.#satPerKw * 4) / 1_000));
    const settings = `
eclair.on-chain-fees.default-feerates { minimum = 1, slow = ${satPerByte}, medium = ${satPerByte}, fast = ${satPerByte}, fastest = ${satPerByte} }
eclair.router.sync.whitelist = ${JSON.stringify(this.#gossipPartners)}
eclair.file-backup.interval = 1 second
`;
    this.process.start(await prepareEclair(this.place, this.#apiPort, settings), eclairEnvironment);
    await this.untilUp();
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

  /** On regtest eclair asks nobody for feerates, and has those of its configuration. */
  override async takeFeerate(satPerKw: number): Promise<void> {
    if (satPerKw === this.#satPerKw) return;
    this.#satPerKw = satPerKw;
    await this.process.stop();
    await this.start();
  }

  /** eclair asks nobody else for gossip that it has no channel with (`Switchboard.scala`). */
  override async hearGossipOf(nodeId: string): Promise<void> {
    this.#gossipPartners.push(nodeId);
    await this.process.stop();
    await this.start();
  }

  async invoice(amountMsat: bigint): Promise<string> {
    const asked = { amountMsat: `${amountMsat}`, description: 'to eclair' };
    return (await this.call('createinvoice', asked, z.object({ serialized: z.string() }))).serialized;
  }

  async pay(bolt11: string, maxFeeMsat = LIMITS.maxFeeMsat): Promise<void> {
    await this.call('payinvoice', { invoice: bolt11, maxFeeFlatSat: `${maxFeeMsat / 1_000n}` });
  }

  async payment(paymentHash: string): Promise<ForeignPayment> {
    const found = (await this.call('getsentinfo', { paymentHash }, payment)) ?? { status: 'inFlight', feeMsat: 0n };
    return found.status === 'failed' ? { ...found, failure: found.failure ?? 'it does not say why' } : found;
  }

  override async raiseClose(fundingOutpoint: string, satPerVbyte: number): Promise<void> {
    const { channelId } = await this.channelAt(fundingOutpoint);
    await this.call('close', { channelId, preferredFeerateSatByte: `${satPerVbyte}` });
  }

  /** Calls a method of its own API, for what only this implementation has. */
  async call<T = unknown>(method: string, form: Readonly<Record<string, string>>, schema?: z.ZodType<T>): Promise<T> {
    const answer = await eclairHttp(this.#apiPort)(method, form);
    return schema === undefined ? (answer as T) : schema.parse(answer);
  }
}
