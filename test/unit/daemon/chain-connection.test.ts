import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { connectChain, rpcOptions } from '../../../src/daemon/chain-connection.ts';
import type { Config } from '../../../src/daemon/config/config.ts';
import { noteLog } from '../../harness/node/node-parts.ts';

const login = { rpcUser: 'alice', rpcPassword: 'secret' };
const options = (chain: object) => rpcOptions({ chain } as Config);

describe("where bitcoind's RPC is", () => {
  it.each([
    ['http://127.0.0.1:8332', '127.0.0.1', 8_332],
    ['http://bitcoind.lan', 'bitcoind.lan', 80],
    // Node.js looks up what it is given as a name, where it is no address.
    ['http://[::1]:18443', '::1', 18_443],
    ['http://[2001:db8::7]:8332/', '2001:db8::7', 8_332],
  ])('%s', (rpcUrl, host, port) => {
    expect(options({ rpcUrl, ...login })).toMatchObject({
      host,
      port,
      credentials: { user: 'alice', password: 'secret' },
    });
  });

  it('is of no use without a login', () => {
    expect(() => options({ rpcUrl: 'http://127.0.0.1:8332' })).toThrow('chain.rpc_cookie_file');
  });
});

describe('a bitcoind that gives no answer', () => {
  afterEach(() => void vi.useRealTimers());

  it('is named while its first answer is still awaited', async () => {
    const silent = createServer().listen(0, '127.0.0.1');
    await once(silent, 'listening');
    const place = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const config = {
      network: 'regtest',
      tor: { mode: 'off' },
      chain: { rpcUrl: `http://${place}`, pollIntervalMs: 1_000, ...login },
    };
    const connection = connectChain(config as Config, noteLog().logger, () => undefined);
    const stop = new AbortController();
    const onWaiting = vi.fn<() => void>();
    const ready = connection.ready(stop.signal, onWaiting);
    const ended = expect(ready).rejects.toThrow('enough');
    await once(silent, 'connection');
    expect([connection.lack, onWaiting.mock.calls.length]).toEqual([undefined, 0]);
    vi.advanceTimersByTime(3_000);
    expect(connection.lack).toContain(`${place} has not answered yet`);
    expect(onWaiting).toHaveBeenCalledOnce();
    stop.abort(new Error('enough'));
    connection.close();
    await ended;
    silent.close();
  });
});
