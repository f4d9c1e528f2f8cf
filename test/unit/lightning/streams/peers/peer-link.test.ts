import { expect, it } from 'vitest';
import { formatSat } from '../../../../../src/common/amounts.ts';
import { NO_CHANNEL, PeerLink } from '../../../../../src/lightning/streams/peers/peer-link.ts';

it('sends the amounts in a refusal as plain digits', () => {
  const sent: Uint8Array[] = [];
  const link = new PeerLink({ isUp: () => true, send: (_, messages) => void sent.push(...messages) });
  link.refuse('peer', NO_CHANNEL, `at least ${formatSat(20_000n)}`);
  expect(new TextDecoder().decode(sent[0])).toContain('at least 20000 sat');
});
