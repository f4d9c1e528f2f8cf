import { expect, it, onTestFinished } from 'vitest';
import { sumOf } from '../../../../protocols/units.ts';
import type { ApiError } from '../../../../src/api/errors.ts';
import { errorWithoutFunds } from '../../../../src/api/hidden-funds.ts';
import { ungrouped } from '../../../../src/common/amounts.ts';
import { Mesh, type MeshOptions } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';

/** Alice has four UTXOs of 250,000 sat. */
async function setUp(options: Partial<MeshOptions> = {}) {
  const mesh = await Mesh.create({
    seed: 'unspendable',
    nodes: ['alice', 'bob'],
    coinSat: 250_000n,
    isStrict: false,
    ...options,
  });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.connect(alice, bob));
  const api = nodeApi(alice.node);
  const { address } = bob.node.wallet.newAddress();
  const withdraw = (terms: object) => mesh.outcome(api.withdraw({ address, ...terms }));
  const refusal = (terms: object) =>
    withdraw(terms).then(
      () => expect.unreachable(),
      (error: ApiError) => error,
    );
  const hint = async (terms: object) => ungrouped((await refusal(terms)).hint ?? '');
  const causes = async () =>
    Object.fromEntries(((await api.balance({})).unspendable ?? []).map((each) => [each.cause, each]));
  const open = (terms = {}) => mesh.outcome(api.open({ nodeId: bob.nodeId, amountSat: 200_000n, ...terms }));
  return { mesh, alice, bob, api, withdraw, refusal, hint, causes, open };
}

it('names the height at which the reserve of a closed channel is free', async () => {
  const { mesh, api, bob, withdraw, hint, causes, open } = await setUp();
  await open();
  await mesh.mine(6);
  expect(await hint({ amountSat: 795_000n })).toMatch(
    /^deposit more .*10000 sat is the fee reserve, .* as long as a channel is open/,
  );
  await mesh.outcome(api.close({ channel: bob.nodeId }));
  await mesh.runFor(1_000);
  await mesh.mine(1);
  const sent = await withdraw({ all: true });
  expect([sent.unspendable, sent.reserveWarning]).toMatchObject([
    [{ cause: 'reserve_closed', amountSat: 10_000n }],
    undefined,
  ]);
  await mesh.mine(1);
  const { untilHeight } = (await causes()).reserve_closed!;
  expect(await hint({ all: true })).toMatch(
    new RegExp(`^wait: 10000 sat is the fee reserve of a closed channel, .* at height ${untilHeight}$`),
  );
  await mesh.mine(untilHeight! - mesh.chain.height - 1);
  expect(await hint({ all: true })).toContain('1 block from now');
  await mesh.mine(1);
  await withdraw({ all: true });
});

it('names the delay of a force close', async () => {
  const { mesh, alice, api, bob, hint, causes, open } = await setUp();
  await open();
  await mesh.mine(6);
  await mesh.outcome(api.close({ channel: bob.nodeId, force: true }));
  await mesh.runFor(1_000);
  await mesh.mine(1);
  const { closing, reserve_closed: reserve } = await causes();
  const { outputs } = (await api.pending({})).channels[0]!;
  expect(closing!.untilHeight).toBe(outputs.find(({ kind }) => kind === 'to_local')!.untilHeight);
  expect(reserve!.untilHeight).toBe(closing!.untilHeight! + alice.node.options.channelPolicy.irrevocableDepth);
  expect(await hint({ amountSat: 900_000n })).toContain(ungrouped(closing!.text));
});

it('names a chain of unconfirmed change that is too long', async () => {
  const { mesh, withdraw, hint } = await setUp();
  await withdraw({ amountSat: 800_000n });
  expect(await hint({ all: true })).toMatch(/^wait: \d+ sat is unconfirmed change/);
  expect(await hint({ amountSat: 300_000n })).toMatch(/^deposit more [^(]*$/);
  for (let count = 1; count < 25; count++) await withdraw({ amountSat: 1_000n });
  expect(await hint({ amountSat: 1_000n })).toMatch(
    /^wait: \d+ sat is change at the end of 25 unconfirmed transactions/,
  );
  await mesh.mine(1);
  await withdraw({ amountSat: 1_000n });
});

it('accounts for every satoshi', async () => {
  const { mesh, alice, api, causes, open, withdraw, refusal } = await setUp({ trusts: { bob: ['alice'] } });
  const { wallet } = alice.node;
  mesh.chain.fund([{ script: wallet.newAddress().script, amountSat: 300n }]);
  mesh.chain.embedded.generate(1, wallet.newAddress().script);
  await mesh.everybodySees();
  const [first, second] = wallet.listUnspent();
  wallet.freeze([first!]);
  wallet.reserveUtxos([second!], 'a test');
  await open({ zeroConf: true, amountSat: 100_000n });
  await mesh.runFor(1_000);
  const all = await causes();
  expect(Object.keys(all)).toEqual(expect.arrayContaining(['frozen', 'reserved', 'immature', 'zero_conf', 'reserve']));
  expect(all.immature!.untilHeight).toBe(mesh.chain.height + 99);
  const { details } = await refusal({ amountSat: 9_000_000n, feeratePerKw: 2_000 });
  expect(details.unspendable).toContainEqual(expect.objectContaining({ cause: 'uneconomical', amountSat: 300n }));
  const { confirmedSat, unconfirmedSat, immatureSat, reservedSat } = (await api.balance({})).onchain;
  const { amountSat, feeSat } = await withdraw({ all: true, feeratePerKw: 2_000 });
  const heldSat = sumOf(Object.values(all).map((each) => each.amountSat));
  expect(amountSat + feeSat + heldSat + 300n).toBe(confirmedSat + unconfirmedSat + immatureSat + reservedSat);
});

it('tells a token without the `read` permission nothing of it', async () => {
  const { refusal } = await setUp();
  const { message, hint, details } = errorWithoutFunds(await refusal({ amountSat: 9_000_000n })) as ApiError;
  expect([`${message} ${hint}`.match(/\d/), details]).toEqual([null, {}]);
});
