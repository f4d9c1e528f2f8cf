import { expect, it } from 'vitest';
import { canRelayCommitment, relaysZeroFee } from '../../../../src/lightning/chain/zero-fee-relay.ts';
import { ZERO_FEE } from '../../../harness/chain/fakes.ts';
import { fake } from '../../../harness/fakes.ts';

it.each<[string, object | undefined, (() => boolean) | undefined, boolean]>([
  ['a full node', undefined, undefined, true],
  ['a full node with package relay', undefined, () => true, true],
  ['a full node without package relay', undefined, () => false, false],
  ['a light node', {}, () => true, false],
])('%s relays any commitment with a fee, and a zero-fee one only if it can rely on that', (_, light, says, relays) => {
  const options = fake({ chain: { light }, relaysZeroFee: says });
  const commitments = [ZERO_FEE, { channelType: new Uint8Array() }].map((each) =>
    canRelayCommitment(options, fake(each)),
  );
  expect([relaysZeroFee(options), ...commitments]).toEqual([relays, relays, true]);
});
