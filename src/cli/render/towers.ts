/** Renders the towers of a node for people. */
import { ago } from '../../common/ago.ts';
import { formatSat } from '../../common/amounts.ts';
import { localTime } from '../../common/local-time.ts';
import { harmless, list, section } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

type Tower = Output<'towers'>['towers'][number];

const channels = (count: number): string => `${count} channel${count === 1 ? '' : 's'}`;

export const renderTowers = ({ towers, cover }: Output<'towers'>): string =>
  [harmless(cover.text), ...towers.map(renderTower)].join('\n\n');

function renderTower({
  name,
  address,
  own,
  state,
  problem,
  coveredAtMs,
  awaySinceMs,
  uncovered,
  gaps,
  lastCheck,
}: Tower): string {
  return section(
    `${name} (${own ? 'your own' : "somebody else's"})`,
    list({
      state: awaySinceMs === undefined ? state : `${state}, since ${localTime(awaySinceMs)}`,
      problem,
      'last confirmed': coveredAtMs === undefined ? undefined : ago(Date.now() - coveredAtMs),
      'may lack':
        uncovered.numChannels === 0 || (!own && state === 'covering' && problem === undefined)
          ? undefined
          : `states of ${channels(uncovered.numChannels)} with ${formatSat(uncovered.balanceSat)} of ours`,
      'never covers': gapsOf(gaps).length === 0 ? undefined : [...gapsOf(gaps), GAP_MEANS],
      [state === 'covering' ? 'last check' : 'earlier check']:
        lastCheck === undefined ? 'none yet' : `${lastCheck.failure ?? 'passed'}, ${localTime(lastCheck.atMs)}`,
      address,
    }),
  );
}

function gapsOf(gaps: Tower['gaps']): string[] {
  if (gaps === undefined) return [];
  const { numEarlierStates: states, numEarlierChannels, numLostChannels } = gaps;
  const earlier = `${states} state${states === 1 ? '' : 's'} of ${channels(numEarlierChannels)}, revoked before it was added`;
  return [
    ...(states === 0 ? [] : [earlier]),
    ...(numLostChannels === 0 ? [] : [`the states of ${channels(numLostChannels)} that it has lost or never got`]),
  ];
}

const OTHER_TOWER_MEANS =
  "It gets a signed penalty for each state that is revoked from now on. That takes the cheater's balance, but no HTLCs.";

const GAP_MEANS = 'Only a tower of your own covers those, until the channel is closed.';

export const OWN_TOWER_MEANS =
  'An own tower gets the revocation key of each channel, now and in future. Whoever controls the tower can take\n' +
  'the money of a channel together with its peer. Only closing the channel takes a key back.';

export const renderAdded = ({ name, own, state, uncovered, gaps, warning }: Output<'addtower'>): string =>
  [
    `The tower ${harmless(name)} watches for this node. \`runnel tower check\` ${own ? 'has it prove that' : 'asks whether it still does'}.`,
    own ? OWN_TOWER_MEANS : OTHER_TOWER_MEANS,
    ...gapsOf(gaps).map((gap) => `Warning: it cannot cover ${gap}.\n${GAP_MEANS}`),
    ...(own && state === 'covering' && uncovered.numChannels > 0
      ? [`Warning: it cannot cover ${channels(uncovered.numChannels)} whose latest states this node has lost.`]
      : []),
    ...(warning === undefined ? [] : [`Warning: ${warning}.`]),
  ].join('\n');

export const renderChecks = ({ checks }: Output<'checktowers'>): string =>
  checks.map((check) => harmless(`${check.name}: ${outcomeOf(check)}`)).join('\n');

function outcomeOf({ own, failure, numChannels }: Output<'checktowers'>['checks'][number]): string {
  if (failure !== undefined) return `FAILED: ${failure}`;
  if (numChannels === 0) return 'reached; there is nothing to check before a peer has revoked a commitment';
  if (!own)
    return `passed: it remembers the sessions with states of ${channels(numChannels)}. That does not prove that it keeps the penalties`;
  return `passed: it signed a valid penalty for a made-up commitment of ${numChannels === 1 ? 'the channel' : `each of ${numChannels} channels`}`;
}

export function renderRemoved({ name, own, told }: Output<'removetower'>): string {
  const removed = `The tower ${harmless(name)} is removed`;
  if (told) return `${removed}, and was told to delete what it has of this node.`;
  const kept = own ? 'the revocation keys of the channels that are open now' : 'what it has of this node';
  return `${removed}. It was not reached, so it keeps ${kept}.\n\`runnel tower uninvite\` at the tower deletes all that came by an invitation.`;
}
