import { afterEach, describe, expect, it } from 'vitest';
import { ApiError } from '../../../src/api/errors.ts';
import { ask, post, start, stop } from '../../harness/api/http.ts';

afterEach(stop);

const long = (length: number): string => 'a'.repeat(length);

describe('a refusal names the limit', () => {
  it.each([
    ['a body', () => post('/v1/payments', { invoice: long(70_000) }), 413, 'request_too_large', 65_536],
    ['a method that takes more', () => post('/v1/sales', long(1_048_576)), 413, 'request_too_large', 1_048_576],
    ['a URL', () => ask('GET', `/v1/invoices?label=${long(20_000)}`), 431, 'request_too_large', 16_384],
    ['a field in a path', () => ask('GET', `/v1/channels/${long(300)}`), 400, 'invalid_request', 256],
  ])('of %s', async (_, request, status, code, limit) => {
    await start();
    const answer = await request();
    expect(answer).toMatchObject({ status, body: { code, message: expect.stringContaining(`at most ${limit} `) } });
    expect(Object.values(answer.body.details)).toEqual([limit]);
  });
});

describe('an error stays short', () => {
  it('if it quotes a long field', async () => {
    await start();
    const { status, body } = await post('/v1/invoices', { [long(60_000)]: 1 });
    expect(status).toBe(400);
    expect(JSON.stringify(body).length).toBeLessThan(4_200);
  });

  it('and keeps its beginning, its end and whole characters', async () => {
    await start({
      getinfo: () => Promise.reject(new ApiError('invalid', 'odd', `got  ${'🙂'.repeat(9_000)}: try again`)),
    });
    const { body } = await ask('GET', '/v1/info');
    expect(body.message).toMatch(/^got +🙂+ … \(\d+ more characters\) … 🙂+: try again$/u);
    expect(body.message.length).toBeLessThanOrEqual(2_000);
  });

  it('if thousands of fields are wrong', async () => {
    await start();
    const { body } = await post('/v1/sales', { rows: Array.from({ length: 1_000 }, () => ({})) });
    expect(body.details.problems).toHaveLength(20);
    expect(body.message).toMatch(/; and \d+ more$/);
  });
});
