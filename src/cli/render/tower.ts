/** Renders what a daemon that is a tower says about itself, for people. */
import { ago } from '../../ago.ts';
import type { Output } from '../../api/client.ts';
import { harmless, list, section, table } from '../text.ts';
import { renderAlarms } from './pending.ts';

/** The address is alone on standard output, so that a script can take it. */
export const renderInvitation = ({ address }: Output<'towerinvite'>): string => address;

/** Says what to do with the address. */
export function invitationAdvice({ own, otherAddresses }: Output<'towerinvite'>): string {
  const places = otherAddresses.map((address) => address.slice(address.indexOf('@') + 1));
  const others = places.length === 0 ? '' : `The tower also listens at ${places.join(', ')}.\n`;
  const use = own
    ? 'At each node of yours: runnel tower add <address> --own'
    : 'The guest adds it with `runnel tower add <address>` or `lncli wtclient add <address>`.';
  return `${use}\n${others}`;
}

export function renderGuests({
  listen,
  blockHeight,
  invitations,
  ownNodes,
  breaches,
  alarms,
}: Output<'towerguests'>): string {
  const invited = table(
    ['NAME', 'FOR', 'ADDRESS'],
    invitations.map(({ name, own, address }) => [name, own ? 'own nodes' : 'a guest', address]),
    'None; `runnel tower invite --own` makes one for your nodes.',
  );
  const nodes = table(
    ['ALIAS', 'NODE ID', 'INVITATION', 'CHANNELS', 'HEARD OF'],
    ownNodes.map(({ alias, nodeId, invitation, numChannels, connected, heardAtMs }) => [
      alias,
      nodeId.slice(0, 12),
      invitation,
      numChannels,
      `${ago(Date.now() - heardAtMs)}${connected ? '' : ', is away'}`,
    ]),
    '',
  );
  const cheats = breaches.map((breach) =>
    section(
      `${breach.victim} was cheated in block ${breach.blockHeight}: ${breach.state}`,
      list({ 'at stake': `${breach.amountSat} sat`, commitment: breach.txid, penalty: breach.penaltyTxids }),
    ),
  );
  return [
    list({ 'listens at': listen, 'block height': blockHeight }),
    section('invitations', invited),
    ...(ownNodes.length > 0 ? [section('own nodes', nodes)] : []),
    ...cheats,
    ...(alarms.length > 0 ? [section('ALARMS', renderAlarms(alarms))] : []),
  ].join('\n\n');
}

export const renderUninvited = ({ name }: Output<'toweruninvite'>): string =>
  `The invitation ${harmless(name)} is withdrawn. The tower no longer watches for its nodes.`;
