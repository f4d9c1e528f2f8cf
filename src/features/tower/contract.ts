/** Methods of a daemon that is a watchtower. `towers.ts` has those by which a node uses one. */
import { z } from 'zod';
import { ALICE, BOB } from '../../api/contract/examples.ts';
import { alarm } from '../../api/contract/pending-types.ts';
import { sync } from '../../api/contract/sync.ts';
import { towerName } from '../../api/contract/towers.ts';
import { blockHeight, count, integer, msat, nodeId, sat, txid, unixMs } from '../../api/fields.ts';
import { withIso } from '../../api/iso-times.ts';
import { method } from '../../api/method.ts';

/** A third-party tower URI has these terms unless its owner gives others. A million states take 370 MB of disk. */
export const DEFAULT_GUEST_UPDATES = 1_000_000;
export const DEFAULT_GUEST_DAYS = 365;

const updates = integer(1, 100_000_000).optional();
const days = integer(1, 3_650).optional();
const priceMsat = msat
  .optional()
  .meta({ description: 'Price that the client must pay in advance, through an invoice from this node; 0 is free' });
const offerFlags = { updates: '--updates <n>', days: '--days <n>', priceMsat: '--price <sat>' };

const allowance = z.object({
  updates: count,
  days: count,
  status: z.enum(['free', 'paid', 'open', 'void']).meta({
    description:
      'The allowance is active if it is `free` or `paid`. `open`: its invoice is unpaid. `void`: its invoice has ' +
      'expired or was canceled',
  }),
  priceMsat: msat.optional(),
  invoice: z.string().optional(),
});

const account = z.object({
  standing: z.enum(['unpaid', 'active', 'grace', 'lapsed']).meta({
    description:
      'Only an `active` client can create sessions. `grace`: the service period has expired, but the states are ' +
      'still stored. `lapsed`: the states are deleted',
  }),
  quotaUpdates: count.meta({ description: 'Quota: the maximum number of channel states across all sessions' }),
  grantedUpdates: count.meta({ description: 'Number of states allocated to sessions, which counts against the quota' }),
  storedUpdates: count.meta({ description: 'Number of states that the tower stores' }),
  numSessions: count,
  ...withIso({ untilMs: unixMs.optional(), heardAtMs: unixMs.optional() }),
  lapseHeight: blockHeight.optional().meta({ description: 'Block height at which the grace period ends' }),
  allowances: z.array(allowance).meta({ description: 'The initial allowance and its renewals, oldest first' }),
});

const invitation = z
  .object({
    name: z.string(),
    own: z.boolean().meta({ description: "Whether the tower URI is for the operator's own nodes" }),
    address: z.string().meta({ description: 'Tower URI. Anyone who has it can use the tower, so keep it secret' }),
    otherAddresses: z
      .array(z.string())
      .meta({ description: "The tower URI for each of the machine's other IP addresses" }),
    ...withIso({ createdAtMs: unixMs }),
    account: account
      .optional()
      .meta({ description: 'Quota and usage of a third-party client; absent for your own nodes' }),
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
    victim: z.string().meta({ description: 'Alias of the node that was cheated, or the name of its tower URI' }),
    state: z.enum(['punishing', 'punished', 'missed']),
    txid: txid.meta({ description: 'The revoked commitment' }),
    blockHeight,
    amountSat: sat.meta({ description: 'Amount that the cheater would receive without a penalty' }),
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
    summary: 'Create a tower URI with which a client can use this watchtower',
    description:
      'With `--own`, any number of your own nodes can use the URI, and repeating the command with the same name ' +
      'shows the same URI. Without `--own`, the URI is for a third-party client, which may run Runnel or lnd. If you ' +
      'set a price, the command prints an invoice on the second line, and the service period starts when the invoice ' +
      'is paid.',
    http: { method: 'POST', path: '/v1/tower/invitations', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      name: towerName
        .optional()
        .meta({ description: 'Name of the tower URI (default: `own`, or `guest` and a number)' }),
      own: z
        .boolean()
        .optional()
        .meta({ description: 'Create the URI for your own nodes, which give the tower their revocation keys' }),
      updates: updates.meta({
        description: `Channel states that the client may store (default: ${DEFAULT_GUEST_UPDATES})`,
      }),
      days: days.meta({ description: `Days for which the client is served (default: ${DEFAULT_GUEST_DAYS})` }),
      priceMsat,
    }),
    output: invitation,
    cli: { args: ['name'], verb: 'tower invite', flags: offerFlags, example: 'runnel tower invite --own' },
    example: { input: { own: true }, output: exampleInvitation },
  }),
  towerrenew: method({
    summary: "Add states or days to a watchtower client's quota, keeping its URI",
    description:
      'Without `--updates` and `--days`, the renewal adds the original number of states and days, at the original ' +
      'price unless you set another. A renewal with a price takes effect once its invoice is paid.',
    http: { method: 'POST', path: '/v1/tower/invitations/{name}/renewals', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      name: towerName.meta({ description: 'Name of the tower URI' }),
      updates: updates.meta({ description: 'Channel states to add to the quota' }),
      days: days.meta({ description: 'Days to add to the remaining service period' }),
      priceMsat,
    }),
    output: invitation,
    cli: { args: ['name'], verb: 'tower renew', flags: offerFlags, example: 'runnel tower renew carol --days 30' },
    example: { input: { name: 'carol', days: 30 }, output: exampleGuestInvitation },
  }),
  towerguests: method({
    summary: "Show this watchtower's clients, and the breaches that it is handling",
    http: { method: 'GET', path: '/v1/tower' },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({
      listen: z.string().meta({ description: 'Where the tower listens, as host:port' }),
      blockHeight: blockHeight.meta({ description: 'The last block that the tower has scanned' }),
      sync: sync.optional(),
      invitations: z.array(invitation),
      ownNodes: z.array(ownNode),
      breaches: z.array(breach).meta({ description: 'Breaches that the tower is still tracking' }),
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
    summary: "Revoke a tower URI, and delete its clients' data",
    http: { method: 'DELETE', path: '/v1/tower/invitations/{name}', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      name: towerName.meta({ description: 'Name of the tower URI' }),
      force: z.boolean().optional().meta({ description: 'Revoke the URI even if this abandons a penalty in progress' }),
    }),
    output: z.object({ name: z.string() }),
    cli: { args: ['name'], verb: 'tower uninvite', example: 'runnel tower uninvite carol' },
    example: { input: { name: 'carol' }, output: { name: 'carol' } },
  }),
};
