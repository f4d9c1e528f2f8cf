import { Transaction } from 'bitcoinjs-lib';
import { expect, it } from 'vitest';
import { NeedsFullNodeError } from '../../../../src/bitcoin/chain/errors.ts';
import { faucetAddress, faucetOutput, faucetScript } from '../../../../src/devnet/cluster/chain/faucet.ts';
import { Key, spend } from '../../../harness/chain/fixtures.ts';
import { LightWorld, TIP_HEIGHT } from '../../../harness/chain/light-world.ts';

it('a light node that reads the whole chain finds a P2WSH output until it is spent, and again after a reorg', async () => {
  const world = new LightWorld();
  const { truth } = world;
  const payment = world.payment();
  const funding = spend([{ txid: payment.getId(), index: 0, amountSat: payment.outs[0]!.value, key: truth.miner }], {
    outputs: [{ script: faucetOutput, value: 50_000n }],
  });
  for (const each of [payment, funding]) truth.send(each);
  truth.call('generatetoaddress', 6, faucetAddress);
  world.peer();
  world.start({ findsOutputs: true });
  const lookUp = async (outputIndex = 0) => {
    await world.expectTruth();
    return world.outcome(world.light.outputAt(TIP_HEIGHT + 1, 2, outputIndex));
  };
  const found = { txid: funding.getId(), amountSat: 50_000n, script: faucetOutput };
  expect(await lookUp()).toEqual({ ...found, confirmations: 6 });
  expect(await lookUp(7)).toBeUndefined();
  expect(await world.light.outputAt(TIP_HEIGHT + 1, 0, 0)).toBeUndefined();

  const close = new Transaction();
  close.addInput(funding.getHash(), 0);
  close.addOutput(new Key(3).script, 49_000n);
  close.setWitness(0, [faucetScript]);
  truth.send(close);
  const [closing] = truth.mine(1);
  expect(await lookUp()).toBeUndefined();

  truth.call('invalidateblock', closing);
  for (let count = 0; count < 2; count++) truth.call('generateblock', new Key(4).address, []);
  expect(await lookUp()).toEqual({ ...found, confirmations: 8 });
});

it('any other light node looks up no output', async () => {
  const world = new LightWorld();
  world.peer();
  world.start();
  await expect(world.light.outputAt(1, 0, 0)).rejects.toThrow(NeedsFullNodeError);
});
