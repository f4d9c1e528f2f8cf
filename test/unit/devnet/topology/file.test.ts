// @module-tag long
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { dataLimits, readData } from '../../../../src/adapters/files/data-file.ts';
import { InputError } from '../../../../src/common/input/errors.ts';
import { readTopology } from '../../../../src/devnet/topology/file.ts';
import { flagsOf } from '../../../../src/devnet/topology/node-settings.ts';
import { fileFormats, topologyText } from '../../../../src/devnet/topology/text.ts';
import {
  MAX_CHANNELS,
  MAX_NODES,
  topologyOf,
  topologySchema,
  type Topology,
} from '../../../../src/devnet/topology/topology.ts';
import { saved } from '../../../harness/input/saved.ts';

const SHOP = join(import.meta.dirname, '../../../../examples/topologies/shop.yaml');
const shopText = readFileSync(SHOP, 'utf8');
const folder = mkdtempSync(join(tmpdir(), 'runnel-topology-'));
afterAll(() => rmSync(folder, { recursive: true }));

const read = (text: string): Promise<Topology> => readData(text, 'shop.yaml', topologySchema);
const channel = (fields: string): string => `channels:\n  - from: a\n    to: b\n    ${fields}\n`;

describe('a topology file', () => {
  it('gives nodes their settings, and channels their amounts to the msat', async () => {
    const { nodes, channels } = await readTopology(SHOP);
    expect(nodes.map(flagsOf)).toEqual([['--policy-fee-base-msat', '0', '--policy-fee-ppm', '200'], [], [], []]);
    expect(channels.map((each) => [each.capacitySat, each.pushMsat, each.private, each.policies])).toEqual([
      [1_000_000n, 500_000_000n, false, {}],
      [5_000_000n, 500_000_000n, false, { hub: { feeBaseMsat: 1_000n, feePpm: 1_500 } }],
      [200_000n, 50_000_000n, true, {}],
    ]);
  });

  it('may have its nodes as a map, and anchors under a key that begins with x-', async () => {
    const anchors = 'x-cheap: &cheap { policy: { feePpm: 5 ppm } }\n';
    const { nodes } = await read(`${anchors}nodes:\n  a:\n  b: { <<: *cheap, color: 003366 }\nchannels: [[a, b]]`);
    expect(nodes).toEqual([{ name: 'a' }, { name: 'b', color: '#003366', policy: { feePpm: 5 } }]);
    await expect(read('nodes:\n  a:\n  b: { colour: 1 }')).rejects.toThrow('line 3: nodes.b.colour');
    await expect(read('nodes:\n  a: { name: b }')).rejects.toThrow('without another name');
    await expect(read(channel('x-capacitySat: 5'))).rejects.toThrow('a channel has no field x-capacitySat');
  });

  it.each(['', 'pushMsat: 50%'])('pushes whole satoshis of an odd capacity with %j', async (push) => {
    const { channels } = await read(channel(`capacitySat: 100001\n    ${push}`));
    expect(channels[0]?.pushMsat).toBe(50_000_000n);
  });

  it.each(['400k', '0.004 btc', '40%'])(
    'takes the contribution %s, pushes nothing, and writes it again',
    async (amount) => {
      const topology = await read(channel(`contribution_sat: ${amount}`));
      expect(topology.channels).toMatchObject([{ capacitySat: 1_000_000n, contributionSat: 400_000n, pushMsat: 0n }]);
      expect(await read(await topologyText(topology, 'yaml'))).toEqual(topology);
    },
  );

  it.each([
    [channel('contributionSat: 40%\n    pushMsat: 10%'), 'a dual-funded channel has no push'],
    [channel('contributionSat: 40%\n    zeroConf: true'), 'has no field zeroConf'],
    [channel('contributionSat: 1M'), 'expected at most 980\u202f000 sat'],
    [channel('contributionSat: 0'), 'expected at least 354 sat'],
    [`nodes: [{ name: a, implementation: lnd }, b]\n${channel('contributionSat: 40%')}`, 'a is lnd'],
    [`nodes: [a, { name: b, implementation: eclair }]\n${channel('contributionSat: 40%')}`, 'only a node of Runnel'],
    ['nodes: [{ name: a, channel: { contribute: [any=5] } }]', 'has no field contribute'],
  ])('refuses the dual funding in %j', (text, cause) => expect(read(text)).rejects.toThrow(cause));

  it('is the same however an editor saved it', async () => {
    const expected = await readTopology(SHOP);
    const path = join(folder, 'shop.yaml');
    const texts = ['\n', '\r\n', '\r'].map((end) => shopText.replaceAll('\n', end));
    for (const text of [
      ...texts,
      shopText.replaceAll(' ', '\u00a0'),
      `---\n${shopText.trimEnd()}`,
      `\`\`\`yaml\n${shopText}\`\`\`\n`,
      shopText.replace('1500', '"1500"'),
      `// The shop\n${await topologyText(expected, 'json')}`,
    ]) {
      for (const bytes of Object.values(saved(text))) {
        writeFileSync(path, bytes);
        expect(await readTopology(path)).toEqual(expected);
      }
    }
  });

  it.each(['1000000', '1_000_000', '1 000 000 sats', '1,000,000', '1.000.000', '0.01BTC', '1e6', '"1000000000 msat"'])(
    'takes the capacity %s',
    async (amount) => expect((await read(channel(`capacitySat: ${amount}`))).channels[0]?.capacitySat).toBe(1_000_000n),
  );

  it('takes names, keys and values as people write them', async () => {
    const written = `nodes:
      - Hub
      - { name: Tea-House, empty: yes, policy: { fee_ppm: 7, follow-interval-seconds: 2h }, jamming: { slotsPercent: 40% } }
channels:
      - { from: HUB, to: tea-house, capacity_sat: 2M, private: On, policies: { Hub: { fee_base_msat: 2 sat } } }`;
    const shop = { name: 'tea-house', empty: true, policy: { feePpm: 7, followIntervalSeconds: 7_200 } };
    const terms = { capacitySat: 2_000_000n, private: true, policies: { hub: { feeBaseMsat: 2_000n } } };
    expect(await read(written)).toEqual(
      topologyOf({
        nodes: ['hub', { ...shop, jamming: { slotsPercent: 40 } }],
        channels: [{ from: 'hub', to: 'tea-house', ...terms }],
      }),
    );
  });

  it.each(['-rf', 'a-', 'a/b', 'a.b', 'a b', 'a;b', '$(a)', 'a\nb', '\u212aim', 'a'.repeat(33), 'Bin', 'bob-cli'])(
    'refuses the name %j, which could not be a folder and a command of its own',
    (name) => expect(read(JSON.stringify({ nodes: [name] }))).rejects.toThrow(/expected (a node's|another) name/),
  );

  it('reports an unknown field, and not that its node is missing', async () => {
    const text = 'nodes: [a, { name: b, size: 1 }]\nchannels: [[a, b]]';
    await expect(read(text)).rejects.toThrow(/^[^\n]*a node has no field size[^\n]*$/);
  });

  it('is not mistaken for a saved mesh', async () => {
    const path = join(folder, 'shop.mesh');
    writeFileSync(path, Buffer.concat([Buffer.from('runnel-mesh 1\n'), gzipSync('{}')]));
    await expect(readTopology(path)).rejects.toThrow('start a saved mesh with --from');
  });

  it('shares values by aliases and merge keys', async () => {
    const text =
      'nodes:\n  - &a { name: a, policy: &cheap { feePpm: 1 } }\n  - { <<: *a, name: b }\n  - { name: c, policy: *cheap }';
    expect((await read(text)).nodes).toEqual(['a', 'b', 'c'].map((name) => ({ name, policy: { feePpm: 1 } })));
  });

  it.each([
    ['', 'line 1: the file is empty'],
    ['channels: [a, b]', 'line 1: channels[0]: expected each channel in brackets of its own'],
    [
      channel('capacity: 5'),
      'line 4: channels[0].capacity: a channel has no field capacity, only from, to, capacitySat',
    ],
    [
      channel('capacitySat: 250.000'),
      'line 4: channels[0].capacitySat: expected a whole number of sat without a point',
    ],
    [channel('capacitySat: 250,000'), 'line 4: channels[0].capacitySat: expected digits without a comma'],
    [channel('capacitySat: 1 btc'), 'line 4: channels[0].capacitySat: a accepts at most 16\u202f777\u202f215 sat'],
    [channel('capacitySat: 5000'), 'b accepts at least 20\u202f000 sat'],
    [channel('pushMsat: 100%'), 'line 4: channels[0].pushMsat: expected less than the capacity'],
    [channel('private: maybe'), 'line 4: channels[0].private: expected true or false'],
    [
      channel('policies:\n      c: { feePpm: 1 }'),
      'line 5: channels[0].policies.c: expected a side of the channel: a or b',
    ],
    [channel('policies: { a: { cltvExpiryDelta: 3 } }'), 'policies.a.cltvExpiryDelta: expected at least 34'],
    [channel('policies: { a: { followMinPpm: 3 } }'), 'expected followMaxPpm as well'],
    [channel('from: b'), 'line 4: from is given twice'],
    ['channels:\n  - [a, b, 1,000,000]', 'line 2: channels[0]: expected two names and a capacity'],
    ['channels:\n  - { from: a, to: b, capacitySat: 1,000,000 }', 'line 2: expected a number without commas'],
    ['channels:\n  - { from: a, to: b, capacitySat: 0,01 btc }', 'line 2: expected a number without commas'],
    ['nodes:\n  - name: a\n    color: #ff0000', 'line 3: expected the colour in quotes, "#ff0000"'],
    ['nodes:\n  - { name: a, color: #ff0000 }', 'line 2: expected the colour in quotes'],
    [channel('policies: { a: { feePpm: 2.000 } }'), 'policies.a.feePpm: expected 2 or 2000 without a point'],
    [channel('pushMsat: 2.000'), 'pushMsat: expected 2 or 2000 without a point'],
    ['channels:\n\t- [a, b]', 'line 2: expected spaces at the beginning of the line, got a tab'],
    ['nodes: [a, b]\nchannels:\n  - [a, c]', 'line 3: channels[0].to: c is not among the nodes'],
    ['nodes:\n  - a\n  - a', 'line 3: nodes[1]: expected each name once'],
    ['nodes: [ann, Ann]', 'expected each name once'],
    [channel('capacity_sat: 5000'), 'line 4: channels[0].capacitySat: b accepts at least'],
    [channel('pushMsat: 1\n    push_msat: 2'), 'pushMsat is given twice'],
    [channel('policies: { a: {}, A: {} }'), 'expected each side once'],
    ['nodes: [chain]', 'a cluster itself uses'],
    ['nodes: [../up]', "nodes[0]: expected a node's name"],
    ['nodes: [a]\n---\nnodes: [b]', 'line 2: expected one document'],
    ['{\n  "nodes": ["a"\n  "b"]\n}', 'line 3: not YAML or JSON'],
    ['nodes: !!js/function x', 'line 1: not YAML or JSON'],
    ['%YAML 1.1\n---\nnodes: !!pairs [a: &a { x: 1 }, b: { <<: [*a, *a] }]', 'line 3: not YAML or JSON'],
    ['nodes: &all [*all]', '*all needs a value with &all that ends before it'],
  ])('names line, field and cause in %j', (text, message) => expect(read(text)).rejects.toThrow(message));

  it('is refused beyond its limits', async () => {
    await expect(read('['.repeat(500_000))).rejects.toThrow(`at most ${dataLimits.depth} levels`);
    await expect(read('- '.repeat(500_000))).rejects.toThrow(`at most ${dataLimits.depth} levels`);
    const doubling = Array.from({ length: 40 }, (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]`);
    await expect(read(['a0: &a0 x', ...doubling].join('\n'))).rejects.toThrow(`at most ${dataLimits.values} values`);
    await expect(read(`[&a x${', *a'.repeat(dataLimits.aliases + 1)}]`)).rejects.toThrow('aliases');
    await expect(read(`channels: [${'[a, b], '.repeat(MAX_CHANNELS + 1)}]`)).rejects.toThrow('at most 1000 channels');
    await expect(read(`nodes: [${'a, '.repeat(MAX_NODES + 1)}]`)).rejects.toThrow('at most 100 nodes');
    const path = join(folder, 'large.yaml');
    writeFileSync(path, ' '.repeat(dataLimits.bytes + 1));
    await expect(readTopology(path)).rejects.toMatchObject({ code: 'file_too_large' });
  });

  it.each(fileFormats)('reads as it was written, in %s', async (format) => {
    const name = fc.constantFrom('a', 'null', 'true', 'e1', 'constructor', 'no');
    const some = fc
      .record({
        from: name,
        to: name,
        pushMsat: fc.bigInt(0n, 999_999_999n),
        private: fc.boolean(),
        fee: fc.bigInt(0n, 9_999n),
      })
      .filter(({ from, to }) => from !== to)
      .map(({ fee, ...rest }) => ({ ...rest, policies: { [rest.to]: { feeBaseMsat: fee } } }));
    await fc.assert(
      fc.asyncProperty(fc.array(some, { minLength: 1 }), async (channels) => {
        const topology = topologyOf({ channels });
        expect(await read(await topologyText(topology, format))).toEqual(topology);
      }),
      { numRuns: 30 },
    );
  });

  it('is read, or refused with a line, whatever is typed into it', async () => {
    const slip = fc.tuple(
      fc.nat(shopText.length),
      fc.nat(3),
      fc.constantFrom(...'[]{}:,-&*!|>"\'#%?\n\t 0.'.split(''), '<<: '),
    );
    await fc.assert(
      fc.asyncProperty(fc.array(slip, { maxLength: 4 }), async (slips) => {
        const text = slips.reduce((so, [at, cut, typed]) => so.slice(0, at) + typed + so.slice(at + cut), shopText);
        const error: unknown = await read(text).then(
          () => undefined,
          (thrown: unknown) => thrown,
        );
        if (error === undefined) return;
        expect(error).toBeInstanceOf(InputError);
        expect((error as InputError).message).toMatch(/^shop\.yaml, line [1-9]/);
      }),
      { numRuns: 300 },
    );
  });
});
