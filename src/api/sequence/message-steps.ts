/** Picks the messages of an entry that concern a payment. The HTLCs' states say which signatures and revocations do. */
import { equals } from 'uint8arrays';
import { commitmentSpec } from '../../../machines/channel/commitments/balances.ts';
import { stateAfter, stateBefore, type Side } from '../../../machines/htlc/htlc-states.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import { sumOf } from '../../../protocols/units.ts';
import { decodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import type { TracedCommitment } from './trace.ts';
import { keyOf, nodeOf, roleOf, rowsOf, type StepFacts, type Transition } from './transition.ts';

/** `earlier` has the steps so far by their ids, since no state tells what a repeated revocation was for. */
export function messageSteps(transition: Transition, earlier: ReadonlyMap<string, StepFacts>): StepFacts[] {
  const { entry, sent } = transition;
  const steps = [
    entry.wire === undefined ? undefined : stepOf(transition, decodeMessage(entry.wire), 'remote', earlier),
    ...sent.map((message) => stepOf(transition, message, 'local', earlier)),
  ].filter((step) => step !== undefined);
  if (steps.length === 0) return [];
  const commitments = [commitmentOf(transition, 'local'), commitmentOf(transition, 'remote')];
  // The signatures of a batch are one step.
  return [...new Map(steps.map((step) => [step.id, { ...step, commitments }])).values()];
}

function stepOf(
  transition: Transition,
  message: Message,
  sender: Side,
  earlier: ReadonlyMap<string, StepFacts>,
): StepFacts | undefined {
  const { before, after } = transition;
  const isNewlySigned = after.data.localCommitmentNumber > before.data.localCommitmentNumber;
  const signedByPeer = () => before.rows.filter(({ state }) => stateAfter(state, 'commitReceived') !== state);
  switch (message.type) {
    case 'update_add_htlc':
    case 'update_fulfill_htlc':
    case 'update_fail_htlc':
    case 'update_fail_malformed_htlc':
      return updateStep(transition, message.type, message.id, sender);
    case 'commitment_signed': {
      if (sender === 'remote')
        return isNewlySigned
          ? danceStep(transition, message.type, sender, after.data.localCommitmentNumber, signedByPeer())
          : undefined;
      // Only one signature waits for its revocation at a time, so this also finds one that is sent again.
      const signed = after.rows.filter(({ state }) => stateBefore(state, 'commitSent') !== state);
      return danceStep(transition, message.type, sender, after.data.remoteCommitmentNumber, signed);
    }
    case 'revoke_and_ack': {
      if (sender === 'remote') {
        if (after.data.remoteRevocations === before.data.remoteRevocations) return undefined;
        const moved = before.rows.filter(({ state }) => stateAfter(state, 'revocationReceived') !== state);
        return danceStep(transition, message.type, sender, before.data.remoteRevocations, moved);
      }
      const revoked = after.data.localCommitmentNumber - 1;
      if (isNewlySigned) return danceStep(transition, message.type, sender, revoked, signedByPeer());
      return earlier.get(danceId(transition, message.type, sender, revoked));
    }
    default:
      return undefined;
  }
}

function updateStep(
  { paymentHash, before, after }: Transition,
  kind: StepFacts['kind'],
  id: bigint,
  sender: Side,
): StepFacts | undefined {
  const isAdd = kind === 'update_add_htlc';
  const direction = isAdd === (sender === 'local') ? 'offered' : 'received';
  const row = rowsOf(paymentHash, after.rows).find(
    ({ details }) => details.direction === direction && details.id === id,
  );
  // A message of the peer that changed nothing was refused.
  if (row === undefined || (sender === 'remote' && before.rows.includes(row))) return undefined;
  const key = keyOf(after.data, row);
  return { id: `${kind} ${key}`, kind, actorId: nodeOf(after.data, sender), [isAdd ? 'added' : 'removed']: [key] };
}

type DanceKind = 'commitment_signed' | 'revoke_and_ack';

const danceId = ({ after }: Transition, kind: DanceKind, sender: Side, commitmentNumber: number): string =>
  `${kind} ${roleOf(after.data, sender)} ${commitmentNumber}`;

/** Returns the step of a signature or a revocation, if the payment is among the HTLCs that it moves. */
function danceStep(
  transition: Transition,
  kind: DanceKind,
  sender: Side,
  commitmentNumber: number,
  moved: readonly HtlcRow[],
): StepFacts | undefined {
  const { data } = transition.after;
  const own = rowsOf(transition.paymentHash, moved);
  if (own.length === 0) return undefined;
  const isRemoved = ({ removal }: HtlcRow): boolean => removal !== undefined;
  return {
    id: danceId(transition, kind, sender, commitmentNumber),
    kind,
    actorId: nodeOf(data, sender),
    added: own.filter((row) => !isRemoved(row)).map((row) => keyOf(data, row)),
    removed: own.filter(isRemoved).map((row) => keyOf(data, row)),
    numOtherHtlcs: moved.length - own.length,
    commitmentNumber,
  };
}

function commitmentOf({ paymentHash, after: { data, rows } }: Transition, owner: Side): TracedCommitment {
  const { toLocalMsat, toRemoteMsat, htlcs } = commitmentSpec(data, { rows: () => rows }, owner, 'latest');
  const sumWhere = (isOfPayment: boolean) =>
    sumOf(htlcs.filter((htlc) => equals(htlc.paymentHash, paymentHash) === isOfPayment).map((htlc) => htlc.amountMsat));
  return {
    ownerId: nodeOf(data, owner),
    commitmentNumber: owner === 'local' ? data.localCommitmentNumber : data.remoteCommitmentNumber,
    ownerMsat: toLocalMsat,
    otherMsat: toRemoteMsat,
    paymentMsat: sumWhere(true),
    otherHtlcsMsat: sumWhere(false),
  };
}
