/** Lists the ways through the channel's chart that a reader can light. */
import { isWithin, type Tree } from './tree.ts';

export interface Route {
  readonly title: string;
  readonly text: string;
  /** The route has these states, with those inside and around them. */
  readonly states: readonly string[];
  /** The route has the transitions between its states that have one of these events or guards. */
  readonly by: readonly string[];
}

const lifecycle = (names: string): string[] => names.split(' ').map((name) => `channel.lifecycle.${name}`);
const commitments = (...names: string[]): string[] => [
  'channel.localCommitment',
  ...names.map((name) => `channel.remoteCommitment.${name}`),
];

export const channelRoutes: readonly Route[] = [
  {
    title: 'Open',
    text: 'The two sides exchange open_channel, accept_channel, funding_created and funding_signed. When the funding transaction has confirmed, each sends channel_ready.',
    states: lifecycle('opening confirming normal'),
    by: 'open open_channel accept_channel fundingReady funding_created funding_signed fundingDepth isZeroConf channel_ready onDone'.split(
      ' ',
    ),
  },
  {
    title: 'Dual funding',
    text: 'The two sides exchange open_channel2 and accept_channel2, add their inputs to one transaction, and sign it. When it has confirmed, each sends channel_ready.',
    states: lifecycle('opening.idle opening.awaitingAcceptance opening.fundingTogether confirming normal'),
    by: 'open open_channel2 accept_channel2 hasAttempt fundingDepth channel_ready onDone'.split(' '),
  },
  {
    title: 'Update',
    text: "An update adds or settles an HTLC, or changes the fee. Each side then has to sign the other's new commitment with commitment_signed.",
    states: commitments('signed', 'readyToSign', 'awaitingRevocation.signedLast'),
    by: ['hasUpdatesToSign', 'turnEnded', 'hasUpdatesToReceive'],
  },
  {
    title: 'Revoke',
    text: 'The side that receives commitment_signed revokes its previous commitment with revoke_and_ack. We do so in the same step in which the signature arrives.',
    states: commitments('signed', 'awaitingRevocation'),
    by: ['revoke_and_ack', 'revocationSent', 'hasNothingToReceive'],
  },
  {
    title: 'Cooperative close',
    text: 'Both sides send shutdown and settle the last HTLCs. They then sign a closing transaction: by closing_complete and closing_sig (simple), or by closing_signed (legacy).',
    states: lifecycle('normal shuttingDown negotiatingClose signingClose closing.mutual closing.simple closed'),
    by: ['close', 'shutdown', 'always', 'agreesOnFee', 'closing_complete', 'closing_sig', 'blockConnected'],
  },
  {
    title: 'Force close',
    text: "After a failure, or on command, we broadcast our commitment. Once either side's commitment is confirmed, we sweep our outputs. If the peer broadcast a revoked commitment, we also claim its outputs as a penalty.",
    states: lifecycle('failed closing.local closing.remote closing.revoked closed'),
    by: ['fail', 'fundingSpent', 'blockConnected'],
  },
];

/** Returns the ids of a route's states and transitions. A guarded `fail` is an exception, and belongs to no route. */
export function idsOn({ nodes, transitions }: Tree, { states, by }: Route): Set<string> {
  const isOn = (id: string): boolean => states.some((state) => isWithin(id, state) || isWithin(state, id));
  const steps = transitions
    .filter(({ source, targets }) => isOn(source) && targets.some(isOn))
    .filter(
      ({ event, guard = '' }) => by.includes(guard) || (by.includes(event || 'always') && !(event === 'fail' && guard)),
    );
  return new Set([...nodes.filter(({ id }) => isOn(id)), ...steps].map(({ id }) => id));
}
