/** Requests as people make them: by curl, PowerShell, and with what they copied. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { BOB, HASH, INVOICE } from '../../../src/api/contract/examples.ts';
import { TOKEN } from '../../harness/api/fake-node.ts';
import { ask, fake, start, stop } from '../../harness/api/http.ts';
import { saved } from '../../harness/input/saved.ts';

beforeEach(() => start());
afterEach(stop);

const makeInvoice = (body: string | Uint8Array, headers: Record<string, string | undefined> = {}) =>
  ask('POST', '/v1/invoices', { body, headers });

describe('a JSON body', () => {
  it('is the same in each encoding that names itself', async () => {
    for (const bytes of Object.values(saved('{"description":"Käse"}'))) {
      expect(await makeInvoice(bytes)).toMatchObject({ status: 200 });
      expect(fake.calls.at(-1)?.input).toEqual({ description: 'Käse' });
    }
  });

  it.each<[string, string | Uint8Array, string]>([
    ['in Latin-1', Buffer.from('{"description":"Käse"}', 'latin1'), 'the body is not UTF-8 (line 1 has letters in'],
    ['with a comma too many', '{\n  "description": "a",\n}', 'line 3, column 1: expected no comma before }'],
    ['with turned quotes', '{“description”: “a”}', 'line 1, column 2: expected straight quotes ("), got “'],
    ['without quotes', '{description: a}', 'line 1, column 2: expected keys and strings in double quotes'],
    ['with quotes of Python', "{'description': 'a'}", 'line 1, column 2: expected keys and strings in double quotes'],
    ['that is cut', '{"description": "a"', 'it is cut short, or a bracket, comma or colon is missing'],
    ['with a line break in a text', '{"description": "a\nb"}', 'line 1, column 17:'],
    ['within a text', JSON.stringify('{"description":"a"}'), 'expected a JSON object as the body, got a string'],
  ])('%s is refused with the cause', async (_, body, message) => {
    const answer = await makeInvoice(body);
    expect(answer).toMatchObject({ status: 400, body: { code: 'invalid_request' } });
    expect(answer.body.message).toContain(message);
    expect(fake.calls).toEqual([]);
  });

  it.each([undefined, 'application/x-www-form-urlencoded'])('needs its content type, not %s', async (type) => {
    const { status, body } = await makeInvoice('{}', { 'content-type': type });
    expect([status, body.message]).toEqual([400, expect.stringContaining('`Content-Type: application/json`')]);
  });
});

describe('the token', () => {
  it.each([`bearer ${TOKEN}`, `Bearer  ${TOKEN}`, `BEARER "${TOKEN}"`, `Bearer ${TOKEN.toUpperCase()}`])(
    'is known in %j',
    async (authorization) => {
      expect(await ask('GET', '/v1/info', { headers: { authorization } })).toMatchObject({ status: 200 });
    },
  );
});

describe('pasted words', () => {
  it('reach the node without what is around them', async () => {
    await ask('POST', '/v1/payments/keysend', {
      body: JSON.stringify({ nodeId: `\u200e${BOB.toUpperCase()} `, amountMsat: '1' }),
    });
    expect(fake.calls.at(-1)?.input).toMatchObject({ nodeId: BOB.toUpperCase() });
    await ask('GET', `/v1/payments/${HASH.toUpperCase()}%20`);
    expect(fake.calls.at(-1)?.input).toEqual({ paymentHash: HASH });
    await ask('POST', '/v1/payments', { body: JSON.stringify({ invoice: `lightning:${INVOICE}\n` }) });
    expect(fake.calls.at(-1)?.input).toEqual({ invoice: INVOICE });
  });
});
