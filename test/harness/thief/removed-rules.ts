/** Takes single rules out of a signer, to show that each is needed. The signer's own code has no switch for that. */
import { ENFORCING, PAIRING } from '../../../machines/signer/cover.ts';
import { MAX_MSAT } from '../../../protocols/units.ts';
import type { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { signerRules, type Rule } from '../../../src/features/signer/rules.ts';
import type { ValidatingSigner } from '../../../src/features/signer/validating-signer.ts';

export const removable = [...signerRules, 'holdings'] as const;
export type Removable = (typeof removable)[number];

/** These rules do more than refuse a request. */
const REMOVALS: Partial<Record<Rule | 'holdings', (signer: ValidatingSigner) => void>> = {
  holdings: ({ holdings }) => void (holdings.watch = () => () => 0n),
  forward_limit: ({ context }) => void Object.defineProperty(context.ledger, 'remainingCoverMsat', { value: MAX_MSAT }),
  fee_funds: ({ context }) => void (context.ledger.isBacked = () => true),
  claim_incoming: ({ context }) => void (context.store.preimagesOf = () => []),
  close_fees: ({ limiter }) => void (limiter.limit = (request) => request),
  channel_limit({ context: { ledger } }) {
    const remaining = ledger.remaining.bind(ledger);
    ledger.remaining = (kind) => (kind.endsWith('channels') ? 1_000n : remaining(kind));
  },
  close_final({ context: { driver } }) {
    const tell = driver.tell.bind(driver);
    driver.tell = (channel, event) =>
      event.type === 'close' || (event.type === 'message' && event.message.type === 'shutdown')
        ? []
        : tell(channel, event);
  },
};

/** Returns a function that puts back the conditions of cover, which all signers of this process share. */
export function removeRules(simulated: MeshSigner, removed: readonly Removable[]): () => void {
  simulated.prepare = (signer) => {
    const { rules } = signer.context;
    const check = rules.check.bind(rules);
    rules.check = (rule, holds, reason) => check(rule, holds || removed.includes(rule), reason);
    for (const rule of removed) REMOVALS[rule]?.(signer);
  };
  const originals = [PAIRING, ENFORCING].map((conditions) => [conditions, { ...conditions }] as const);
  for (const [conditions] of originals)
    for (const rule of removed) if (rule in conditions) Object.assign(conditions, { [rule]: () => false });
  return () => originals.forEach(([conditions, original]) => Object.assign(conditions, original));
}
