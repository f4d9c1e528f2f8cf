/** This method proves to others that this node paid an offer. */
import { z } from 'zod';
import { paymentHash, paymentRef } from '../fields.ts';
import { method } from '../method.ts';
import { HASH } from './examples.ts';

/** The payer chooses among these parts of an invoice. */
export const PROOF_PARTS = ['amount', 'description', 'issuer', 'time', 'quantity', 'note', 'address'] as const;
export const DEFAULT_PROOF_PARTS = 'amount,description,issuer,time';

const WORDS: readonly string[] = [...PROOF_PARTS, 'all', 'none'];

const show = z
  .string()
  .max(200)
  .overwrite((text) =>
    text
      .toLowerCase()
      .split(/[\s,]+/)
      .filter(Boolean)
      .join(),
  )
  .refine((text) => text.split(',').every((word) => WORDS.includes(word)), {
    error: `expected all, none, or some of ${PROOF_PARTS.join(', ')}, separated by commas`,
  });

export const payerProofMethods = {
  payerproof: method({
    summary: 'Create a proof that this node paid an offer, which anyone can check',
    description:
      "The proof (lnp1…) always shows the payment hash, its preimage, the network, the payee's key, and the key with " +
      'which this node requested the invoice. Other fields are hidden unless --show selects them. `runnel decode` ' +
      'verifies a proof.',
    http: { method: 'POST', path: '/v1/payments/{paymentHash}/proof', onlyReads: false, needsChain: true },
    needs: ['pay'],
    input: z.strictObject({
      paymentHash: paymentRef,
      show: show.optional().meta({
        description: `Fields to reveal: all, none, or some of ${PROOF_PARTS.join(',')} (default: ${DEFAULT_PROOF_PARTS})`,
      }),
      note: z.string().max(1_000).optional().meta({
        description: 'Text to sign with the proof, such as a challenge from the verifier',
      }),
    }),
    output: z.object({ paymentHash, proof: z.string() }),
    cli: {
      args: ['paymentHash'],
      flags: { show: '--show <parts>' },
      example: `runnel payerproof ${HASH.slice(0, 8)} --show amount,time`,
    },
    example: {
      input: { paymentHash: HASH, show: 'amount,time' },
      output: { paymentHash: HASH, proof: 'lnp1tqssxfr986kyx3ygqqkvq6alklcslcvfj834l8lyxqkmafkjx57up2cu…' },
    },
  }),
};
