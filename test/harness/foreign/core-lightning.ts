/** Runs Core Lightning for a test. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { msat, payment } from '../../../src/devnet/cluster/foreign/cln/answers.ts';
import { ClnDriver } from '../../../src/devnet/cluster/foreign/cln/driver.ts';
import { CLN_MAINNET_DELAYS, clnArguments } from '../../../src/devnet/cluster/foreign/cln/launch.ts';
import { clnSocket } from '../../../src/devnet/cluster/foreign/cln/socket.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { ForeignNode, LIMITS, START_TIMEOUT_MS, type ForeignPayment, type ForeignStart } from './foreign-node.ts';
import { hashOf } from './invoice-hash.ts';

const FEERATES_TIMEOUT_MS = 20_000;
/** bitcoind tells satoshis for 1,000 bytes. */
const ROUNDING_SAT = 10;
/** These are its defaults on mainnet. On regtest it takes any feerate, and makes up its own. */
export const FEES_AS_ON_MAINNET = ['--ignore-fee-limits=false', '--dev-no-fake-fees=true'];
const AS_ON_MAINNET = [...FEES_AS_ON_MAINNET, ...CLN_MAINNET_DELAYS];

export class CoreLightning extends ForeignNode {
  /** In 26.06 the process that watches the chain for such a channel ends: it cannot tell what the peer's anchor is. */
  override readonly isPaidOnceRestored = false;
  override readonly relaysFirstUpdate = false;
  override readonly hasToRemoteAsCoin = true;
  readonly #args: readonly string[];
  /** What `pay` has said of payments that it gave up. */
  readonly #refusals = new Map<string, string>();

  private constructor(options: ForeignStart, port: number, flags: readonly string[]) {
    super(options, port, new ClnDriver(clnSocket(options.process.dataDir)));
    this.#args = [...clnArguments(this.place), '--log-level=debug', ...flags];
  }

  static async start(options: ForeignStart, flags: readonly string[] = AS_ON_MAINNET): Promise<CoreLightning> {
    const [port = 0] = await freePorts(1);
    const node = new CoreLightning(options, port, flags);
    await node.start();
    return node;
  }

  async start(more: readonly string[] = []): Promise<void> {
    this.process.start([...this.#args, ...more]);
    await this.untilUp();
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
    await this.start(['--rescan=-1']);
    await this.call('emergencyrecover', {});
    const hasRead = async (): Promise<string | undefined> => ((await this.height()) > 0 ? undefined : 'it is at it');
    await waitUntil('Core Lightning has read the chain from its beginning', START_TIMEOUT_MS, hasRead);
  }

  /** The least that it takes of a peer is half of the lowest of its last estimates. */
  override async takeFeerate(satPerKw: number): Promise<void> {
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

  /** Unlike the driver, this counts reserved and immature coins too. */
  override async onchainSat(): Promise<bigint> {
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

  async invoice(amountMsat: bigint): Promise<string> {
    const asked = { amount_msat: `${amountMsat}msat`, label: randomUUID(), description: 'to Core Lightning' };
    return (await this.call('invoice', asked, z.object({ bolt11: z.string() }))).bolt11;
  }

  async pay(bolt11: string, maxFeeMsat = LIMITS.maxFeeMsat): Promise<void> {
    // The answer comes with the outcome; a crash in between takes it away, and `payment` knows all the same.
    void this.call('pay', { bolt11, maxfee: `${maxFeeMsat}msat` }).catch((error: Error) =>
      this.#refusals.set(hashOf(bolt11), error.message),
    );
  }

  async payment(paymentHash: string): Promise<ForeignPayment> {
    const { pays } = await this.call('listpays', { payment_hash: paymentHash }, z.object({ pays: z.array(payment) }));
    const refusal = this.#refusals.get(paymentHash);
    const { status, feeMsat } = pays.at(-1) ?? { status: refusal === undefined ? 'inFlight' : 'failed', feeMsat: 0n };
    return status === 'failed'
      ? { status, feeMsat: 0n, failure: refusal ?? 'it does not say why' }
      : { status, feeMsat };
  }

  /** Calls a method of its own API, for what only this implementation has. */
  async call<T = unknown>(method: string, params: object, schema?: z.ZodType<T>): Promise<T> {
    const answer = await clnSocket(this.process.dataDir)(method, params);
    return schema === undefined ? (answer as T) : schema.parse(answer);
  }
}
