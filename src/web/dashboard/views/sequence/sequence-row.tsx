import type { NodeId } from '../../../../../protocols/units.ts';
import type { Row, Witness } from '../../../../api/sequence/sequence.ts';
import { isMessage, type Step } from '../../../../api/sequence/trace.ts';
import { rowWords } from '../../../../api/sequence/words.ts';
import { formatMsat } from '../../../../common/amounts.ts';
import { localTimeToMs } from '../../../../common/local-time.ts';
import { formatRoute, type Route } from '../../../../devnet/cluster/dashboard-route.ts';
import { Sat } from '../../ui/amount.tsx';
import { Id } from '../../ui/id.tsx';

/** The page around a sequence knows the names of the nodes, and where their journals are shown. */
export interface Surroundings {
  readonly nameOf: (nodeId: NodeId) => string;
  readonly placeOf: (channelId: string, witness: Witness) => Route;
}

const TONES: Partial<Record<Step['kind'], string>> = {
  update_add_htlc: 'offers',
  update_fulfill_htlc: 'pays',
  claimed: 'pays',
  update_fail_htlc: 'fails',
  update_fail_malformed_htlc: 'fails',
  timedOut: 'fails',
  punished: 'fails',
};

/** Shows a message as an arrow between two lanes, or an event as a box on them. */
export function SequenceRow(props: Surroundings & { readonly row: Row; readonly lanes: readonly NodeId[] }) {
  const { row, lanes, nameOf, placeOf } = props;
  const { channel, step, witnesses, commitments, isUnreceived } = row;
  const [left, right] = [lanes.indexOf(channel.nodeIds[0]), lanes.indexOf(channel.nodeIds[1])];
  const words = rowWords(row, { nameOf, formatMsat: formatMsat });
  const heading = step.actorId === channel.nodeIds[0] ? 'rightwards' : 'leftwards';
  return (
    <li class="sequence-row">
      <div class="lanes">
        <div class={`step ${TONES[step.kind] ?? ''}`} style={{ '--first': left + 1, '--span': right - left + 1 }}>
          {isMessage(step) ? (
            <>
              <span class="step-name mono">{step.kind}</span>
              <span class={`arrow ${heading} ${isUnreceived ? 'unreceived' : ''}`} />
              <span class="step-words">{words}</span>
            </>
          ) : (
            <span class="step-event">
              {words} {step.txid !== undefined && <Id of={step.txid} what="txid" />}
            </span>
          )}
        </div>
      </div>
      <div class="sequence-when">
        {witnesses.map((witness) => (
          <a
            key={witness.nodeId}
            href={formatRoute(placeOf(channel.channelId, witness))}
            title={localTimeToMs(witness.timeMs)}
          >
            {nameOf(witness.nodeId)}, entry {witness.sequence} <span class="muted">{timeOfDay(witness.timeMs)}</span>
          </a>
        ))}
      </div>
      <div class="sequence-state">
        {commitments.map((commitment) => (
          <Commitment key={commitment.ownerId} row={row} commitment={commitment} nameOf={nameOf} />
        ))}
      </div>
    </li>
  );
}

const timeOfDay = (timeMs: number): string => /\d\d:\d\d:\d\d\.\d+/.exec(localTimeToMs(timeMs))?.[0] ?? '';

/** Shows the shares of a commitment in the order of the lanes, with the HTLCs between them. */
function Commitment(
  props: Pick<Surroundings, 'nameOf'> & { readonly row: Row; readonly commitment: Row['commitments'][number] },
) {
  const { row, commitment, nameOf } = props;
  const { ownerId, commitmentNumber, ownerMsat, otherMsat, paymentMsat, otherHtlcsMsat, isNew } = commitment;
  const balance = (nodeId: NodeId) => (
    <div>
      <dt>{nameOf(nodeId)}</dt>
      <dd>
        <Sat msat={nodeId === ownerId ? ownerMsat : otherMsat} />
      </dd>
    </div>
  );
  return (
    <div class={`commitment-card ${isNew ? 'new' : ''}`}>
      <p>
        {nameOf(ownerId)}'s commitment {commitmentNumber} {isNew && <strong>new</strong>}
        <span class="muted"> in {row.channel.name}</span>
      </p>
      <dl>
        {balance(row.channel.nodeIds[0])}
        <div class={paymentMsat > 0n ? 'holds' : undefined}>
          <dt>this payment</dt>
          <dd>{paymentMsat > 0n ? <Sat msat={paymentMsat} /> : '–'}</dd>
        </div>
        {otherHtlcsMsat > 0n && (
          <div>
            <dt>other HTLCs</dt>
            <dd>
              <Sat msat={otherHtlcsMsat} />
            </dd>
          </div>
        )}
        {balance(row.channel.nodeIds[1])}
      </dl>
    </div>
  );
}
