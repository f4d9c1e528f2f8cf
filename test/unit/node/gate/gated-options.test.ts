import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { EventHub } from '../../../../src/api/events.ts';
import { Gate } from '../../../../src/common/runtime/gate.ts';
import type { NodeApi } from '../../../../src/features/all/contract.ts';
import type { NodeOptions } from '../../../../src/features/all/node.ts';
import { gatedNostr } from '../../../../src/features/nwc/transport.ts';
import { gatedSender } from '../../../../src/features/webhooks/webhook-sender.ts';
import type { NetworkHandlers } from '../../../../src/lightning/network/network.ts';
import type { TowerConnection } from '../../../../src/lightning/network/tower-transport.ts';
import { gatedApi, gatedOptions } from '../../../../src/node/gate/gated-options.ts';

const settle = () => new Promise((resolve) => setImmediate(resolve));
const BYTES = [Uint8Array.of(1)];

/** Returns a node's ways to the world, of which each notes in `left` what passes it. */
async function ways() {
  const left: string[] = [];
  const noting = (...names: string[]) =>
    Object.fromEntries(names.map((name) => [name, async () => void left.push(name)]));
  const gate = new Gate();
  const events = new EventHub();
  events.subscribe(() => left.push('event'));
  let handlers!: NetworkHandlers;
  const given = {
    network: {
      ...noting('send', 'connect', 'disconnect', 'startGossip', 'publishGossip', 'tellGossip'),
      start: (given: NetworkHandlers) => (handlers = given),
      queuedBytes: () => 0,
      async *requestSync() {
        left.push('requestSync');
        yield* BYTES;
      },
    },
    chain: noting('broadcast', 'submitPackage'),
    towerTransport: {
      dial: async (...input: ((connection: object) => void)[]) => input[3]!({ send: () => left.push('tower') }),
    },
    nostr: { open: () => ({ send: () => left.push('nostr') }) },
    sendWebhook: noting('webhook').webhook,
    events,
  };
  const options = gatedOptions(given as unknown as NodeOptions, gate, () => false);
  const quiet = { onPeerConnected() {}, onPeerDisconnected() {}, onMessage() {} };
  await options.network.start({
    ...quiet,
    onSyncRequest: async function* () {
      yield* BYTES;
    },
  } as unknown as NetworkHandlers);
  handlers.onPeerConnected('bob', { inbound: true, address: '' });
  let tower!: TowerConnection;
  await options.towerTransport.dial(
    undefined as never,
    undefined as never,
    undefined as never,
    (connection) => ((tower = connection), undefined as never),
  );
  const api = gatedApi(
    { balance: async () => {}, pay: () => Promise.reject(new Error('refused')) } as unknown as NodeApi,
    gate,
  );
  const first = (messages: AsyncIterable<Uint8Array>) => messages[Symbol.asyncIterator]().next();

  const sendAll = () => {
    const { network, chain } = options;
    network.send('bob', BYTES);
    network.startGossip('bob');
    network.tellGossip(undefined as never);
    tower.send(BYTES);
    gatedNostr(given.nostr as never, gate)
      .open('', undefined as never)
      .send('');
    options.events.publish({ type: 'backup', timeMs: 0, numChannels: 0 });
    return Promise.allSettled([
      network.connect('bob'),
      network.disconnect('bob', ''),
      network.publishGossip(BYTES[0]!),
      first(network.requestSync('bob', BYTES[0]!)),
      first(handlers.onSyncRequest('bob', BYTES[0]!)).then(() => left.push('gossip answer')),
      chain.broadcast(new Transaction()),
      chain.submitPackage([]),
      gatedSender(given.sendWebhook as never, gate)(undefined as never, undefined as never, undefined as never),
      api.balance({}).then(() => left.push('answer')),
      api.pay({ invoice: '' }).catch(({ message }: Error) => message === 'refused' && left.push('refusal')),
    ]);
  };
  return { gate, left, options, handlers, sendAll };
}

describe('the gate', () => {
  it('holds each kind of output until the commit before it is acknowledged', async () => {
    const { gate, left, sendAll } = await ways();
    gate.wrote(2);
    const sent = sendAll();
    await settle();
    gate.acknowledge(1);
    await settle();
    expect(left).toEqual([]);
    gate.wrote(3);
    gate.acknowledge(2);
    await sent;
    expect(new Set(left).size).toBe(16);
  });

  it('drops all when it closes, and leaves no caller waiting', async () => {
    const { gate, left, sendAll, options } = await ways();
    gate.wrote(1);
    const sent = sendAll();
    await settle();
    gate.close();
    gate.acknowledge(1);
    await Promise.all([sent, sendAll()]);
    expect(left).toEqual([]);
    await expect(options.chain.broadcast(new Transaction())).rejects.toMatchObject({ code: 'chain_unavailable' });
  });

  it('keeps the order when an output makes another', () => {
    const gate = new Gate();
    const left: string[] = [];
    gate.wrote(1);
    gate.after(() => gate.after(() => left.push('made by the first')));
    gate.after(() => left.push('second'));
    gate.acknowledge(1);
    expect(left).toEqual(['second', 'made by the first']);
  });

  it('sends nothing over a new link that was meant for the one before', async () => {
    const { gate, left, options, handlers } = await ways();
    gate.wrote(1);
    options.network.send('bob', BYTES);
    const ended = options.network.disconnect('bob', '');
    handlers.onPeerDisconnected('bob', '');
    handlers.onPeerConnected('bob', { inbound: true, address: '' });
    gate.acknowledge(1);
    await ended;
    expect(left).toEqual([]);
  });

  it('pauses a peer for which a megabyte is held', async () => {
    const { gate, options, handlers } = await ways();
    gate.wrote(1);
    expect(handlers.onMessage('bob', BYTES[0]!)).toBeUndefined();
    for (let pong = 0; pong < 17; pong++) options.network.send('bob', [new Uint8Array(65_000)]);
    expect(handlers.onMessage('bob', BYTES[0]!)).toBeInstanceOf(Promise);
    gate.acknowledge(1);
    expect(handlers.onMessage('bob', BYTES[0]!)).toBeUndefined();
  });
});
