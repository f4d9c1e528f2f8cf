/** Methods by which a node uses watchtowers. `tower.ts` has those of a tower itself. */
import { z } from 'zod';
import { blockHeight, count, sat, unixMs } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { BOB } from './examples.ts';
import { skippedRows } from './lists.ts';

/** The names `.` and `..` would change the path of a request. */
export const towerName = z
  .string()
  .trim()
  .min(1, { error: 'expected a name' })
  .max(64, { error: 'expected at most 64 characters' })
  .regex(/[^.]/, { error: 'expected a name of more than dots' })
  .regex(/^\P{C}*$/u, { error: 'expected a name without control characters' });

/** A key, the longest host name and a port are shorter than this. */
const addressText = z.string().min(1).max(400);

const towerRef = addressText.meta({ description: 'Name, URI or public key of the tower' });

const check = z
  .object({
    ...withIso({ atMs: unixMs }),
    passed: z.boolean(),
    numChannels: count.meta({ description: 'Number of channels tested; 0 if no peer has revoked a commitment yet' }),
    failure: z.string().optional().meta({ description: 'Why the check failed' }),
  })
  .meta({ id: 'TowerCheck', description: 'Result of a test of whether a watchtower would punish a breach' });

const uncovered = z.object({
  numChannels: count,
  balanceSat: sat.meta({ description: 'Our balance in these channels' }),
});

const gaps = z
  .object({
    numEarlierStates: count.meta({ description: 'Commitments that were revoked before the tower was added' }),
    numEarlierChannels: count.meta({
      description: 'Channels with commitments that were revoked before the tower was added',
    }),
    numLostChannels: count.meta({ description: 'Channels for which the tower has lost or never received some states' }),
  })
  .meta({ description: 'Revoked states of open channels that a third-party tower cannot cover' });

const tower = z
  .object({
    name: z.string(),
    address: z.string(),
    own: z.boolean().meta({ description: 'Whether this is your own tower, which has the revocation keys' }),
    state: z.enum(['connecting', 'covering', 'away', 'refused']),
    problem: z
      .string()
      .optional()
      .meta({ description: 'Why the tower is offline, is rejecting this node, or is behind' }),
    ...withIso({
      coveredAtMs: unixMs.optional().meta({ description: 'When the tower last confirmed that it was up to date' }),
      awaySinceMs: unixMs.optional(),
    }),
    uncovered: uncovered.meta({ description: 'Channels with revoked commitments that the tower has not acknowledged' }),
    gaps: gaps.optional(),
    lastCheck: check.optional(),
  })
  .meta({ id: 'Tower' });

export const cover = z
  .object({
    covered: z.boolean().meta({
      description:
        'True if a reachable, working tower protects every channel, and no stream channel has unclaimed earnings. With a ' +
        'validating signer: true while the signer is reachable and in sync',
    }),
    text: z.string().meta({ description: 'Human-readable summary in one line' }),
    uncovered: uncovered.meta({
      description: 'Channels that no reachable, working tower or validating signer protects',
    }),
    streams: z
      .object({
        numChannels: count,
        earnedSat: sat,
        onlineFromHeight: blockHeight.meta({
          description: 'Block height from which the node must be online to claim the stream channel that expires first',
        }),
      })
      .optional()
      .meta({
        description: 'Stream channels with earnings, which a watchtower cannot claim. Absent if there are none',
      }),
  })
  .meta({ id: 'Cover', description: 'Whether the node can safely be offline' });

const EXAMPLE_MS = 1_795_000_000_000;
const exampleCheck = { atMs: EXAMPLE_MS, passed: true, numChannels: 2 };

export const exampleCover = {
  covered: true,
  text: 'Watched by attic, updated 0.1 s ago; checked today',
  uncovered: { numChannels: 0, balanceSat: '0' },
} satisfies z.input<typeof cover>;

const exampleTower = {
  name: 'attic',
  address: `${BOB}@192.168.1.20:9911`,
  own: true,
  state: 'covering',
  coveredAtMs: EXAMPLE_MS,
  uncovered: exampleCover.uncovered,
  lastCheck: exampleCheck,
} satisfies z.input<typeof tower>;

export const towersMethods = {
  towers: method({
    summary: "List this node's watchtowers, and what each protects",
    http: { method: 'GET', path: '/v1/towers' },
    // The address of a tower is a ticket to it.
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ towers: z.array(tower), cover, ...skippedRows }),
    cli: { args: [], example: 'runnel towers' },
    example: { input: {}, output: { towers: [exampleTower], cover: exampleCover } },
  }),
  addtower: method({
    summary: 'Add a watchtower, which punishes breaches while this node is offline',
    description:
      'With `--own`, the tower receives the revocation key of each channel. It can then cover HTLCs and all earlier ' +
      "states, and chooses the penalty's fee at the time of the breach. However, anyone who controls the tower could " +
      "collude with a peer to steal that channel's funds. Use `--own` only for a machine that you control.\n\n" +
      'Without `--own`, you can use any third-party Runnel or lnd tower. The tower receives encrypted, pre-signed ' +
      'penalty transactions that it cannot read or change. It does not cover HTLCs, or states that were revoked ' +
      'before you added it.\n\n' +
      'The tower must be reachable when you add it. If a tower has moved, add it again with its new host or port.',
    http: { method: 'POST', path: '/v1/towers', onlyReads: false, needsChain: true },
    notInPlayground: 'reach a tower',
    needs: 'all',
    input: z.strictObject({
      address: addressText.meta({
        description: 'Tower URI, `<key>@<host>:<port>`, as printed by `runnel tower invite` or `lncli tower info`',
      }),
      name: towerName
        .optional()
        .meta({ description: 'Name for the tower, such as `attic` (default: its host and port)' }),
      own: z.boolean().optional().meta({ description: 'The tower is yours: give it the revocation keys' }),
    }),
    output: tower.extend({ warning: z.string().optional() }),
    cli: {
      args: ['address'],
      verb: 'tower add',
      example: 'runnel tower add 03a1…9f@192.168.1.20:9911 --own --name attic',
    },
    example: { input: { address: exampleTower.address, name: 'attic', own: true }, output: exampleTower },
  }),
  checktowers: method({
    summary: 'Test whether the watchtowers would punish a breach',
    description:
      'Your own tower signs a penalty transaction for a dummy commitment of each channel, and the node verifies it ' +
      'against the output script. Nothing is broadcast. For a third-party tower, the node can check only that its ' +
      'sessions still exist. The node runs this test automatically once a day.',
    http: { method: 'POST', path: '/v1/towers/check', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ tower: towerRef.optional().meta({ description: 'Check only this tower' }) }),
    output: z.object({ checks: z.array(check.extend({ name: z.string(), own: z.boolean() })) }),
    cli: { args: ['tower'], verb: 'tower check', example: 'runnel tower check' },
    example: { input: {}, output: { checks: [{ name: 'attic', own: true, ...exampleCheck }] } },
  }),
  removetower: method({
    summary: "Remove a watchtower, and ask it to delete this node's data",
    http: { method: 'POST', path: '/v1/towers/remove', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ tower: towerRef }),
    output: z.object({
      name: z.string(),
      own: z.boolean(),
      told: z.boolean().meta({ description: 'Whether the tower was reached and asked to delete the data' }),
    }),
    cli: { args: ['tower'], verb: 'tower remove', example: 'runnel tower remove attic' },
    example: { input: { tower: 'attic' }, output: { name: 'attic', own: true, told: true } },
  }),
};
