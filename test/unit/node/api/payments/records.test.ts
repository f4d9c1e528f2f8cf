import { afterEach, beforeEach, expect, it } from 'vitest';
import { paymentsEvent } from '../../../../../src/api/answers/events/payment-events.ts';
import { paymentsApi } from '../../../../../src/api/answers/payments/payments-api.ts';
import type { ApiNode } from '../../../../../src/api/core-parts.ts';
import { renderInvoice } from '../../../../../src/cli/render/payments.ts';
import { contract, type Output } from '../../../../../src/features/all/contract.ts';
import { MAX_CUSTOM_BYTES } from '../../../../../src/lightning/payments/sending/custom-records.ts';
import { FakeNet, finish, quietly, type FakeNode } from '../../../../harness/payments/fixtures.ts';

const PODCAST = 7629169;
/** The type takes 5 bytes, and the length 3. */
const HEAD_BYTES = 8;

let net: FakeNet;
beforeEach(() => {
  net = new FakeNet();
  net.open('payer', 'neighbour', 100_000_000n, 100_000_000n);
  net.open('neighbour', 'payee', 100_000_000n, 100_000_000n);
  net.boot();
});
afterEach(() => finish(net));

const hexOfText = (text: string): string => Buffer.from(text).toString('hex');

const apiOf = ({ hub }: FakeNode) => {
  const store = { alias: () => undefined, nodeIds: () => [] };
  const parts = {
    payments: hub,
    buyer: hub,
    gossip: { store },
    channels: { all: () => [], get: () => undefined },
    channelStore: { loadIfSound: () => undefined },
  };
  return paymentsApi(parts as unknown as ApiNode);
};

async function send(records: string[]): Promise<Output<'payment'>> {
  const input = { nodeId: net.node('payee').nodeId, amountMsat: '5000', records };
  const call = apiOf(net.node('payer')).keysend(contract.keysend.input.decode(input), undefined);
  quietly(call);
  await net.settle();
  return call;
}

async function received(): Promise<Output<'settleinvoice'>> {
  const { invoices } = await apiOf(net.node('payee')).invoices({});
  return invoices[0]!;
}

it('the payee keeps what came with a payment, over a restart, and shows it as text that controls nothing', async () => {
  const tip = '{"podcast":"\u202eevil","action":"stream"}';
  await send([` ${PODCAST}=${hexOfText(tip).toUpperCase()} `, `133773311=${hexOfText('\u001b[2J')}`]);
  const payee = net.node('payee');
  const notice = payee.published.find((each) => each.type === 'invoice' && each.invoice.status === 'paid')!;
  payee.restart();
  const { records } = await received();
  expect(records).toEqual([
    { type: BigInt(PODCAST), hex: hexOfText(tip), text: tip },
    { type: 133773311n, hex: '1b5b324a' },
  ]);
  expect(paymentsEvent(notice, 0, () => '')).toMatchObject({ type: 'invoice', records });
  expect(renderInvoice(await received())).toContain(`${PODCAST}: {"podcast":"\ufffdevil"`);
});

it('carries what fits into the onion beside the route, and refuses what fits into none', async () => {
  const [fitting, most] = ['ab'.repeat(1_140), 'ab'.repeat(MAX_CUSTOM_BYTES - HEAD_BYTES)];
  await send([`${PODCAST}=${fitting}`]);
  expect((await received()).records).toEqual([{ type: BigInt(PODCAST), hex: fitting }]);
  expect((await send([`${PODCAST}=${most}`])).failure?.why).toContain('does not fit into the onion');
  await expect(send([`${PODCAST}=${most}ab`])).rejects.toMatchObject({
    code: 'records_invalid',
    message: `expected records of at most ${MAX_CUSTOM_BYTES} bytes in total, got ${MAX_CUSTOM_BYTES + 1}`,
  });
});

it.each([
  ['65535=00', 'a custom record type'],
  ['5482373484=00', 'a custom record type'],
  ['99999999999999999999=00', 'a custom record type'],
  [`${PODCAST}=00,${PODCAST}=01`, 'one record of each type'],
])('refuses %s with the cause', async (records, cause) => {
  await expect(send(records.split(','))).rejects.toMatchObject({ message: expect.stringContaining(cause) });
});

it.each(['7629169', '7629169=abc', '7629169={"podcast":1}', '=00', '-1=00'])(
  'says what it expects for %s',
  (record) => {
    const input = { nodeId: net.node('payee').nodeId, amountMsat: '1', records: [record] };
    expect(contract.keysend.input.safeDecode(input).error?.issues[0]?.message).toBe(
      'expected <type>=<value in hex>, such as 7629169=7b7d',
    );
  },
);
