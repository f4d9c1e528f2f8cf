/** Made by a model. */
import { expect, it, vi } from 'vitest';
import { channelsApi } from '../../src/api/answers/channels/channels-api.ts';
import { TurnDiscardedError } from '../../src/common/runtime/dispatcher.ts';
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
