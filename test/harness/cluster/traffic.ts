import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { range } from '../../../src/devnet/cluster/topology.ts';
import { forEachLimited, waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { HashSeeded } from '../../../src/devnet/testing/seeded.ts';
import { ApiError, type Output } from '../../../src/sdk/client/client.ts';

const PAYERS_A_SIDE = 6;
/** Before somebody who was refused tries again. */
const REFUSED_MS = 200;
const ASKED_AT_ONCE = 40;

interface Tried {
  readonly payer: NodeProcess;
  readonly payee: NodeProcess;
  readonly paymentHash: string;
  readonly amountMsat: bigint;
  /** Whether the call of `pay` has answered that the payment succeeded. */
  isAnsweredAsPaid: boolean;
}

type Outcome = Awaited<ReturnType<typeof outcomeOf>>;

/** Two nodes pay each other until told to stop. What fails while their forwarder is down is tried as another payment. */
export class Traffic {
  readonly tried: Tried[] = [];
  succeeded = 0;
  inFlight = 0;
  /** How the last payment failed, for the message of a test that waits in vain. */
  lastFailure = 'none';
  #isOver = false;
  readonly #ends: readonly [NodeProcess, NodeProcess];
  readonly #mayEndsCrash: boolean;
  readonly #random: HashSeeded;
  readonly #payers: Promise<void>[] = [];

  /** Any error but a payer's refusal fails the test, unless the test brings down the two nodes themselves. */
  constructor(one: NodeProcess, other: NodeProcess, seed: string, { mayEndsCrash = false } = {}) {
    this.#mayEndsCrash = mayEndsCrash;
    this.#ends = [one, other];
    this.#random = new HashSeeded(`${seed} amounts`);
  }

  start(): void {
    const [one, other] = this.#ends;
    for (const _ of range(0, PAYERS_A_SIDE)) {
      this.#payers.push(this.#payOn(one, other), this.#payOn(other, one));
    }
  }

  /** Starts no more payments. Unlike `stop`, this also works while one of the two nodes is down. */
  async close(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#payers);
  }

  /** Resolves when no payment is in flight. */
  async stop(): Promise<void> {
    await this.close();
    await waitUntil('no payment is in flight', 120_000, async () => {
      const left = await Promise.all(
        this.#ends.map(async ({ client }) => (await client.payments({ status: 'inFlight', limit: 1 })).total),
      );
      return left.every((total) => total === 0) ? undefined : `${left.join(' and ')} are`;
    });
  }

  /** Asks both ends what has become of each payment. */
  async outcomes(): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    await forEachLimited(this.tried, ASKED_AT_ONCE, async (tried) => void outcomes.push(await outcomeOf(tried)));
    return outcomes;
  }

  async #payOn(payer: NodeProcess, payee: NodeProcess): Promise<void> {
    while (!this.#isOver) {
      try {
        await this.#pay(payer, payee);
      } catch (error) {
        if (!this.#mayEndsCrash) throw error;
        await this.#backOff(String(error));
      }
      await sleep(20);
    }
  }

  async #pay(payer: NodeProcess, payee: NodeProcess): Promise<void> {
    // Every third stands in the commitments as an output.
    const amountMsat = BigInt(1 + this.#random.below(this.tried.length % 3 === 0 ? 2_000_000 : 300_000));
    const { invoice, paymentHash } = await payee.client.invoice({ amountMsat });
    const tried = { payer, payee, paymentHash, amountMsat, isAnsweredAsPaid: false };
    this.tried.push(tried);
    this.inFlight++;
    try {
      const { status, failure } = await payer.client.pay({ invoice: invoice!, timeoutSeconds: 20 });
      tried.isAnsweredAsPaid = status === 'succeeded';
      if (tried.isAnsweredAsPaid) this.succeeded++;
      else this.lastFailure = `${payer.name}: ${failure?.message ?? status}`;
    } catch (error) {
      // Refused before it was tried, as with no route while the forwarder is down.
      if (!(error instanceof ApiError) || error.kind === 'internal') throw error;
      await this.#backOff(`${payer.name}: ${error.message}`);
    } finally {
      this.inFlight--;
    }
  }

  #backOff(failure: string): Promise<void> {
    this.lastFailure = failure;
    return sleep(REFUSED_MS);
  }
}

/** Returns what each of these nodes must have gained in its channels, in msat. */
export function expectedGains(
  outcomes: readonly Outcome[],
  nodes: readonly NodeProcess[],
  forwarder: NodeProcess,
): bigint[] {
  const gains = nodes.map(() => 0n);
  for (const { payer, payee, amountMsat, feeMsat } of outcomes.filter(({ isPaid }) => isPaid)) {
    gains[nodes.indexOf(payer)]! -= amountMsat + feeMsat;
    gains[nodes.indexOf(payee)]! += amountMsat;
    gains[nodes.indexOf(forwarder)]! += feeMsat;
  }
  return gains;
}

async function outcomeOf(tried: Tried) {
  const { payer, payee, paymentHash, amountMsat } = tried;
  const payment = await paymentOf(payer, paymentHash);
  const { invoices } = await payee.client.invoices({ paymentHash });
  const isReceived = invoices[0]?.status === 'paid' && invoices[0].receivedMsat === amountMsat;
  return { ...tried, invoices, isPaid: payment?.status === 'succeeded', isReceived, feeMsat: payment?.feeMsat ?? 0n };
}

/** Undefined if the node refused the payment before it tried, or crashed before it had stored it. */
async function paymentOf(payer: NodeProcess, paymentHash: string): Promise<Output<'payment'> | undefined> {
  try {
    return await payer.client.payment({ paymentHash });
  } catch (error) {
    if (error instanceof ApiError && error.code === 'payment_unknown') return undefined;
    throw error;
  }
}
