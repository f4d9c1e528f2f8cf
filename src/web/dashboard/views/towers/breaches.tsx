import { satToMsat } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';
import { harmless } from '../../lib/text.ts';
import { Sat } from '../../ui/amount.tsx';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { Id } from '../../ui/id.tsx';
import './towers.css';

type Breach = Output<'towerguests'>['breaches'][number];

const tones: Readonly<Record<Breach['state'], Tone>> = { punishing: 'warn', punished: 'good', missed: 'bad' };

/** Lists the revoked commitments that a tower follows, each with its penalties. */
export function Breaches({ breaches }: { readonly breaches: readonly Breach[] }) {
  if (breaches.length === 0) return <p class="muted">No recent breaches.</p>;
  return (
    <ul class="breaches" aria-label="Breaches">
      {breaches.map(({ victim, state, txid, blockHeight, amountSat, penaltyTxids }) => (
        <li key={`${txid} ${victim}`}>
          <p>
            <Badge tone={tones[state]}>{state}</Badge> A peer of <strong>{harmless(victim, 64)}</strong> cheated in
            block {blockHeight}, for <Sat msat={satToMsat(amountSat)} />
          </p>
          <p class="muted">
            <span>
              commitment <Id of={txid} what="txid of the commitment" />
            </span>
            {penaltyTxids.map((penalty) => (
              <span key={penalty}>
                penalty <Id of={penalty} what="txid of the penalty" />
              </span>
            ))}
          </p>
        </li>
      ))}
    </ul>
  );
}
