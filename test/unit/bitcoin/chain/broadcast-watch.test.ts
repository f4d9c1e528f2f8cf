import { expect, it } from 'vitest';
import { watchBroadcasts } from '../../../../src/bitcoin/chain/broadcast-watch.ts';
import { ChainForbiddenError, ChainRpcError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';

it('tells at each look why bitcoind cannot broadcast, and nothing while it is away or after the end', async () => {
  const undecoded = new ChainRpcError(-22, 'TX decode failed');
  const sound = { getnetworkinfo: { connections: 8 }, sendrawtransaction: undecoded, submitpackage: undecoded };
  const looks: Record<string, object>[] = [
    { getnetworkinfo: { connections: 0 } },
    { sendrawtransaction: new ChainForbiddenError('refused') },
    { submitpackage: new ChainRpcError(-32_601, 'Method not found') },
    { sendrawtransaction: new ChainUnavailableError('away') },
    {},
  ];
  let answers: Record<string, object> = {};
  const call = async (method: string): Promise<unknown> => {
    if (method === 'getnetworkinfo') answers = { ...sound, ...looks.shift() };
    if (answers[method] instanceof Error) throw answers[method];
    return answers[method];
  };
  const [clock, end] = [new VirtualClock(), new AbortController()];
  const said: (string | undefined)[] = [];
  await watchBroadcasts({ rpc: { call }, clock, signal: end.signal }, (problem) => said.push(problem));
  expect(said).toHaveLength(1);
  await clock.run({ untilMs: clock.now() + 45_000 });
  end.abort();
  await clock.run({ untilMs: clock.now() + 45_000 });
  expect(said).toEqual([
    'bitcoind is connected to no other node',
    'bitcoind does not allow the call sendrawtransaction',
    'bitcoind does not allow the call submitpackage',
    undefined,
  ]);
});
