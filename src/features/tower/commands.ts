/** Renders what a daemon that is a tower says about itself, for people. */
import { commands } from '../../cli/command.ts';
import { renderAlarms } from '../../cli/render/pending.ts';
import { ago } from '../../common/ago.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { harmless, list, section, table, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

type Account = NonNullable<Output<'towerinvite'>['account']>;

/** Standard output has nothing but the address and, with a price, the invoice, so that a script can take them. */
const renderInvitation = ({ address, account }: Output<'towerinvite'>): string =>
  [address, account?.allowances.at(-1)?.invoice ?? []].flat().join('\n');

function renderRenewal({ name, account }: Output<'towerrenew'>): string {
  const invoice = account?.allowances.at(-1)?.invoice;
  if (invoice !== undefined || account === undefined) return invoice ?? '';
  return `${harmless(name)} has room for ${account.quotaUpdates} states: ${standingOf(account)}.`;
}

/** Says what to do with the address. */
function invitationAdvice({ own, otherAddresses, account }: Output<'towerinvite'>): string {
  const places = otherAddresses.map((address) => address.slice(address.indexOf('@') + 1));
  const others = places.length === 0 ? '' : `The tower also listens at ${places.join(', ')}.\n`;
  const use = own
    ? 'At each node of yours: runnel tower add <address> --own'
    : 'The client adds it with `runnel tower add <address>` or `lncli wtclient add <address>`.';
  const pay = account?.standing === 'unpaid' ? 'The client must pay the invoice first, within a week.\n' : '';
  return `${use}\n${pay}${others}`;
}

function renderGuests({
  listen,
  blockHeight,
  sync,
  invitations,
  ownNodes,
  breaches,
  alarms,
}: Output<'towerguests'>): string {
  const invited = table(
    ['NAME', 'FOR', 'URI'],
    invitations.map(({ name, own, address }) => [name, own ? 'own nodes' : 'a client', address]),
    'None; `runnel tower invite --own` makes one for your nodes.',
  );
  const nodes = table(
    ['ALIAS', 'NODE ID', 'URI NAME', 'CHANNELS', 'LAST SEEN'],
    ownNodes.map(({ alias, nodeId, invitation, numChannels, connected, heardAtMs }) => [
      alias,
      nodeId.slice(0, 12),
      invitation,
      numChannels,
      `${ago(Date.now() - heardAtMs)}${connected ? '' : ', offline'}`,
    ]),
    '',
  );
  const accounts = invitations.flatMap(({ name, account }) => (account === undefined ? [] : { name, ...account }));
  const guests = table(
    ['NAME', 'STATES', 'GRANTED', 'QUOTA', 'SESSIONS', 'LAST SEEN', 'PAYMENT', 'STATUS'],
    accounts.map((account) => [
      account.name,
      account.storedUpdates,
      account.grantedUpdates,
      account.quotaUpdates,
      account.numSessions,
      account.heardAtMs === undefined ? 'never' : ago(Date.now() - account.heardAtMs),
      paymentOf(account),
      standingOf(account),
    ]),
    '',
  );
  const unpaid = accounts.flatMap(({ name, allowances }) =>
    allowances.flatMap(({ status, invoice }) => (status === 'open' ? `${harmless(name)}  ${invoice}` : [])),
  );
  const cheats = breaches.map((breach) =>
    section(
      `${breach.victim} was cheated in block ${breach.blockHeight}: ${breach.state}`,
      list({ 'at stake': formatSat(breach.amountSat), commitment: breach.txid, penalty: breach.penaltyTxids }),
    ),
  );
  return [
    list({ 'listens at': listen, 'block height': blockHeight, syncing: sync?.text }),
    section('tower URIs', invited),
    ...(ownNodes.length > 0 ? [section('own nodes', nodes)] : []),
    ...(accounts.length > 0 ? [section('clients', guests)] : []),
    ...(unpaid.length > 0 ? [section('open invoices', unpaid.join('\n'))] : []),
    ...cheats,
    ...(alarms.length > 0 ? [section('ALARMS', renderAlarms(alarms))] : []),
  ].join('\n\n');
}

/** Describes the price of the invitation, or of its last renewal. */
function paymentOf({ allowances }: Account): string {
  const { status = 'free', priceMsat = 0n } = allowances.at(-1) ?? {};
  const words = { paid: 'paid', open: 'not paid', void: 'not paid in time' };
  return status === 'free' ? status : `${formatMsat(priceMsat)} ${words[status]}`;
}

function standingOf({ standing, untilMs = 0, lapseHeight }: Account): string {
  switch (standing) {
    case 'unpaid':
      return 'waits for its payment';
    case 'active':
      return `active until ${time(Math.floor(untilMs / 1_000))}`;
    case 'grace':
      return `expired, states are kept${lapseHeight === undefined ? '' : ` until block ${lapseHeight}`}`;
    case 'lapsed':
      return 'lapsed, states are deleted';
  }
}

const renderUninvited = ({ name }: Output<'toweruninvite'>): string =>
  `The tower URI ${harmless(name)} is revoked. The tower no longer watches the channels of its clients.`;

export const tower = commands({
  topic: 'towers',
  entries: {
    towerinvite: {
      text: renderInvitation,
      after(invitation, { note, surroundings }) {
        if (surroundings.terminal !== undefined) note(invitationAdvice(invitation));
      },
    },
    towerrenew: { text: renderRenewal },
    towerguests: { text: renderGuests },
    toweruninvite: { text: renderUninvited },
  },
});
