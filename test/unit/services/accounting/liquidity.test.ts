import { expect, it } from 'vitest';
import { bookFaults, entriesOf, netsOf, summaryOf } from '../../../harness/books/books.ts';
import { Street } from '../../../harness/liquidity/shop.ts';

it('books the prices of channels as fees of the buyer, and as income of the provider', async () => {
  const street = await Street.create();
  const { mesh, shop, provider } = street;
  const first = await street.invoice(100_000n);
  expect(await street.pay(first)).toEqual(['succeeded']);
  await street.mine(3);
  expect(await street.pay(await street.invoice(1_000n))).toEqual(['succeeded']);
  const order = await street.buy();
  await street.reaches('confirming');
  await mesh.runFor(2_000);
  await street.mine(3);

  const pricesMsat = [first.jit!.priceMsat, order.priceMsat] as const;
  expect(netsOf(await summaryOf(mesh, shop))).toEqual({
    receipt: 101_000_000n,
    liquidityFee: -pricesMsat[0] - pricesMsat[1],
  });
  const earned = await entriesOf(mesh, provider);
  expect(earned.filter(({ kind }) => kind === 'liquidityIncome')).toMatchObject(
    pricesMsat.map((amountMsat) => ({ amountMsat, counterparty: shop.nodeId })),
  );
  expect(earned.filter(({ kind }) => kind === 'forwardFee' || kind === 'receipt')).toHaveLength(1);
  expect(await bookFaults(mesh, 3)).toEqual([]);
}, 60_000);
