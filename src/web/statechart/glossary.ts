/** Explains the words of Lightning that a student meets in the charts. Browsers load this file too. */

export interface Term {
  readonly name: string;
  /** Other ways in which a text may write the term. A plural with `s` needs no entry. */
  readonly forms?: readonly string[];
  /** One sentence that stands on its own. */
  readonly meaning: string;
}

export const glossary: readonly Term[] = [
  {
    name: 'anchor',
    meaning: 'An anchor is a tiny output of a commitment, which its owner spends to fee-bump the commitment by CPFP.',
  },
  {
    name: 'announcement',
    forms: ['announced'],
    meaning:
      'An announcement is a message, signed by both sides, that tells the network of a channel to route through.',
  },
  {
    name: 'broadcast',
    meaning: 'To broadcast a transaction is to hand it to the Bitcoin network, so that a miner can put it in a block.',
  },
  {
    name: 'commitment',
    meaning:
      'A commitment is a transaction, signed by the other side, with which one side can close the channel alone at its present balances.',
  },
  {
    name: 'confirmation',
    meaning:
      'A transaction has one confirmation for the block that includes it, and one more for each block after that.',
  },
  {
    name: 'cooperative close',
    forms: ['closing transaction'],
    meaning:
      'In a cooperative close both sides sign one closing transaction, which pays each its balance without a delay.',
  },
  {
    name: 'dual funding',
    forms: ['dual-funded'],
    meaning:
      'With dual funding, both sides build the transaction that opens a channel, and each may contribute inputs.',
  },
  {
    name: 'expiry',
    meaning:
      'An expiry is a deadline, and that of an HTLC is the block height from which the side that offered it may take the money back.',
  },
  {
    name: 'forward',
    forms: ['forwarded'],
    meaning: 'A forward is an HTLC that a node receives on one channel and relays over another, for a fee.',
  },
  {
    name: 'fulfill',
    forms: ['fulfilled'],
    meaning: 'To fulfill an HTLC is to show its preimage, which earns its amount.',
  },
  {
    name: 'funding',
    forms: ['funding transaction', 'funding output'],
    meaning:
      'The funding transaction opens a channel: it locks funds in an output that only both sides together can spend.',
  },
  {
    name: 'HTLC',
    meaning:
      'An HTLC (hashed time-locked contract) is money that the receiver gets by showing a secret in time, and that otherwise goes back.',
  },
  {
    name: 'HTLC transaction',
    meaning:
      'An HTLC transaction is presigned by the other side, and moves an HTLC from one’s own commitment to an output with a delay.',
  },
  {
    name: 'invoice',
    meaning: 'An invoice is a signed request for one payment, with the payee, the payment hash and usually the amount.',
  },
  {
    name: 'irrevocable',
    forms: ['irrevocably committed', 'irrevocably removed'],
    meaning: 'An update is irrevocable when both commitments have it, and both sides have revoked their older ones.',
  },
  {
    name: 'irrevocably resolved',
    meaning: 'An output is irrevocably resolved when the transaction that decides who gets it is 100 blocks deep.',
  },
  {
    name: 'mempool',
    meaning: 'The mempool is where a Bitcoin node keeps the transactions that wait for a block.',
  },
  {
    name: 'payment hash',
    meaning: 'The payment hash is the SHA-256 hash of the preimage, and locks every HTLC of one payment.',
  },
  {
    name: 'penalty',
    forms: ['penalties', 'revocation key'],
    meaning:
      'A penalty is a transaction that uses the revocation key to claim everything that a revoked commitment pays its owner.',
  },
  {
    name: 'preimage',
    meaning: 'The preimage is the secret that unlocks the HTLCs of a payment, and afterwards proves that it was paid.',
  },
  {
    name: 'quiescence',
    forms: ['quiescent'],
    meaning: 'Quiescence is a state that both sides enter by stfu, in which neither sends an update.',
  },
  {
    name: 'reorg',
    meaning:
      'In a reorg other blocks replace the newest ones of the chain, so a transaction can lose its confirmations.',
  },
  {
    name: 'revocation',
    forms: ['revoke', 'revoked'],
    meaning:
      'In a revocation one side invalidates its old commitment, by revealing a secret with which the other can punish its use.',
  },
  {
    name: 'route',
    meaning: 'A route is the chain of channels that a payment takes, with the amount and the expiry for each.',
  },
  {
    name: 'splice',
    meaning:
      'A splice is a transaction that spends the funding output and makes a new one, so an open channel grows or shrinks.',
  },
  {
    name: 'tower',
    forms: ['watchtower'],
    meaning: 'A tower watches the chain for a node that is offline, and broadcasts the penalty if its peer cheats.',
  },
  {
    name: 'zero-conf',
    meaning:
      'A zero-conf channel is used before its funding transaction is confirmed, so one side has to trust the opener.',
  },
];

/** Holds a piece of a text. It has a term if the glossary explains the piece. */
export interface TextPart {
  readonly text: string;
  readonly term?: Term;
}

const byForm = new Map(
  glossary.flatMap((term) => [term.name, ...(term.forms ?? [])].map((form) => [form.toLowerCase(), term] as const)),
);

/** Longer forms come first, so that "HTLC transaction" wins over "HTLC". */
const FORMS = new RegExp(`\\b(${[...byForm.keys()].toSorted((a, b) => b.length - a.length).join('|')})s?\\b`, 'gi');

/**
 * Splits a text into plain parts and terms, which together are the text again. Only whole words count, so a name such
 * as `update_add_htlc` stays plain. Only the first use of each term is marked, which keeps a sentence calm.
 */
export function splitTerms(text: string): TextPart[] {
  const parts: TextPart[] = [];
  let end = 0;
  for (const { 0: found, 1: form = '', index } of text.matchAll(FORMS)) {
    const term = byForm.get(form.toLowerCase());
    if (term === undefined || parts.some((part) => part.term === term)) continue;
    if (index > end) parts.push({ text: text.slice(end, index) });
    parts.push({ text: found, term });
    end = index + found.length;
  }
  return end < text.length ? [...parts, { text: text.slice(end) }] : parts;
}
