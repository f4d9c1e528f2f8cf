import { describe, expect, it } from 'vitest';
import type { ChainConnection } from '../../../src/daemon/chain-connection.ts';
import { NodeLife } from '../../../src/daemon/node-life.ts';
import type { NodeApi } from '../../../src/features/all/contract.ts';
import type { Node } from '../../../src/features/all/node.ts';
import { silentLog } from '../../harness/node/node-parts.ts';

/** A node whose chain comes, or turns out to be of no use, when the test says so. */
function waiting() {
  const log: string[] = [];
  const chain = Promise.withResolvers<void>();
  const connection: Pick<ChainConnection, 'ready' | 'close'> = {
    async ready(signal, onWaiting) {
      onWaiting();
      signal.addEventListener('abort', () => chain.reject(signal.reason as Error));
      await chain.promise;
    },
    close: () => log.push('connection closed'),
  };
  const node: Pick<Node, 'join' | 'stop'> = {
    join: async () => void log.push('joined'),
    stop: async () => void log.push('stopped'),
  };
  const life = new NodeLife(node, connection, {
    step: async () => ({ doing: 'waits for bitcoind: block', place: { height: 7, targetHeight: 216 } }),
    logger: silentLog,
    release: () => log.push('released'),
  });
  life.up.catch(() => {});
  const answer = () => Promise.resolve('done');
  const api = life.guard({ getinfo: answer, newaddress: answer, revoketoken: answer } as unknown as NodeApi);
  return { life, api, log, chain };
}

describe('a node that waits for its chain', () => {
  it('tells how it is, and changes nothing before it takes part', async () => {
    const { life, api, log, chain } = waiting();
    expect(await life.canBeAsked(undefined)).toBe(false);
    expect(await api.getinfo({})).toBe('done');
    expect(await life.startup()).toBe('waits for bitcoind: block 7 of 216');
    await expect(api.newaddress({})).rejects.toMatchObject({
      kind: 'unavailable',
      code: 'node_starting',
      message: 'the node is not up yet: it waits for bitcoind: block 7 of 216',
    });
    expect(await api.revoketoken({ token: 'stolen' })).toBe('done');
    chain.resolve();
    await life.up;
    expect(await life.startup()).toBeUndefined();
    expect(log).toEqual(['joined']);
    expect(await api.newaddress({})).toBe('done');
  });

  it('can be stopped, and then answers nothing', async () => {
    const { life, api, log } = waiting();
    await Promise.all([life.stop(), life.stop()]);
    expect(log).toEqual(['stopped', 'released']);
    await expect(life.up).rejects.toThrow();
    await expect(api.getinfo({})).rejects.toMatchObject({ code: 'node_stopping' });
  });

  it('stops where the process is to end before it can be asked', async () => {
    const { life, log } = waiting();
    const reason = new Error('asked to end');
    await expect(life.canBeAsked(AbortSignal.abort(reason))).rejects.toBe(reason);
    expect(log).toEqual(['stopped', 'released']);
  });

  it('reports an error that makes the start impossible', async () => {
    const { life, chain } = waiting();
    chain.reject(new Error('another network'));
    await expect(life.up).rejects.toThrow('another network');
  });
});
