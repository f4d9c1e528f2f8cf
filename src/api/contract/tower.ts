/** Methods of a daemon that is a watchtower. `towers.ts` has those by which a node uses one. */
import { z } from 'zod';
import { blockHeight, count, nodeId, sat, txid, unixMs } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ALICE, BOB } from './examples.ts';
import { alarm } from './pending-types.ts';
import { towerName } from './towers.ts';

const invitation = z
  .object({
    name: z.string(),
    own: z.boolean().meta({ description: "Whether it is for nodes of the tower's owner" }),
    address: z.string().meta({ description: 'Whoever has this address can use the tower: keep it from others' }),
    otherAddresses: z.array(z.string()).meta({ description: "The same at the machine's other IP addresses" }),
    ...withIso({ createdAtMs: unixMs }),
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

export const towerMethods = {
  towerinvite: method({
    summary: 'Make an address at which a node can use this tower',
    description:
      'With `--own` the address is for your own nodes, any number of them. Asking again for the same name shows the ' +
      'same address.',
    http: { method: 'POST', path: '/v1/tower/invitations' },
    needs: 'all',
    input: z.strictObject({
      name: towerName
        .optional()
        .meta({ description: 'Name of the invitation (default: `own`, or `guest` and a number)' }),
      own: z
        .boolean()
        .optional()
        .meta({ description: 'It is for your own nodes, which hand over their revocation keys' }),
    }),
    output: invitation,
    cli: { args: ['name'], verb: 'tower invite', example: 'runnel tower invite --own' },
    example: { input: { own: true }, output: exampleInvitation },
  }),
  towerguests: method({
    summary: 'Show who uses this tower, and the cheaters that it punishes',
    http: { method: 'GET', path: '/v1/tower' },
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({
      listen: z.string().meta({ description: 'Where the tower listens, as host:port' }),
      blockHeight: blockHeight.meta({ description: 'The last block that the tower has looked at' }),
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
        invitations: [exampleInvitation],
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
    http: { method: 'DELETE', path: '/v1/tower/invitations/{name}' },
    needs: 'all',
    input: z.strictObject({ name: towerName.meta({ description: 'Name of the invitation' }) }),
    output: z.object({ name: z.string() }),
    cli: { args: ['name'], verb: 'tower uninvite', example: 'runnel tower uninvite carol' },
    example: { input: { name: 'carol' }, output: { name: 'carol' } },
  }),
};
