import { msatOf } from '../../../../common/short-amounts.ts';
import { satText } from '../../lib/text.ts';
import { isBlinded, recordsOf, unknownsOf, type Layer } from './onion-words.ts';
import { faultOf, type Attempt } from './route.ts';

/** BOLT 4, "Packet Structure": all layers share this many bytes. */
const ONION_BYTES = 1_300;

/** Draws to scale which bytes of the onion a node can read. */
export function OnionBar({ layers, rest }: { readonly layers: readonly Layer[]; readonly rest: string }) {
  const readBytes = layers.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  return (
    <div>
      <div class="onion-bar" aria-hidden="true">
        {layers.map(({ sizeBytes }, index) => (
          <span key={index} style={{ width: `${(100 * sizeBytes) / ONION_BYTES}%` }} />
        ))}
      </div>
      <p class="onion-sizes muted">
        <span>
          {layers.length === 1 ? 'Its layer' : `${layers.length} layers`}: {readBytes} bytes
        </span>
        <span>
          {rest}: {ONION_BYTES - readBytes} bytes
        </span>
      </p>
    </div>
  );
}

/** Shows the onion as the node of one layer sees it. */
export function OpenLayer(props: {
  readonly attempt: Attempt;
  readonly layer: Layer;
  readonly index: number;
  /** The payer, and then the node of each layer. */
  readonly names: readonly string[];
}) {
  const { attempt, layer, index, names } = props;
  const [previous = '', name = '', next] = names.slice(index);
  const { hops } = attempt.route;
  const htlc = hops[index];
  const fault = faultOf(attempt);
  const isPayee = next === undefined;
  return (
    <>
      <OnionBar layers={[layer]} rest={isPayee ? 'Padding' : 'Still encrypted'} />
      {fault !== undefined && index >= fault.place && (
        <p class="problem">The attempt failed, and this node may never have received its layer.</p>
      )}
      <h3>What {name} can read</h3>
      <dl class="onion-records">
        {recordsOf(layer, isPayee).map((record) => (
          <div key={record.name}>
            <dt>
              {record.title} <code class="muted">{record.name}</code>
            </dt>
            <dd>{record.value}</dd>
          </div>
        ))}
      </dl>
      {isBlinded(layer) && (
        <p>
          The payer cannot decrypt the payee's data, so it is not shown.{' '}
          {isPayee
            ? 'The payee uses the data to identify its invoice.'
            : 'The data specifies the next hop, the fee and the CLTV delta.'}
          {!isPayee && htlc === undefined && ' This hop may be the payee itself, which can pad its path.'}
        </p>
      )}
      <p>
        Outside the onion, the HTLC from {previous} shows the payment hash,{' '}
        {htlc === undefined
          ? 'a path key, and an amount and an expiry that the payer does not know.'
          : `${satText(msatOf(htlc.amountMsat))} and its expiry at block ${htlc.cltvExpiry}.`}
      </p>
      <h3>What {name} cannot read</h3>
      <ul class="onion-unknowns">
        {unknownsOf(previous, next !== undefined && index + 1 >= hops.length ? 'the next node' : next).map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
    </>
  );
}
