/** Renders the towers of a node for people. */
import { ago } from '../../common/ago.ts';
import { formatSat } from '../../common/amounts.ts';
import { localTime } from '../../common/local-time.ts';
import { harmless, list, section } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

type Tower = Output<'towers'>['towers'][number];

const STATE_NAMES: Readonly<Record<Tower['state'], string>> = {
  connecting: 'connecting',
  covering: 'watching',
  away: 'offline',
  refused: 'refused',
};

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
    `${name} (${own ? 'your own' : 'third party'})`,
    list({
      state: awaySinceMs === undefined ? STATE_NAMES[state] : `${STATE_NAMES[state]}, since ${localTime(awaySinceMs)}`,
      problem,
      'last updated': coveredAtMs === undefined ? undefined : ago(Date.now() - coveredAtMs),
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
  const earlier = `${states} state${states === 1 ? '' : 's'} of ${channels(numEarlierChannels)}, revoked before the tower was added`;
  return [
    ...(states === 0 ? [] : [earlier]),
    ...(numLostChannels === 0
      ? []
      : [`the states of ${channels(numLostChannels)} that the tower has lost or never received`]),
  ];
}

const OTHER_TOWER_MEANS =
  "The tower receives a signed penalty for each state revoked from now on. A penalty claims the cheater's balance, but no HTLCs.";

const GAP_MEANS = 'Only a tower of your own can cover those states, which remain a risk until the channel is closed.';

export const OWN_TOWER_MEANS =
  'Your own tower receives the revocation key of every current and future channel. If its operator colludes with\n' +
  'a peer, they can steal the funds in that channel. A key stays usable until its channel is closed.';

export const renderAdded = ({ name, own, state, uncovered, gaps, warning }: Output<'addtower'>): string =>
  [
    `The tower ${harmless(name)} watches for this node. \`runnel tower check\` ${own ? 'tests its penalties' : 'checks its sessions'}.`,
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
  return `passed: it signed a valid penalty for a test commitment of ${numChannels === 1 ? 'the channel' : `each of ${numChannels} channels`}`;
}

export function renderRemoved({ name, own, told }: Output<'removetower'>): string {
  const removed = `The tower ${harmless(name)} is removed`;
  if (told) return `${removed}, and was asked to delete this node's data.`;
  const kept = own ? 'the revocation keys of the channels that are open now' : "this node's data";
  return `${removed}. It was unreachable, so it keeps ${kept}.\n\`runnel tower uninvite\` at the tower deletes all data of a tower URI.`;
}
