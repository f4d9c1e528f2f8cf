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

/** A payment that was tried, and both ends' knowledge of it. */
interface Tried {
  readonly payer: NodeProcess;
  readonly payee: NodeProcess;
  readonly paymentHash: string;
  readonly amountMsat: bigint;
}

/** Two nodes pay each other until told to stop. What fails while their forwarder is down is tried as another payment. */
export class Traffic {
  readonly tried: Tried[] = [];
  succeeded = 0;
  inFlight = 0;
  /** How the last payment failed, for the message of a test that waits in vain. */
  lastFailure = 'none';
  #isOver = false;
  readonly #ends: readonly [NodeProcess, NodeProcess];
  readonly #random: HashSeeded;
  readonly #payers: Promise<void>[] = [];

  constructor(one: NodeProcess, other: NodeProcess, seed: string) {
    this.#ends = [one, other];
    this.#random = new HashSeeded(`${seed} amounts`);
  }

  start(): void {
    const [one, other] = this.#ends;
    for (const _ of range(0, PAYERS_A_SIDE)) {
      this.#payers.push(this.#payOn(one, other), this.#payOn(other, one));
    }
  }

  /** Resolves when no payment is in flight. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#payers);
    await waitUntil('no payment is in flight', 120_000, async () => {
      const left = await Promise.all(
        this.#ends.map(async ({ client }) => (await client.payments({ status: 'inFlight', limit: 1 })).total),
      );
      return left.every((total) => total === 0) ? undefined : `${left.join(' and ')} are`;
    });
  }

  /** Asks both ends what has become of each payment. */
  async outcomes() {
    const outcomes: Awaited<ReturnType<typeof outcomeOf>>[] = [];
    await forEachLimited(this.tried, ASKED_AT_ONCE, async (tried) => void outcomes.push(await outcomeOf(tried)));
    return outcomes;
  }

  async #payOn(payer: NodeProcess, payee: NodeProcess): Promise<void> {
    while (!this.#isOver) {
      // Every third stands in the commitments as an output.
      const amountMsat = BigInt(1 + this.#random.below(this.tried.length % 3 === 0 ? 2_000_000 : 300_000));
      const { invoice, paymentHash } = await payee.client.invoice({ amountMsat });
      this.tried.push({ payer, payee, paymentHash, amountMsat });
      this.inFlight++;
      try {
        const { status, failure } = await payer.client.pay({ invoice: invoice!, timeoutSeconds: 20 });
        if (status === 'succeeded') this.succeeded++;
        else this.lastFailure = `${payer.name}: ${failure?.message ?? status}`;
      } catch (error) {
        // Refused before it was tried, as with no route while the forwarder is down.
        if (!(error instanceof ApiError) || error.kind === 'internal') throw error;
        this.lastFailure = `${payer.name}: ${error.message}`;
        await sleep(REFUSED_MS);
      } finally {
        this.inFlight--;
      }
      await sleep(20);
    }
  }
}

async function outcomeOf(tried: Tried) {
  const { payer, payee, paymentHash, amountMsat } = tried;
  const payment = await paymentOf(payer, paymentHash);
  const { invoices } = await payee.client.invoices({ paymentHash });
  const isReceived = invoices[0]?.status === 'paid' && invoices[0].receivedMsat === amountMsat;
  return { ...tried, isPaid: payment?.status === 'succeeded', isReceived, feeMsat: payment?.feeMsat ?? 0n };
}

/** Undefined for one that the node refused before it tried. */
async function paymentOf(payer: NodeProcess, paymentHash: string): Promise<Output<'payment'> | undefined> {
  try {
    return await payer.client.payment({ paymentHash });
  } catch (error) {
    if (error instanceof ApiError && error.kind === 'notFound') return undefined;
    throw error;
  }
}
