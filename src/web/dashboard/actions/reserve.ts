/** Warns of actions that leave the node without the coins that its channels need for fees. */
import { useRef } from 'preact/hooks';
import { ApiFailure } from '../api/failure.ts';
import type { Input, NodeClient } from '../api/types.ts';
import { toast } from '../ui/toasts.tsx';

/** Returns a check that rejects once if an action would put HTLCs at risk. The form then stays open with the warning. */
export function useReserveCheck(client: NodeClient): (action: Input<'estimatefee'>) => Promise<void> {
  const isWarned = useRef(false);
  return async (action) => {
    // If there is no estimate, the action itself says what is wrong.
    const estimate = await client.call('estimatefee', action).catch(() => undefined);
    if (estimate?.reserveWarning === undefined || isWarned.current) return;
    isWarned.current = true;
    throw new ApiFailure('fee_reserve', estimate.reserveWarning, 'press the button again to go on all the same');
  };
}

/** Shows the warning that an answer carries. */
export function warned<Answer extends { readonly reserveWarning?: string | undefined }>(answer: Answer): Answer {
  if (answer.reserveWarning !== undefined) toast(`Warning: ${answer.reserveWarning}`, 'bad');
  return answer;
}
