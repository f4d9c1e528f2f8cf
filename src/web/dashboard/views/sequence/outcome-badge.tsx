import type { Outcome } from '../../../../api/sequence/trace.ts';
import { OUTCOME_WORDS } from '../../../../api/sequence/words.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';

const TONES: Readonly<Record<Outcome, Tone>> = {
  inFlight: 'busy',
  dropped: 'idle',
  paid: 'good',
  failed: 'bad',
  noOutput: 'warn',
  claimed: 'good',
  timedOut: 'bad',
  punished: 'bad',
};

export function OutcomeBadge({ outcome }: { readonly outcome: Outcome }) {
  return <Badge tone={TONES[outcome]}>{OUTCOME_WORDS[outcome]}</Badge>;
}
