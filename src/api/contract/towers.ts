/** Methods by which a node uses watchtowers. `tower.ts` has those of a tower itself. */
import { z } from 'zod';
import { blockHeight, count, sat, unixMs } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { BOB } from './examples.ts';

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

const towerRef = addressText.meta({ description: 'Name of the tower, its address, or the key in it' });

const check = z
  .object({
    ...withIso({ atMs: unixMs }),
    passed: z.boolean(),
    numChannels: count.meta({ description: 'Channels that were tried; 0 while no peer has revoked a commitment' }),
    failure: z.string().optional().meta({ description: 'Why it did not pass' }),
  })
  .meta({ id: 'TowerCheck', description: 'A proof that a tower would punish a cheater' });

const uncovered = z.object({
  numChannels: count,
  balanceSat: sat.meta({ description: 'Our balance in these channels' }),
});

const gaps = z
  .object({
    numEarlierStates: count.meta({ description: 'Commitments that were revoked before the tower was added' }),
    numEarlierChannels: count.meta({ description: 'Channels that have such commitments' }),
    numLostChannels: count.meta({ description: 'Channels of which the tower has lost states, or never got some' }),
  })
  .meta({ description: "States of open channels that somebody else's tower will never have" });

const tower = z
  .object({
    name: z.string(),
    address: z.string(),
    own: z.boolean().meta({ description: "Whether it is a tower of the node's owner, which has the revocation keys" }),
    state: z.enum(['connecting', 'covering', 'away', 'refused']),
    problem: z.string().optional().meta({ description: 'Why it is away or refuses, or what it lags behind with' }),
    ...withIso({
      coveredAtMs: unixMs.optional().meta({ description: 'When it last confirmed that it has everything' }),
      awaySinceMs: unixMs.optional(),
    }),
    uncovered: uncovered.meta({ description: 'Channels with revoked commitments that it is not known to have' }),
    gaps: gaps.optional(),
    lastCheck: check.optional(),
  })
  .meta({ id: 'Tower' });

export const cover = z
  .object({
    covered: z.boolean().meta({
      description:
        'Whether a tower that is reached and works watches every channel, and no stream channel has earnings',
    }),
    text: z.string().meta({ description: 'The same in one line, for people' }),
    uncovered: uncovered.meta({ description: 'Channels that no such tower watches' }),
    streams: z
      .object({
        numChannels: count,
        earnedSat: sat,
        onlineFromHeight: blockHeight.meta({ description: 'From this height on, the node must run to take the first' }),
      })
      .optional()
      .meta({ description: 'Stream channels with earnings, which no tower can take. Missing if there are none' }),
  })
  .meta({ id: 'Cover', description: 'Whether the node may be away' });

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
    summary: 'List the towers of the watchtower client, and what each protects',
    http: { method: 'GET', path: '/v1/towers' },
    // The address of a tower is a ticket to it.
    needs: 'all',
    input: z.strictObject({}),
    output: z.object({ towers: z.array(tower), cover }),
    cli: { args: [], example: 'runnel towers' },
    example: { input: {}, output: { towers: [exampleTower], cover: exampleCover } },
  }),
  addtower: method({
    summary: 'Have a watchtower punish peers that cheat while this node is away',
    description:
      'With `--own` the tower gets the revocation key of each channel. It then covers all earlier states and HTLCs too, ' +
      'and sets the fee on the day. But whoever controls it can take the money of a channel together with its peer. ' +
      'Use it only for a machine of your own.\n\n' +
      "Without `--own` the tower may be anybody's, Runnel's or lnd's. It gets signed penalties that it cannot read or " +
      'change. It cannot cover states that were revoked before it was added, nor HTLCs.\n\n' +
      'The tower must answer now, or it is not added. If a tower has moved, add it again with its new host or port.',
    http: { method: 'POST', path: '/v1/towers', onlyReads: false, needsChain: true },
    notInPlayground: 'reach a tower',
    needs: 'all',
    input: z.strictObject({
      address: addressText.meta({
        description: '`<key>@<host>:<port>`, as `runnel tower invite` or `lncli tower info` prints it',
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
    summary: 'Have the towers show that they would punish a cheater',
    description:
      'For each channel, an own tower signs the penalty of a made-up commitment, and the node runs it through the ' +
      "script. Nothing reaches the chain. Somebody else's tower can show only that it remembers the node's sessions. " +
      'The node does this by itself once a day.',
    http: { method: 'POST', path: '/v1/towers/check', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ tower: towerRef.optional().meta({ description: 'Check only this tower' }) }),
    output: z.object({ checks: z.array(check.extend({ name: z.string(), own: z.boolean() })) }),
    cli: { args: ['tower'], verb: 'tower check', example: 'runnel tower check' },
    example: { input: {}, output: { checks: [{ name: 'attic', own: true, ...exampleCheck }] } },
  }),
  removetower: method({
    summary: 'Stop using a tower, and have it delete what it holds of this node',
    http: { method: 'POST', path: '/v1/towers/remove', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ tower: towerRef }),
    output: z.object({
      name: z.string(),
      own: z.boolean(),
      told: z.boolean().meta({ description: 'Whether the tower was reached, and told to delete' }),
    }),
    cli: { args: ['tower'], verb: 'tower remove', example: 'runnel tower remove attic' },
    example: { input: { tower: 'attic' }, output: { name: 'attic', own: true, told: true } },
  }),
};
