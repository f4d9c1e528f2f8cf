/** The guard against private relays. Every name and address here leads to servers of this test. */
import { expect, it, onTestFinished } from 'vitest';
import { zapRelays } from '../../../src/adapters/nostr/zap-relays.ts';
import { Dialer } from '../../../src/adapters/tcp/dialer.ts';
import { answerTo, startResolver } from '../../harness/addresses/servers.ts';
import { unsigned } from '../../harness/addresses/signed-zones.ts';
import { startRelay } from '../../harness/nwc/relay.ts';

async function guarded(privateHosts: string[]) {
  const dns = await startResolver((asked) => answerTo(asked, [unsigned('inside.test', 'A', Buffer.of(127, 0, 0, 1))]));
  onTestFinished(() => dns.close());
  const relays = zapRelays(
    { resolver: { type: 'ipv4', host: '127.0.0.1', port: dns.port }, privateHosts },
    new Dialer(),
  )!;
  const dial = (url: string): Promise<string> =>
    new Promise((resolve) => {
      const socket = relays.open(url, {
        onOpen: () => (socket.close(), resolve('open')),
        onMessage() {},
        onClose: resolve,
      });
    });
  return { relays, dial };
}

it.each(['127.0.0.1', 'localhost', 'inside.test'])('dials %s only if it is listed with that port', async (host) => {
  const relay = await startRelay();
  const url = `ws://${host}:${relay.port}`;
  for (const listed of [[], [host], [`${host}:${relay.port + 1}`]])
    expect(await (await guarded(listed)).dial(url)).toContain('is in a private network');
  expect(relay.dials).toBe(0);
  const { relays, dial } = await guarded([`${host}:${relay.port}`]);
  expect([relays.mayReach(url), await dial(url)]).toEqual([true, 'open']);
});

it('skips relays whose URL shows that they are out of reach', async () => {
  const { relays } = await guarded([]);
  const hosts = [
    'localhost:4869',
    '2130706433',
    '[::1]',
    '192.168.1.5',
    'umbrel.local',
    'undefined',
    'abc.onion',
    'a.test',
  ];
  expect(hosts.filter((host) => relays.mayReach(`ws://${host}`))).toEqual(['a.test']);
});

it('is absent without a resolver, so that the node promises no receipts', () => {
  expect(zapRelays({ resolver: undefined, privateHosts: [] }, new Dialer())).toBeUndefined();
});
