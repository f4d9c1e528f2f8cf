import { expect } from 'vitest';
import { payer, PayError, type Payer, type PayerOptions } from '../../../src/sdk/pay/payer.ts';
import { FakeSeller, type SellerOptions } from './fake-seller.ts';
import { FakeWallet } from './fake-wallet.ts';

export interface Market extends Payer {
  readonly wallet: FakeWallet;
  readonly server: FakeSeller;
}

/** A payer with a wallet and a server of its own. */
export function market(seller: SellerOptions, options: Partial<PayerOptions> = {}): Market {
  const wallet = new FakeWallet();
  const server = new FakeSeller(seller);
  server.payBack = (invoice, amountMsat) => wallet.receive(invoice, amountMsat);
  return { wallet, server, ...payer({ node: wallet, fetch: server.fetch, ...options }) };
}

/** Resolves with the `PayError` of a promise that must reject with one. */
export async function errorOf(promise: Promise<unknown>): Promise<PayError> {
  const error = await promise.then(
    () => undefined,
    (error: unknown) => error,
  );
  expect(error).toBeInstanceOf(PayError);
  return error as PayError;
}
