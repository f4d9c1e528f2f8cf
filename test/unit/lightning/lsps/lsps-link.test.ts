import { fromString, toString } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { LspsRefusal } from '../../../../protocols/lsps/errors.ts';
import { openingFeeMsat } from '../../../../protocols/lsps/lsps2.ts';
import { peerText } from '../../../../protocols/wire/peer-text.ts';
import { LspsLink, type LspsHandlers } from '../../../../src/lightning/lsps/lsps-link.ts';

function linkWith(handlers?: Partial<LspsHandlers>) {
  const sent: { id: unknown; params?: unknown }[] = [];
  const timers: (() => void)[] = [];
  const link = new LspsLink({
    peers: {
      isUp: (nodeId) => nodeId !== 'away',
      send(_, [bytes]) {
        expect(toString(bytes!.subarray(0, 2), 'hex')).toBe('9419');
        sent.push(JSON.parse(toString(bytes!.subarray(2))));
      },
    },
    isKept: (nodeId) => nodeId === 'friend',
    peerLog: () => undefined,
    clock: {
      now: () => 0,
      setTimer(_, callback) {
        timers.push(callback);
        return () => {};
      },
    },
    randomBytes: (size) => new Uint8Array(size).fill(sent.length),
  });
  if (handlers) link.serve(handlers as LspsHandlers);
  const hear = async (frame: object | string, from = 'peer') => {
    link.receive(from, fromString(typeof frame === 'string' ? frame : JSON.stringify({ jsonrpc: '2.0', ...frame })));
    await new Promise(setImmediate);
    return sent.at(-1);
  };
  return { link, sent, timers, hear };
}

const listing = { 'lsps0.list_protocols': () => ({ protocols: [1, 2] }) };
const list = { id: 'a', method: 'lsps0.list_protocols', params: {} };
const offer = {
  min_fee_msat: '546000',
  proportional: 1200,
  valid_until: '2027-02-23T08:47:30.511222333+00:00',
  min_lifetime: 1008,
  max_client_to_self_delay: 2016,
  min_payment_size_msat: '1000',
  max_payment_size_msat: '18446744073709551615',
  promise: 'abc',
};

describe('a provider', () => {
  it('answers a request', async () => {
    expect(await linkWith(listing).hear(list)).toEqual({ jsonrpc: '2.0', id: 'a', result: { protocols: [1, 2] } });
  });

  it.each(['{', ' [ ] ', '{ } { }', '{}', '{"a":"\0"}', '['.repeat(65_000)])('refuses bad message %#', async (text) => {
    expect(await linkWith(listing).hear(text)).toMatchObject({ id: null, error: { code: -32700 } });
    expect(await linkWith().hear(text)).toBeUndefined();
  });

  it.each(['lsps9.do', 'constructor'])('does not know the method %s', async (method) => {
    expect(await linkWith(listing).hear({ ...list, method })).toMatchObject({ error: { code: -32601 } });
  });

  it('names unknown parameters, also if they fill the message', async () => {
    const { hear } = linkWith(listing);
    expect(await hear({ ...list, params: { later: 1 } })).toMatchObject({
      error: { code: -32602, data: { unrecognized: ['later'] } },
    });
    expect(await hear({ ...list, id: 'b', params: { ['x'.repeat(65_400)]: 1 } })).toMatchObject({ id: 'b' });
  });

  it('passes on a refusal, and hides any other error', async () => {
    const { hear } = linkWith({
      'lsps1.get_info': () =>
        Promise.reject(new LspsRefusal(1, peerText`Client rejected`, { message: peerText`sold out` })),
      'lsps2.get_info': () => Promise.reject(new Error('a secret')),
    });
    expect(await hear({ id: 1, method: 'lsps1.get_info' })).toMatchObject({
      error: { code: 1, data: { message: 'sold out' } },
    });
    expect(await hear({ id: 2, method: 'lsps2.get_info' })).toHaveProperty('error', {
      code: -32603,
      message: 'Internal error',
    });
  });

  it('answers neither responses nor notifications', async () => {
    const { hear, sent } = linkWith(listing);
    await hear({ id: null, error: { code: -32700, message: 'Parse error' } });
    await hear({ method: list.method, params: {} });
    expect(sent).toEqual([]);
  });

  it('limits each peer, and all strangers together', async () => {
    const { hear, sent } = linkWith(listing);
    await Promise.all(Array.from({ length: 500 }, () => hear(list)));
    expect(sent).toHaveLength(100);
    await Promise.all(Array.from({ length: 2_000 }, (_, index) => hear(list, `stranger ${index}`)));
    await hear(list, 'friend');
    expect(sent).toHaveLength(1_001);
  });
});

describe('a client', () => {
  it("gives back a provider's offer verbatim, and takes the answer from that provider only", async () => {
    const { link, hear, sent } = linkWith();
    const menu = link.call('peer', 'lsps2.get_info', {});
    await hear({ id: sent[0]!.id, result: { opening_fee_params_menu: [] } }, 'other');
    await hear({ id: sent[0]!.id, result: { opening_fee_params_menu: [offer], later: true } });
    const bought = link.call('peer', 'lsps2.buy', {
      opening_fee_params: (await menu).opening_fee_params_menu[0]!,
      payment_size_msat: 42_000n,
    });
    expect(sent[1]!.params).toEqual({ opening_fee_params: offer, payment_size_msat: '42000' });
    await hear({ id: sent[1]!.id, result: { jit_channel_scid: '539268x845x1', lsp_cltv_expiry_delta: 144 } });
    expect((await bought).jit_channel_scid).toBe(0x083a8400034d0001n);
  });

  it.each([
    { surcharge: 1 },
    { promise: 'x'.repeat(513) },
    { min_fee_msat: '-1' },
    { min_fee_msat: '9'.repeat(20) },
    { valid_until: 'soon' },
  ])('refuses bad offer %#', async (change) => {
    const { link, hear, sent } = linkWith();
    const menu = link.call('peer', 'lsps2.get_info', {});
    void hear({ id: sent[0]!.id, result: { opening_fee_params_menu: [{ ...offer, ...change }] } });
    await expect(menu).rejects.toMatchObject({ code: 'provider_bad_answer' });
  });

  it("filters a provider's words", async () => {
    const { link, hear, sent } = linkWith();
    const info = link.call('peer', 'lsps1.get_info', {});
    void hear({ id: sent[0]!.id, error: { code: 1, message: '<b>no\u001b[2J', data: 'text' } });
    await expect(info).rejects.toMatchObject({ rpcCode: 1, message: '\ufffdb>no\ufffd[2J' });
  });

  it('gives up on a provider that is silent, hangs up or is away', async () => {
    const { link, timers } = linkWith();
    const calls = ['silent', 'leaving', 'away'].map((nodeId) => link.call(nodeId, 'lsps1.get_info', {}));
    timers[0]!();
    link.peerDisconnected('leaving');
    for (const call of await Promise.allSettled(calls))
      expect(call).toMatchObject({ reason: { code: 'provider_unreachable' } });
  });
});

it('rounds an opening fee up, keeps its minimum and notices an overflow', () => {
  const fees = [1n, 1_000_000_001n, 2n ** 60n].map((paymentMsat) =>
    openingFeeMsat({ min_fee_msat: 546_000n, proportional: 1_200 }, paymentMsat),
  );
  expect(fees).toEqual([546_000n, 1_200_001n, undefined]);
});
