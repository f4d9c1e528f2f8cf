import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { encodeJson } from '../../../../protocols/json.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { TokenStore } from '../../../../src/api/tokens/token-store.ts';
import type { TokenLimits } from '../../../../src/api/tokens/token.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';

const shop: TokenLimits = { name: 'shop', can: ['invoice'], budget: undefined, expiresAtMs: undefined };

function open() {
  const database = openDatabase({ path: ':memory:' });
  const clock = new VirtualClock(1_000_000);
  const start = (): TokenStore => new TokenStore({ database, clock, randomBytes });
  return { database, clock, start, tokens: start() };
}

describe('tokens with limits', () => {
  it('are found by their secret, also after a restart, and the disk has only its hash', () => {
    const { database, start, tokens } = open();
    const budget = { amountMsat: 10_000_000n, per: 'day' } as const;
    const { token, secret } = tokens.create({ name: 'agent', can: ['read', 'pay'], budget, expiresAtMs: 2_000_000 });
    expect(secret).toMatch(/^[0-9a-f]{64}$/);
    expect(start().find(secret)).toEqual(token);
    expect(token).toMatchObject({ id: 1, name: 'agent', can: ['read', 'pay'], budget, expiresAtMs: 2_000_000 });
    expect(encodeJson(database.all('SELECT * FROM tokens'))).not.toContain(secret);
    expect(tokens.find('00'.repeat(32))).toBeUndefined();
  });

  it('end when they expire or are revoked, and say which', () => {
    const { clock, start, tokens } = open();
    const short = tokens.create({ ...shop, name: 'short', expiresAtMs: 1_000_100 });
    clock.advance(99);
    expect(tokens.find(short.secret)).toEqual(short.token);
    clock.advance(1);
    expect(() => tokens.find(short.secret)).toThrow('the token short has expired');
    const lasting = tokens.create(shop);
    expect(tokens.isValid(lasting.token)).toBe(true);
    tokens.revoke('shop');
    expect(tokens.isValid(lasting.token)).toBe(false);
    for (const store of [tokens, start()]) {
      expect(() => store.find(lasting.secret)).toThrow('the token shop was revoked');
      expect(store.list().map(({ name }) => name)).toEqual(['short']);
    }
    expect(() => tokens.revoke('shop')).toThrow('no token has the name or number shop');
  });

  it('can take a name again once it is free, with a new number', () => {
    const { tokens } = open();
    tokens.create(shop);
    expect(() => tokens.create(shop)).toThrow('a token with the name shop is in use');
    tokens.revoke('1');
    expect(tokens.create(shop).token.id).toBe(2);
    expect(tokens.create({ ...shop, name: undefined }).token.name).toBe('invoice-3');
  });
});
