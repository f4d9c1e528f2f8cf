/** Methods of a daemon that is a watchtower. `towers.ts` has those by which a node uses one. */
import { z } from 'zod';
import { ALICE, BOB } from '../../api/contract/examples.ts';
import { alarm } from '../../api/contract/pending-types.ts';
import { sync } from '../../api/contract/sync.ts';
import { towerName } from '../../api/contract/towers.ts';
import { blockHeight, count, integer, msat, nodeId, sat, txid, unixMs } from '../../api/fields.ts';
import { withIso } from '../../api/iso-times.ts';
import { method } from '../../api/method.ts';

/** An invitation for guests has these terms unless its owner gives others. A million states take 370 MB of disk. */
export const DEFAULT_GUEST_UPDATES = 1_000_000;
export const DEFAULT_GUEST_DAYS = 365;

const updates = integer(1, 100_000_000).optional();
const days = integer(1, 3_650).optional();
const priceMsat = msat
  .optional()
  .meta({ description: 'Price that the guest must pay first, by an invoice of this node; 0 is free' });
const offerFlags = { updates: '--updates <n>', days: '--days <n>', priceMsat: '--price <sat>' };

const allowance = z.object({
  updates: count,
  days: count,
  status: z.enum(['free', 'paid', 'open', 'void']).meta({
    description:
      'It counts if `free` or `paid`. `open`: its invoice can be paid. `void`: that has expired or was canceled',
  }),
  priceMsat: msat.optional(),
  invoice: z.string().optional(),
});

const account = z.object({
  standing: z.enum(['unpaid', 'active', 'grace', 'lapsed']).meta({
    description: 'Only `active` gets new sessions. In `grace` the days are over; once `lapsed`, the states are deleted',
  }),
  quotaUpdates: count.meta({ description: 'States that the sessions may hold together' }),
  grantedUpdates: count.meta({ description: 'States that the sessions have room for; this counts against the quota' }),
  storedUpdates: count.meta({ description: 'States that the tower holds' }),
  numSessions: count,
  ...withIso({ untilMs: unixMs.optional(), heardAtMs: unixMs.optional() }),
  lapseHeight: blockHeight.optional().meta({ description: 'Block at which the grace ends' }),
  allowances: z.array(allowance).meta({ description: 'The invitation itself and its renewals, oldest first' }),
});

const invitation = z
  .object({
    name: z.string(),
    own: z.boolean().meta({ description: "Whether it is for nodes of the tower's owner" }),
    address: z.string().meta({ description: 'Whoever has this address can use the tower: keep it from others' }),
    otherAddresses: z.array(z.string()).meta({ description: "The same at the machine's other IP addresses" }),
    ...withIso({ createdAtMs: unixMs }),
    account: account.optional().meta({ description: 'What the guests may use and have used; absent for own nodes' }),
  })
  .meta({ id: 'TowerInvitation' });

const ownNode = z.object({
  nodeId,
  alias: z.string(),
  invitation: z.string(),
  connected: z.boolean(),
  ...withIso({ heardAtMs: unixMs }),
  numChannels: count,
});

const breach = z
  .object({
    victim: z.string().meta({ description: 'Alias of the node that was cheated, or the name of its invitation' }),
    state: z.enum(['punishing', 'punished', 'missed']),
    txid: txid.meta({ description: 'The revoked commitment' }),
    blockHeight,
    amountSat: sat.meta({ description: 'What the cheater would get' }),
    penaltyTxids: z.array(txid),
  })
  .meta({ id: 'TowerBreach' });

const exampleInvitation = {
  name: 'own',
  own: true,
  address: `${BOB}@192.168.1.20:9911`,
  otherAddresses: [`${BOB}@127.0.0.1:9911`],
  createdAtMs: 1_795_000_000_000,
} satisfies z.input<typeof invitation>;

const exampleGuestInvitation = {
  ...exampleInvitation,
  name: 'carol',
  own: false,
  account: {
    standing: 'active',
    quotaUpdates: 1_000_000,
    grantedUpdates: 2_048,
    storedUpdates: 310,
    numSessions: 2,
    untilMs: 1_829_128_000_000,
    heardAtMs: 1_795_000_060_000,
    allowances: [
      { updates: 1_000_000, days: 365, status: 'free' },
      { updates: 0, days: 30, status: 'free' },
    ],
  },
} satisfies z.input<typeof invitation>;

export const methods = {
  towerinvite: method({
    summary: 'Make an address at which a node can use this tower',
    description:
      'With `--own` the address is for your own nodes, any number of them. Asking again for the same name shows the ' +
      'same address. Without `--own` it is for a guest, which may be a Runnel node or an lnd. With a price, the second ' +
      'line is the invoice, and the days count from its payment.',
    http: { method: 'POST', path: '/v1/tower/invitations', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      name: towerName
        .optional()
        .meta({ description: 'Name of the invitation (default: `own`, or `guest` and a number)' }),
      own: z
        .boolean()
        .optional()
        .meta({ description: 'It is for your own nodes, which hand over their revocation keys' }),
      updates: updates.meta({
        description: `Channel states that the guest may store (default: ${DEFAULT_GUEST_UPDATES})`,
      }),
      days: days.meta({ description: `Days for which the guest is served (default: ${DEFAULT_GUEST_DAYS})` }),
      priceMsat,
    }),
    output: invitation,
    cli: { args: ['name'], verb: 'tower invite', flags: offerFlags, example: 'runnel tower invite --own' },
    example: { input: { own: true }, output: exampleInvitation },
  }),
  towerrenew: method({
    summary: "Give a guest's invitation more states or days, at the same address",
    description:
      'Without `--updates` and `--days` it adds as much as the invitation gave at first, at that price unless ' +
      'another is given. With a price it counts once its invoice is paid.',
    http: { method: 'POST', path: '/v1/tower/invitations/{name}/renewals', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      name: towerName.meta({ description: 'Name of the invitation' }),
      updates: updates.meta({ description: 'Channel states to add to the quota' }),
      days: days.meta({ description: 'Days to add to those that are left' }),
      priceMsat,
    }),
    output: invitation,
    cli: { args: ['name'], verb: 'tower renew', flags: offerFlags, example: 'runnel tower renew carol --days 30' },
    example: { input: { name: 'carol', days: 30 }, output: exampleGuestInvitation },
  }),
  towerguests: method({
    summary: 'Show who uses this tower, and the cheaters that it punishes',
    http: { method: 'GET', path: '/v1/tower' },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({
      listen: z.string().meta({ description: 'Where the tower listens, as host:port' }),
      blockHeight: blockHeight.meta({ description: 'The last block that the tower has looked at' }),
      sync: sync.optional(),
      invitations: z.array(invitation),
      ownNodes: z.array(ownNode),
      breaches: z.array(breach).meta({ description: 'Revoked commitments that the tower still follows' }),
      alarms: z.array(alarm).meta({ description: 'All alarms of the daemon' }),
    }),
    cli: { args: [], verb: 'tower guests', example: 'runnel tower guests' },
    example: {
      input: {},
      output: {
        listen: '0.0.0.0:9911',
        blockHeight: 109,
        invitations: [exampleInvitation, exampleGuestInvitation],
        ownNodes: [
          {
            nodeId: ALICE,
            alias: 'alice',
            invitation: 'own',
            connected: true,
            heardAtMs: 1_795_000_000_000,
            numChannels: 2,
          },
        ],
        breaches: [],
        alarms: [],
      },
    },
  }),
  toweruninvite: method({
    summary: 'Withdraw an invitation, and delete all that its nodes have left at this tower',
    http: { method: 'DELETE', path: '/v1/tower/invitations/{name}', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      name: towerName.meta({ description: 'Name of the invitation' }),
      force: z
        .boolean()
        .optional()
        .meta({ description: 'Withdraw it even if that gives up a penalty which is under way' }),
    }),
    output: z.object({ name: z.string() }),
    cli: { args: ['name'], verb: 'tower uninvite', example: 'runnel tower uninvite carol' },
    example: { input: { name: 'carol' }, output: { name: 'carol' } },
  }),
};
