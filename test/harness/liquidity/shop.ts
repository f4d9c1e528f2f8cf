/** A simulated mesh in which a shop without coins or channels knows only its customer, who has a channel with each provider. */
import { onTestFinished } from 'vitest';
import { bytesOf } from '../../../protocols/hex.ts';
import { Mesh, type MeshOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { Input, NodeApi, Output } from '../../../src/features/all/contract.ts';
import { defaultBuying, type BuyingSettings } from '../../../src/features/buying/settings.ts';
import { defaultSelling } from '../../../src/features/selling/settings.ts';
import { apiOfNode } from '../api/api-of.ts';

export class Street {
  readonly mesh: Mesh;
  readonly shop: MeshNode;
  readonly customer: MeshNode;
  readonly provider: MeshNode;

  private constructor(mesh: Mesh) {
    this.mesh = mesh;
    this.shop = mesh.add('shop');
    this.customer = mesh.named('customer');
    this.provider = mesh.named('provider');
  }

  /** Each of the `rivals` asks 100 sat more than the provider before it. */
  static async create(
    buying: Partial<BuyingSettings> = {},
    rivals: readonly string[] = [],
    options: Partial<MeshOptions> = {},
  ): Promise<Street> {
    const providers = ['provider', ...rivals];
    const mesh = await Mesh.create({
      seed: 'street',
      nodes: ['customer', ...providers],
      policyOf: () => ({ minimumDepth: 3 }),
      ...options,
    });
    onTestFinished(() => mesh.end());
    const street = new Street(mesh);
    const { shop, customer } = street;
    for (const [place, name] of providers.entries()) {
      const node = mesh.named(name);
      node.options = {
        selling: {
          ...defaultSelling,
          capitalSat: 10_000_000n,
          feeBaseSat: defaultSelling.feeBaseSat + 100n * BigInt(place),
        },
      };
      await street.restart(node);
      await mesh.outcome(mesh.openChannel(customer, node, 2_500_000n, { pushMsat: 100_000_000n }));
    }
    await street.mine(6);
    await mesh.runFor(10_000);
    await street.configure(buying);
    await mesh.outcome(mesh.connect(shop, customer));
    await mesh.until('the shop has the gossip', () =>
      providers.every((name) => shop.node.gossip.store.alias(mesh.named(name).nodeId) !== undefined),
    );
    return street;
  }

  get api(): NodeApi {
    return apiOfNode(this.shop.node);
  }

  /** Lists the states of the shop's purchases, oldest first. */
  get states(): string[] {
    return this.shop.node.features.buying.buyer.purchases.all().map(({ state }) => state);
  }

  get alarms(): string[] {
    return this.shop.node.alarms.list().map(({ code }) => code);
  }

  async configure(buying: Partial<BuyingSettings>): Promise<void> {
    this.shop.options = { buying: { ...defaultBuying, maxPriceSat: 10_000n, ...buying } };
    if (this.shop.isUp) await this.mesh.outcome(this.shop.stop());
    await this.restart(this.shop);
    await this.mesh.runFor(2_000);
  }

  async restart(node: MeshNode): Promise<void> {
    node.crash();
    node.start();
    await this.mesh.until(`${node.name} is ready`, () => node.isReady);
  }

  async mine(count: number): Promise<void> {
    await this.mesh.mine(count);
    await this.mesh.runFor(2_000);
  }

  /** Lets time pass until the newest purchase has this state. */
  reaches(state: string): Promise<void> {
    return this.mesh.until(`the purchase is ${state}`, () => this.shop.isUp && this.states.at(-1) === state);
  }

  invoice(amountSat?: bigint): Promise<Output<'invoice'>> {
    return this.mesh.outcome(this.api.invoice({ amountMsat: amountSat && amountSat * 1_000n }));
  }

  async quotes(amountSat = 1_000_000n): Promise<Output<'liquidityQuotes'>['quotes']> {
    return (await this.mesh.outcome(this.api.liquidityQuotes({ amountSat }))).quotes;
  }

  buy(input: Partial<Input<'liquidityBuy'>> = {}): Promise<Output<'liquidityBuy'>> {
    return this.mesh.outcome(this.api.liquidityBuy({ amountSat: 1_000_000n, ...input }));
  }

  /** The customer pays all invoices at once. Resolves with the status of each payment at its end. */
  async pay(
    ...invoices: { readonly invoice?: string | undefined; readonly amountMsat?: bigint | undefined }[]
  ): Promise<string[]> {
    const { payments } = this.customer.node;
    const begun = await this.mesh.outcome(
      Promise.all(
        invoices.map(({ invoice = '', amountMsat }) =>
          payments.pay({ invoice, ...(amountMsat !== undefined && { amountMsat }) }),
        ),
      ),
    );
    const statusOf = ({ paymentHash }: (typeof begun)[number]): string => payments.getPayment(paymentHash).status;
    // The condition is asked after each step, so it reads no payment again that has ended.
    let ended = 0;
    await this.mesh.until('the payments end', () => {
      while (ended < begun.length && statusOf(begun[ended]!) !== 'inFlight') ended++;
      return ended === begun.length;
    });
    await this.mesh.runFor(1_000);
    return begun.map(statusOf);
  }

  receivedMsat({ paymentHash }: { readonly paymentHash: string }): bigint | undefined {
    return this.shop.node.payments.getInvoice(bytesOf(paymentHash)).receivedMsat;
  }

  /** Gives the shop a channel with its customer, over which it can send 100,000 sat and receive next to nothing. */
  async giveBalance(): Promise<void> {
    await this.mesh.outcome(
      this.mesh.openChannel(this.customer, this.shop, 105_000n, { pushMsat: 101_000_000n, announce: false }),
    );
    await this.mine(3);
  }
}
