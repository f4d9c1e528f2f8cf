import { describe, expect, it } from 'vitest';
import type { StreamPayeeState } from '../../../../machines/stream/stream-payee.machine.ts';
import { stepStreamPayee, type StreamPayeeEvent } from '../../../../machines/stream/stream-payee.ts';
import type { StreamPayerState } from '../../../../machines/stream/stream-payer.machine.ts';
import { stepStreamPayer, type StreamPayerEvent } from '../../../../machines/stream/stream-payer.ts';

const returned = { outpoint: { txid: new Uint8Array(32), outputIndex: 0 }, amountSat: 12_000n };

/** The states that a payer's channel goes through. */
function payer(...events: readonly (StreamPayerEvent | StreamPayerEvent['type'])[]) {
  let now = stepStreamPayer('preparing', { spentHeight: undefined, returned: undefined }, { type: 'published' });
  const states: StreamPayerState[] = [now.state];
  for (const event of events) {
    now = stepStreamPayer(
      now.state,
      now.data,
      (typeof event === 'string' ? { type: event } : event) as StreamPayerEvent,
    );
    expect(now.effects).toEqual([]);
    states.push(now.state);
  }
  return { states, data: now.data };
}

/** The same for a payee's, with the effects. */
function payee(...events: readonly (StreamPayeeEvent | StreamPayeeEvent['type'])[]) {
  let now = stepStreamPayee('funding', { reason: undefined, spentHeight: undefined }, { type: 'confirmed' });
  const states: StreamPayeeState[] = [now.state];
  const effects: string[] = [];
  for (const event of events) {
    now = stepStreamPayee(
      now.state,
      now.data,
      (typeof event === 'string' ? { type: event } : event) as StreamPayeeEvent,
    );
    states.push(now.state);
    effects.push(...now.effects.map(({ type }) => type));
  }
  return { states, effects, data: now.data };
}

describe('the chart of a stream channel’s payer', () => {
  it('ends when what the payee did not take is back', () => {
    const { states, data } = payer('confirmed', { type: 'closed', height: 120, returned }, 'buried');
    expect(states).toEqual(['funding', 'open', 'closing', 'returned']);
    expect(data).toEqual({ spentHeight: 120, returned });
  });

  it('takes all of it back after the expiry', () => {
    const { states, data } = payer('confirmed', 'expired', { type: 'refunded', height: 2_200 }, 'buried');
    expect(states).toEqual(['funding', 'open', 'refunding', 'refunding', 'refunded']);
    expect(data).toEqual({ spentHeight: 2_200, returned: undefined });
  });

  it('is closing from the payee’s word on, whatever reorgs do', () => {
    const closed = { type: 'closed', height: 120, returned } as const;
    const { states } = payer(
      'confirmed',
      'announced',
      closed,
      'unspent',
      'expired',
      'unexpired',
      'unconfirmed',
      'confirmed',
    );
    expect(states.slice(2)).toEqual(['closing', 'closing', 'closing', 'refunding', 'closing', 'funding', 'closing']);
  });

  it('goes back with each reorg', () => {
    const { states, data } = payer(
      'confirmed',
      { type: 'closed', height: 120, returned },
      'unspent',
      'unconfirmed',
      'confirmed',
      'expired',
      { type: 'refunded', height: 2_200 },
      'unspent',
      'unexpired',
    );
    expect(states.slice(2)).toEqual([
      'closing',
      'open',
      'funding',
      'open',
      'refunding',
      'refunding',
      'refunding',
      'open',
    ]);
    expect(data).toEqual({ spentHeight: undefined, returned: undefined });
  });
});

describe('the chart of a stream channel’s payee', () => {
  it('remembers why it closes, and ends with the money in the wallet', () => {
    const { states, effects, data } = payee(
      { type: 'close', reason: 'idle' },
      { type: 'close', reason: 'expiring' },
      { type: 'closed', height: 130 },
      'buried',
    );
    expect(states).toEqual(['open', 'closing', 'closing', 'closing', 'settled']);
    expect([effects, data]).toEqual([[], { reason: 'idle', spentHeight: 130 }]);
  });

  it('reports a refund that was faster, and closes after all if a reorg removes it', () => {
    const { states, effects } = payee({ type: 'refunded', height: 2_200 }, 'unspent', {
      type: 'closed',
      height: 2_201,
    });
    expect(states).toEqual(['open', 'lost', 'closing', 'closing']);
    expect(effects).toEqual(['lost', 'regained']);
  });

  it('closes as soon as a block has the funding, if it was asked before', () => {
    const { states } = payee('unconfirmed', { type: 'close', reason: 'asked' }, 'confirmed');
    expect(states).toEqual(['open', 'funding', 'funding', 'closing']);
  });
});
