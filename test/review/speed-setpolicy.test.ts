/** Made by a model. */
import { expect, it, vi } from 'vitest';
import { channelsApi } from '../../src/api/answers/channels/channels-api.ts';
import { TurnDiscardedError } from '../../src/common/runtime/dispatcher.ts';
import { StorageError } from '../../src/common/storage/database.ts';
import { world } from '../harness/api/channels-node.ts';

it('setpolicy does not say that nothing was done after its first turn has changed ten channels', async () => {
  const { node } = world();
  const [channel] = node.channels.all();
  vi.spyOn(node.channels, 'all').mockImplementation(() => Array.from({ length: 11 }, () => channel!).values());
  const choose = vi.spyOn(node.balanceFees, 'choose');
  const inTurn = node.dispatcher.inTurn.bind(node.dispatcher);
  vi.spyOn(node.dispatcher, 'inTurn')
    .mockImplementationOnce(inTurn)
    .mockRejectedValueOnce(new TurnDiscardedError(new Error('the disk is full')));
  const error = await channelsApi(node)
    .setpolicy({ feeBaseMsat: 1n })
    .catch((each: unknown) => each);
  expect(choose).toHaveBeenCalledTimes(10);
  expect(error).toMatchObject({
    code: 'turn_discarded',
    message: expect.stringMatching(/^only 10 of 11 channels .*: the disk is full/),
  });
});

/** Each policy is written at once, in a transaction of its own, so a turn that fails takes none back. */
function fifteenChannels() {
  const { node } = world();
  const [channel] = node.channels.all();
  vi.spyOn(node.channels, 'all').mockImplementation(() => Array.from({ length: 15 }, () => channel!).values());
  const announced = vi.spyOn(node.balanceFees, 'policyChanged');
  return { node, announced, setpolicy: () => channelsApi(node).setpolicy({ feeBaseMsat: 1n }) };
}

it.each([3, 13])('setpolicy announces and counts the %i policies before a write that fails', async (count) => {
  const { node, announced, setpolicy } = fifteenChannels();
  let numWrites = 0;
  vi.spyOn(node.balanceFees, 'choose').mockImplementation(() => {
    if (numWrites++ === count) throw new StorageError('storage_locked', 'the database is locked');
  });
  await expect(setpolicy()).rejects.toThrow(`only ${count} of 15 channels have the new policy: the database is locked`);
  expect(announced).toHaveBeenCalledTimes(count);
});

it('setpolicy announces all policies although another event has discarded their turn', async () => {
  const { node, announced, setpolicy } = fifteenChannels();
  const inTurn = node.dispatcher.inTurn.bind(node.dispatcher);
  vi.spyOn(node.dispatcher, 'inTurn').mockImplementationOnce(async (work) => {
    await inTurn(work);
    throw new TurnDiscardedError(new Error('a statechart has thrown'));
  });
  expect((await setpolicy()).channels).toHaveLength(15);
  expect(announced).toHaveBeenCalledTimes(15);
});
