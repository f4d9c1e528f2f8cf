// @module-tag long
import { afterEach, describe, expect, it } from 'vitest';
import type { NodeEvent } from '../../../src/api/events.ts';
import type { MethodSpec } from '../../../src/api/method.ts';
import { rights, type Right } from '../../../src/api/rights.ts';
import type { Token } from '../../../src/api/tokens/token.ts';
import { contract, methodNames } from '../../../src/features/all/contract.ts';
import { createClient } from '../../../src/sdk/client/client.ts';
import { TOKEN } from '../../harness/api/fake-node.ts';
import { ask, exampleRequest, fake, post, server, start, stop } from '../../harness/api/http.ts';

afterEach(stop);

/** Starts a server, and makes a token with these rights. */
async function holding(...can: Right[]): Promise<{ token: Token; secret: string }> {
  await start();
  const budget = can.includes('pay') ? ({ amountMsat: 1_000n, per: 'day' } as const) : undefined;
  return fake.tokens.create({ name: 'guest', can, budget, expiresAtMs: undefined });
}
const bearer = (secret: string) => ({ authorization: `Bearer ${secret}` });

const hash = 'cd'.repeat(32);
/** A time as a client gets it. */
const time = { timeMs: 1, timeIso: '1970-01-01T00:00:00.001Z' };
const invoice: NodeEvent = { type: 'invoice', ...time, paymentHash: hash, status: 'paid', receivedMsat: 5n };
const payment = (tokenId?: number): NodeEvent => ({
  type: 'payment',
  ...time,
  paymentHash: hash,
  status: 'succeeded',
  amountMsat: 2n,
  feeMsat: 0n,
  attempt: 1,
  ...(tokenId !== undefined && { tokenId }),
});
const streamPayment: NodeEvent = {
  type: 'streampayment',
  ...time,
  channel: `${hash}:0`,
  nodeId: `02${hash}`,
  amountMsat: 5n,
  totalMsat: 5n,
};
const block: NodeEvent = { type: 'block', ...time, height: 7, hash };

describe('a token with limits', () => {
  it.each(rights)('that can %s may call the methods that name this right, and is refused all others', async (right) => {
    const { token, secret } = await holding(right);
    for (const name of methodNames) {
      const { needs } = contract[name] as MethodSpec;
      const { status, body } = await exampleRequest(name, bearer(secret));
      if (needs !== 'all' && needs.includes(right)) {
        expect([name, status]).toEqual([name, 200]);
        expect(fake.calls.at(-1)).toMatchObject({ name, caller: token.id });
      } else {
        expect([name, status, body.code]).toEqual([name, 403, 'right_missing']);
        expect(body.message).toContain(`${name} needs `);
        expect(body.message).toContain(`the token guest has only ${right}`);
      }
    }
    expect(fake.calls.length).toBeLessThan(methodNames.length);
    const metrics = await ask('GET', '/metrics', { headers: bearer(secret) });
    expect(metrics.status).toBe(right === 'read' ? 200 : 403);
  });

  it('changes nothing that costs money or keeps the node from running, whatever it can', () => {
    const dangerous = [
      'withdraw',
      'consolidate',
      'freezeutxo',
      'unfreezeutxo',
      'bumpfee',
      'open',
      'spliceIn',
      'spliceOut',
      'close',
      'setpolicy',
      'stop',
      'createnwc',
      'createtoken',
      'revoketoken',
    ] as const;
    for (const name of dangerous) expect([name, contract[name].needs]).toEqual([name, 'all']);
  });

  it.each(['7', '..'])('cannot have the name %s, by which it could not be revoked', async (name) => {
    await start();
    const { status, body } = await post('/v1/tokens', { name, can: ['read'] });
    expect([status, body.message]).toEqual([400, expect.stringContaining('more than digits and dots')]);
  });

  it('is refused once it is revoked', async () => {
    const { secret } = await holding('read');
    fake.tokens.revoke('guest');
    const { status, body } = await ask('GET', '/v1/info', { headers: bearer(secret) });
    expect([status, body.code]).toEqual([401, 'token_revoked']);
  });

  it('gets only the events that its rights allow', async () => {
    const { secret } = await holding('invoice');
    const client = createClient({ url: server?.url ?? '', token: secret });
    const events = await client.events();
    for (const event of [block, payment(), streamPayment, invoice]) fake.events.publish(event);
    expect((await events.next()).value).toEqual(invoice);
    events.close();
    await expect(client.events(['payment'])).rejects.toMatchObject({ kind: 'forbidden', code: 'right_missing' });
  });

  it('hears of its own payments if it can pay, and of all if it can read', async () => {
    const { token, secret } = await holding('pay');
    const reader = fake.tokens.create({ name: 'reader', can: ['read'], budget: undefined, expiresAtMs: undefined });
    const own = await createClient({ url: server?.url ?? '', token: secret }).events();
    const all = await createClient({ url: server?.url ?? '', token: reader.secret }).events();
    for (const event of [block, payment(), payment(99), payment(token.id)]) fake.events.publish(event);
    expect((await own.next()).value).toEqual(payment(token.id));
    for (const event of [block, payment(), payment(99)]) expect((await all.next()).value).toEqual(event);
    own.close();
    all.close();
  });

  it('hears of the mail of its topics, and of none if it can only read', async () => {
    const reader = await holding('read');
    const limits = {
      name: 'chess',
      can: ['message'],
      topics: ['chess'],
      budget: undefined,
      expiresAtMs: undefined,
    } as const;
    const own = await createClient({ url: server?.url ?? '', token: fake.tokens.create(limits).secret }).events();
    const rest = await createClient({ url: server?.url ?? '', token: reader.secret }).events();
    const mail = (topic: string): NodeEvent => ({ type: 'message', ...time, number: 1, topic, bytes: 2 });
    for (const event of [mail('chat'), block, mail('chess')]) fake.events.publish(event);
    expect((await own.next()).value).toEqual(mail('chess'));
    expect((await rest.next()).value).toEqual(block);
    own.close();
    rest.close();
  });

  it('leaves the streams of other tokens alone, however many it opens', async () => {
    const { secret } = await holding('invoice');
    const [greedy, owner] = [secret, TOKEN].map((token) => createClient({ url: server?.url ?? '', token }));
    const streams = await Promise.all(Array.from({ length: 64 }, () => greedy!.events()));
    await expect(greedy!.events()).rejects.toMatchObject({ code: 'too_many_clients' });
    streams.push(await owner!.events());
    fake.events.publish(invoice);
    for (const stream of streams) {
      expect((await stream.next()).value).toEqual(invoice);
      stream.close();
    }
  });

  it('loses its stream of events when it is revoked', async () => {
    const { secret } = await holding('invoice');
    const events = await createClient({ url: server?.url ?? '', token: secret }).events();
    fake.tokens.revoke('guest');
    fake.events.publish(invoice);
    await expect(events.next()).rejects.toMatchObject({
      code: 'stream_closed',
      message: expect.stringContaining('the token is no longer valid'),
    });
  });
});
