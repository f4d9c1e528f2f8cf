import { msatOf } from '../../../../common/short-amounts.ts';
import { counted, harmless, satText } from '../../lib/text.ts';
import { faultOf, faultWords, hiddenHopsOf, type Attempt } from '../mesh/route.ts';
import './hops.css';

/** A node has its fee only once the payment has arrived. */
const FEE_WORDS: Readonly<Record<Attempt['status'], string>> = {
  succeeded: 'keeps',
  inFlight: 'will keep',
  failed: 'would have kept',
};

interface Row {
  readonly name: string;
  readonly way: string;
  readonly amountMsat: string;
  readonly fee?: string | undefined;
  readonly expiry?: string;
}

/** Lists the nodes of an attempt with the HTLC that each gets and its fee, and says where and why the attempt failed. */
export function Hops(props: {
  readonly attempt: Attempt;
  readonly payer: string;
  readonly nameOf: (nodeId: string) => string;
}) {
  const { attempt, payer, nameOf } = props;
  const { status, route, failure } = attempt;
  const fault = faultOf(attempt);
  const hidden = hiddenHopsOf(attempt);
  const introduction = hidden > 0 ? route.hops.at(-1) : undefined;
  const keeps = (feeMsat: string): string => `${FEE_WORDS[status]} ${satText(msatOf(feeMsat))}`;
  const rows: Row[] = [
    { name: payer, way: 'pays', amountMsat: route.totalMsat },
    ...route.hops.map((hop) => ({
      name: nameOf(hop.nodeId),
      way: `via ${hop.shortChannelId}`,
      amountMsat: hop.amountMsat,
      fee:
        hop === introduction
          ? `begins blinded path ${(route.blindedPath?.index ?? 0) + 1}`
          : hop.feeMsat === '0'
            ? undefined
            : keeps(hop.feeMsat),
      expiry: `until block ${hop.cltvExpiry}`,
    })),
  ];
  if (introduction !== undefined) {
    const fee = `the path ${keeps(introduction.feeMsat)}`;
    rows.push({ name: 'hidden payee', way: `within ${counted(hidden, 'hop')}`, amountMsat: route.amountMsat, fee });
  }
  return (
    <ol class="hops" aria-label="Route">
      {rows.map(({ name, way, amountMsat, fee, expiry }, place) => (
        <li key={place} class={place === fault?.place ? 'failed' : undefined}>
          <span>
            <strong>{name}</strong> <span class="muted">{way}</span>
          </span>
          <span>{satText(msatOf(amountMsat))}</span>
          <span class="muted">{fee}</span>
          <span class="muted">{expiry}</span>
          {failure !== undefined && place === fault?.place && (
            <span class="problem">
              <strong>It {faultWords(fault)}:</strong> {harmless(failure.message, 400)}{' '}
              <span class="muted">({harmless(failure.code, 60)})</span>
            </span>
          )}
        </li>
      ))}
    </ol>
  );
}
