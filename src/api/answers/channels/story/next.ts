/** Words what a channel waits for after an entry, and until when. Each phrase follows "now". */
import { matchesState, type StateValue } from 'xstate';
import { quiescenceOf } from '../../../../../machines/channel/channel.ts';
import { awaitedAnswers } from '../../../../../machines/channel/connection/awaited-answers.ts';
import { hasOwnFunds, signedOpenings } from '../../../../../machines/channel/dual-funding/funding-views.ts';
import { lifecycleOf } from '../../../../../machines/channel/lifecycle.ts';
import { depthNeeded } from '../../../../../machines/channel/opening/maturity.ts';
import {
  deadlineHeight,
  FUNDING_TIMEOUT_BLOCKS,
  OPENING_TIMEOUT_MS,
} from '../../../../../machines/channel/resolution/deadlines.ts';
import { listed } from '../../../../common/listed.ts';
import { STALLED_BLOCKS } from '../../../../lightning/chain/dual-funding-watch.ts';
import { closingKindOf } from '../../closing/closing-view.ts';
import { isGivenUp } from '../dual-funding-views.ts';
import { chainNext } from './on-chain.ts';
import { confirmations, named, type Scene } from './scene.ts';
import { attemptNext, pendingNext } from './splices.ts';

const AWAITED_SPEND = 'a transaction that spends the funding output must confirm';

const isIn = ({ after }: Scene, state: StateValue): boolean => matchesState(state, after.value.lifecycle);

export function nextOf(scene: Scene): string {
  const { after, peer } = scene;
  const { data, value } = after;
  switch (lifecycleOf(value)) {
    case 'opening':
      return openingNext(scene);
    case 'confirming':
      return confirmingNext(scene);
    case 'normal':
    case 'shuttingDown':
    case 'negotiatingClose':
    case 'signingClose':
      return `${connectionNext(scene) ?? peersNext(scene)}${deadlinesOf(scene)}`;
    case 'failed':
      if (isGivenUp(after) && hasOwnFunds(data))
        return 'we must spend our inputs back to the wallet, unless the funding transaction confirms first';
      return data.localSignatures === undefined ? 'we have no commitment to broadcast' : AWAITED_SPEND;
    case 'fallenBehind':
      return `we must not broadcast our commitment, and wait for ${peer} to broadcast its own`;
    case 'closing':
      if (data.fundingSpend !== undefined) return chainNext(scene, data.fundingSpend.blockHeight);
      return closingKindOf(after) === 'mutual' ? 'a closing transaction must confirm' : AWAITED_SPEND;
    case 'closed':
    case 'abandoned':
      return 'nothing is left to do';
  }
}

function openingNext(scene: Scene): string {
  const { after, peer } = scene;
  const duties = {
    awaitingAcceptance: `${peer} must accept it`,
    fundingTransaction: 'our wallet must build the funding transaction',
    awaitingSignature: `${peer} must sign our first commitment`,
    awaitingFunding: `${peer} must send the funding outpoint`,
    fundingTogether: attemptNext(scene),
  };
  const [, duty] = Object.entries(duties).find(([opening]) => isIn(scene, { opening })) ?? [];
  if (duty !== undefined) return `${duty}, within ${OPENING_TIMEOUT_MS / 60_000} minutes of the request to open`;
  if (after.data.isRecovered) return 'the backup must be loaded';
  return after.data.isOpener ? 'we must ask for the channel' : `we must answer ${peer}'s request`;
}

function confirmingNext(scene: Scene): string {
  const { after, peer } = scene;
  const { confirmation, shortChannelId, openedAtHeight } = after.data;
  const { length } = signedOpenings(after.data);
  const funding =
    length > 1 && confirmation === undefined ? `one of ${length} funding transactions` : 'the funding transaction';
  const isShallow = isIn(scene, { confirming: { depth: 'shallow' } });
  const needed = Math.max(1, depthNeeded(after.data));
  const isLimited = isShallow && !after.data.isOpener && confirmation === undefined && shortChannelId === undefined;
  const duties = listed([
    connectionNext(scene) ?? attemptNext(scene),
    isShallow && `${funding} must reach ${confirmations(needed)}`,
    isIn(scene, { confirming: { theirs: 'awaited' } }) && `${peer} must send channel_ready`,
  ]);
  const limit = hasOwnFunds(after.data)
    ? `reclaim our inputs at block ${openedAtHeight + STALLED_BLOCKS}`
    : `forget the channel at block ${openedAtHeight + FUNDING_TIMEOUT_BLOCKS}`;
  return isLimited ? `${duties}; without a confirmation we ${limit}` : duties;
}

function connectionNext({ after, peer }: Scene): string | undefined {
  const { connection } = after.value;
  if (connection === 'online') return undefined;
  return connection === 'reestablishing'
    ? `${peer} must send channel_reestablish`
    : `the channel waits for a new connection to ${peer}`;
}

/** Says who must act while both sides are connected. Signatures and revocations come before all else. */
function peersNext(scene: Scene): string {
  const { after, peer } = scene;
  const { data, value } = after;
  const peers = listed([
    typeof value.remoteCommitment === 'object' && `revoke its commitment ${data.remoteRevocations}`,
    value.localCommitment === 'outdated' && `sign our commitment ${data.localCommitmentNumber + 1}`,
    value.localCommitment === 'collecting' &&
      `sign our commitment ${data.localCommitmentNumber + 1} on each funding transaction`,
  ]);
  const dance = listed([
    value.remoteCommitment === 'readyToSign' && `we must sign ${peer}'s commitment ${data.remoteCommitmentNumber + 1}`,
    peers !== '' && `${peer} must ${peers}`,
  ]);
  return dance || (attemptNext(scene) ?? quiescenceNext(scene) ?? restNext(scene));
}

/** A pending splice holds up a close, but no payment. */
function restNext(scene: Scene): string {
  const splice = pendingNext(scene);
  if (splice === undefined) return closeNext(scene) ?? htlcsNext(scene);
  if (isIn(scene, 'shuttingDown')) return `${splice} before the close can continue`;
  return `${splice}, and meanwhile ${scene.after.htlcs.length > 0 ? htlcsNext(scene) : 'either side can offer an HTLC'}`;
}

function quiescenceNext({ after, peer }: Scene): string | undefined {
  const paused = quiescenceOf(after.value);
  if (paused === undefined) return undefined;
  const waits = paused === 'sent' ? `${peer} must agree to quiescence, and we send` : 'we send';
  return `${waits} no update until the connection is closed, at most a minute after quiescence began`;
}

function closeNext(scene: Scene): string | undefined {
  const { after, peer } = scene;
  if (isIn(scene, { shuttingDown: 'sent' }) || isIn(scene, { signingClose: 'resuming' }))
    return `${peer} must send its shutdown`;
  if (isIn(scene, { signingClose: 'proposed' })) return `${peer} must sign our closing transaction`;
  if (isIn(scene, 'signingClose')) return 'the side that pays the fee must propose a closing transaction';
  if (isIn(scene, 'negotiatingClose')) return 'both sides must agree on the closing fee';
  return isIn(scene, 'shuttingDown') && after.htlcs.length === 0 ? 'the close can continue' : undefined;
}

function htlcsNext({ after, peer }: Scene): string {
  const duty = (who: string, direction: string): string | false => {
    const ids = after.htlcs.filter(({ details }) => details.direction === direction).map(({ details }) => details.id);
    return (
      ids.length > 0 &&
      `${who} must fulfill or fail ${named(
        ids.map((id) => `HTLC ${id}`),
        'HTLCs',
      )}`
    );
  };
  if (after.htlcs.length > 0) return listed([duty('we', 'received'), duty(peer, 'offered')]);
  return after.value.announcement === 'missing'
    ? 'we offer no HTLC until the funding transaction reappears'
    : 'either side can offer an HTLC or close the channel';
}

/** Names the wait for the peer's answer, and the first block at which an HTLC matters. */
function deadlinesOf({ after, channel }: Scene): string {
  const { data, value, htlcs } = after;
  const awaited = Object.keys(awaitedAnswers(value, data, htlcs.length > 0));
  const height = deadlineHeight(channel);
  const expiries = htlcs.filter(({ removal }) => removal === undefined).map(({ details }) => details.cltvExpiry);
  // The wait for an answer doubles each time that it was in vain. For a close that nobody proposes, we propose one.
  const limits = [
    awaited.some((message) => message !== 'closing_complete') &&
      'we disconnect after a minute or more without a response',
    height === undefined
      ? expiries.length > 0 &&
        `${expiries.length === 1 ? 'the' : 'the first'} HTLC expires at block ${Math.min(...expiries)}`
      : `we force close at block ${height} if an HTLC is still unresolved`,
  ].filter(Boolean);
  return limits.length === 0 ? '' : ` (${limits.join('; ')})`;
}
