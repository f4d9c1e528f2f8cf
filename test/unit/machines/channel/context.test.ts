import { expect, it } from 'vitest';
import { fundingOf, negotiated } from '../../../../machines/channel/context.ts';
import { fake } from '../../../harness/fakes.ts';

it("gives neither the peer's parameters nor the funding output before they are known", () => {
  expect(() => negotiated(fake({}))).toThrow('declared its parameters');
  expect(() => fundingOf(negotiated(fake({ remote: {} })))).toThrow('funding');
});
