/** Shows the node's validating signer: whether it signs, and what is left of its limits. */
import { formatSat } from '../../../../common/amounts.ts';
import { harmless } from '../../lib/text.ts';
import { nodeInfo } from '../../state/node-info.ts';
import { Badge } from '../../ui/badge.tsx';
import { Facts, Panel } from '../../ui/panel.tsx';

const leftOf = (leftSat: string | undefined, limitSat: string | undefined): string | undefined =>
  leftSat === undefined || limitSat === undefined
    ? undefined
    : `${formatSat(BigInt(leftSat))} of ${formatSat(BigInt(limitSat))} a day`;

export function SignerPanel() {
  const signer = nodeInfo.value?.signer;
  if (signer === undefined) return null;
  const { state, problem, chainProblem } = signer;
  const trouble = problem ?? chainProblem;
  const tone = state === 'signing' && trouble === undefined ? 'good' : state === 'catchingUp' ? 'warn' : 'bad';
  const label =
    trouble === undefined ? state.replace('Up', ' up') : problem === undefined ? 'out of sync' : 'unreachable';
  return (
    <Panel title="Validating signer" aside={<Badge tone={tone}>{label}</Badge>}>
      <Facts
        pairs={{
          Address: signer.address,
          Problem: trouble && harmless(trouble, 200),
          'Payments left': leftOf(signer.remainingSat, signer.dailyLimitSat),
          'Fees left': leftOf(signer.remainingFeeSat, signer.dailyFeeLimitSat),
          'New channels left': signer.remainingChannels,
          'Waiting requests': signer.numRequests || undefined,
        }}
      />
    </Panel>
  );
}
