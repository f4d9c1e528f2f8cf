import { once } from 'node:events';
import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { keyOfSecret, type StaticKey } from '../../../../protocols/noise/handshake.ts';
import { TcpTowerTransport } from '../../../../src/adapters/tcp/tower-transport.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { MAX_INVITATIONS } from '../../../../src/features/tower/invitations.ts';
import type { TowerConnection, TowerListener } from '../../../../src/lightning/network/tower-transport.ts';

const keyOf = (seed: number): StaticKey => keyOfSecret(sha256(Uint8Array.of(seed, seed >> 8)));
const keys = Array.from({ length: MAX_INVITATIONS }, (_, seed) => keyOf(seed));
const client = keyOf(1_000);
const transport = new TcpTowerTransport(systemClock);

let listener: TowerListener;
afterEach(() => listener.close());

/** The server answers each message with the key that was dialled, and the client's. */
async function listen(): Promise<void> {
  listener = await transport.listen(
    { type: 'ipv4', host: '127.0.0.1', port: 0 },
    {
      keys: () => keys,
      onConnection: (connection, key, clientKey) => ({
        onMessage: () => connection.send([key.publicKey, clientKey]),
        onEnd() {},
      }),
    },
  );
}

async function dial({ publicKey }: StaticKey, stopping = new AbortController()) {
  const heard: (Uint8Array | string)[] = [];
  let connection!: TowerConnection;
  await transport.dial({ ...listener.address, publicKey }, client, stopping.signal, (made) => {
    connection = made;
    return { onMessage: (message) => void heard.push(message), onEnd: (reason) => void heard.push(reason) };
  });
  return { connection, heard };
}

describe('towers over TCP', () => {
  it('find the key that a client has dialled, also the last of all', async () => {
    await listen();
    for (const key of [keys[0]!, keys.at(-1)!]) {
      const { connection, heard } = await dial(key);
      connection.send([Uint8Array.of(0, 1)]);
      await expect.poll(() => heard).toEqual([key.publicKey, client.publicKey]);
    }
  });

  it('give no answer to another key or to garbage, and serve others meanwhile', async () => {
    await listen();
    const stranger = connect(listener.address).end(new Uint8Array(5_000).fill(7));
    stranger.on('error', () => {}).resume();
    const refused = dial(keyOf(999)).catch((error: Error) => error.message);
    await Promise.all([dial(keys[0]!), once(stranger, 'close').catch(() => {})]);
    expect(stranger.bytesRead).toBe(0);
    expect(await refused).toContain('is not a tower with this key, or has withdrawn this tower URI');
  });

  it('keep a connection when the signal of its dial ends, and tell the client when the tower stops', async () => {
    await listen();
    const stopping = new AbortController();
    const { connection, heard } = await dial(keys[0]!, stopping);
    stopping.abort();
    connection.send([Uint8Array.of(0, 1)]);
    await expect.poll(() => heard).toHaveLength(2);
    await listener.close();
    await expect.poll(() => heard.at(-1)).toBe('it disconnected');
    await expect(dial(keys[0]!)).rejects.toThrow(/^nothing answers at 127.0.0.1:\d+: connect ECONNREFUSED/);
  });
});
