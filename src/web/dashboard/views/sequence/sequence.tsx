import { sequenceOf } from '../../../../api/sequence/sequence.ts';
import type { Trace } from '../../../../api/sequence/trace.ts';
import { PARTLY_SEARCHED } from '../../../../api/sequence/words.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import { askEveryNode, nodesKey, type Answers } from '../../api/every-node.ts';
import { route } from '../../api/location.ts';
import { nameOfNode } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { nameOr, shortId } from '../../lib/text.ts';
import { Id } from '../../ui/id.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { SequenceView } from './sequence-view.tsx';

type Answer = Output<'sequence'>;

/** Shows a payment in the journals of the node, or of all nodes of a cluster. */
export function SequencePage() {
  const paymentHash = route.value?.id?.toLowerCase() ?? '';
  const loader = useLoader(
    `sequence ${paymentHash} ${nodesKey()}`,
    (abort) => askEveryNode((client) => client.call('sequence', { paymentHash }, abort)),
    (event) =>
      event.type === 'output' ||
      (event.type === 'channel' && (event.state !== 'normal' || event.connection !== 'online')) ||
      ('paymentHash' in event && event.paymentHash?.startsWith(paymentHash) === true),
  );
  const payers = loader.data.value?.answers.filter(({ answer }) => answer.isPayer) ?? [];
  return (
    <>
      <div class="page-head">
        <h1>Sequence of a payment</h1>
        <Id of={paymentHash} what="payment hash" />
        {payers.map(({ name, answer }) => (
          <a
            key={name}
            class="end screen-only"
            href={formatRoute({ view: 'payment', id: answer.paymentHash, node: name })}
          >
            {name === undefined ? 'The payment' : `${name}'s payment`} and its attempts
          </a>
        ))}
      </div>
      <Loaded from={loader}>{(answers) => <Joined {...answers} />}</Loaded>
    </>
  );
}

function Joined({ answers, silent }: Answers<Answer>) {
  const sequence = sequenceOf(
    answers.flatMap(({ answer }) => answer.traces.map(traceOf)),
    new Set(answers.map(({ answer }) => answer.nodeId)),
  );
  const aliases = new Map(answers.flatMap(({ answer }) => Object.entries(answer.aliases)));
  const names = new Map(answers.map(({ name, answer }) => [answer.nodeId, name]));
  const isSearchWhole = answers.every(({ answer }) => answer.isSearchWhole);
  return (
    <SequenceView
      sequence={sequence}
      nameOf={(nodeId) => (aliases.has(nodeId) ? nameOr(aliases.get(nodeId), nodeId) : nameOfNode(nodeId))}
      captionOf={shortId}
      placeOf={(id, { nodeId, sequence: at }) => ({ view: 'channel', id, node: names.get(nodeId), at })}
      notes={isSearchWhole ? silent : [...silent, PARTLY_SEARCHED]}
    />
  );
}

/** Reads the numbers that JSON has as text. */
const traceOf = ({ htlcs, steps, ...rest }: Answer['traces'][number]): Trace => ({
  ...rest,
  htlcs: htlcs.map((htlc) => ({ ...htlc, htlcId: BigInt(htlc.htlcId), amountMsat: msatOf(htlc.amountMsat) })),
  steps: steps.map((step) => ({
    ...step,
    commitments: step.commitments.map((commitment) => ({
      ...commitment,
      ownerMsat: msatOf(commitment.ownerMsat),
      otherMsat: msatOf(commitment.otherMsat),
      paymentMsat: msatOf(commitment.paymentMsat),
      otherHtlcsMsat: msatOf(commitment.otherHtlcsMsat),
    })),
  })),
});
