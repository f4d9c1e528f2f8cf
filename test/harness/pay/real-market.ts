/** A buyer's node and a seller's node, and paywalls on ports of this machine. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startMesh, type TestMesh, type TestNode } from '../../../src/devnet/testing/testing.ts';
import { createClient } from '../../../src/sdk/client/client.ts';
import { payer, type Payer, type PayerOptions } from '../../../src/sdk/pay/payer.ts';
import { fundingFor } from '../../../src/sdk/pay/stream/funding.ts';
import { streamOfferOf } from '../../../src/sdk/pay/stream/stream-offer.ts';
import { paywall, type Paywall } from '../../../src/sdk/paywall/paywall.ts';

export const WAYS = ['credit', 'channel'] as const;

export class RealMarket {
  readonly mesh: TestMesh;
  readonly buyer: TestNode;
  readonly pay: Paywall;
  readonly #folder = mkdtempSync(join(tmpdir(), 'runnel-market-'));
  readonly #servers: Server[] = [];

  private constructor(mesh: TestMesh) {
    this.mesh = mesh;
    this.buyer = mesh.node('buyer');
    const { url: node, token } = mesh.node('shop');
    this.pay = paywall({ node, token, folder: this.#folder, pauseSeconds: 10 });
  }

  static async start(): Promise<RealMarket> {
    return new RealMarket(await startMesh({ channels: [['buyer', 'shop', 1_000_000n]] }));
  }

  /** Resolves with the origin of a new server. Each is another host for budgets, credit and channels. */
  async listen(listener: RequestListener): Promise<string> {
    const server = createServer(listener);
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** Resolves with a new token that may pay. The node counts the limits of a day for each token. */
  async token(): Promise<string> {
    return (await this.buyer.createtoken({ can: ['pay', 'invoice'], budgetSat: 500_000n, per: 'day' })).token;
  }

  /** Opens a channel to the server whose 402 this is, and resolves with the purse once it pays. */
  async fund(url: string, unpaid: Response, token = this.buyer.token): Promise<string> {
    const node = createClient({ url: this.buyer.url, token });
    const { purse } = await node.fundstream(fundingFor(url, streamOfferOf(unpaid)!.terms, 20_000n));
    await this.mesh.mine(3);
    await this.mesh.wait(2_000);
    return purse;
  }

  /** Resolves with a payer that pays the server in this way. `init` makes a request to `url` reach the paywall. */
  async payer(way: (typeof WAYS)[number], url: string, more: PayerOptions = {}, init?: RequestInit): Promise<Payer> {
    if (way === 'channel') return payer({ purse: await this.fund(url, await fetch(url, init)), ...more });
    return payer({ node: this.buyer.url, token: await this.token(), ...more });
  }

  async stop(): Promise<void> {
    for (const server of this.#servers) server.close().closeAllConnections();
    await this.pay.close();
    await this.mesh.stop();
    rmSync(this.#folder, { recursive: true });
  }
}
