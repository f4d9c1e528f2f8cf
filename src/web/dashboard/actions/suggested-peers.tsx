import { useSignal, useSignalEffect, type ReadonlySignal } from '@preact/signals';
import { toMsat } from '../../../../protocols/units.ts';
import type { NodeClient } from '../api/types.ts';
import { harmless, nameOr, satText, shortId } from '../lib/text.ts';
import { Waiting, withCode } from '../ui/states.tsx';
import { useLoader } from '../ui/use-loader.ts';
import { satField } from './fields.ts';

/** The suggestions are for this capacity until the user types one. */
const USUAL_SAT = '1000000';
/** Each call searches the whole graph, so none is made for a half-typed amount. */
const TYPING_MS = 400;

/** Lists peers for the capacity in the form. A click fills in the form's field `node`. */
export function SuggestedPeers(props: {
  readonly client: NodeClient;
  readonly amountText: ReadonlySignal<string>;
  readonly isAll: boolean;
}) {
  const { client, amountText, isAll } = props;
  const typed = useSignal('');
  useSignalEffect(() => {
    const text = amountText.value.trim();
    const timer = setTimeout(() => (typed.value = text), TYPING_MS);
    return () => clearTimeout(timer);
  });
  const loader = useLoader(
    `${client.name} ${isAll || typed.value}`,
    async (abort) => {
      const input = isAll ? { all: true } : { amountSat: satField({ amount: typed.value || USUAL_SAT }, 'amount') };
      return client.call('suggest', input, abort);
    },
    () => false,
  );
  const [data, failure] = [loader.data.value, loader.failure.value];
  // The form works without suggestions, so a failure is no alert.
  const note = failure?.message ?? data?.advice;
  const fillIn = ({ form }: HTMLButtonElement, nodeId: string): void => {
    const field = form?.elements.namedItem('node');
    if (field instanceof HTMLInputElement) field.value = nodeId;
  };
  return (
    <div class="field suggestions" role="group" aria-label="Suggested peers">
      <span>Suggested peers{data && ` for ${satText(toMsat(BigInt(data.amountSat)))}`}</span>
      {data?.peers.map(({ nodeId, alias, reason }) => (
        <button key={nodeId} type="button" onClick={({ currentTarget }) => fillIn(currentTarget, nodeId)}>
          <bdi>{nameOr(alias, nodeId)}</bdi> {alias !== undefined && <code class="muted">{shortId(nodeId)}</code>}
          <small class="muted">{harmless(reason)}</small>
        </button>
      ))}
      {note !== undefined && <small class="muted">{withCode(note)}</small>}
      {data === undefined && failure === undefined && <Waiting />}
    </div>
  );
}
