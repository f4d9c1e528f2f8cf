// @module-tag long
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TOKEN_FILE, writeApiFile } from '../../../src/adapters/files/access.ts';
import { ApiError } from '../../../src/api/errors.ts';
import type { VerbSpec } from '../../../src/api/method.ts';
import { contract, verbNames, type VerbName } from '../../../src/features/all/contract.ts';
import { exampleOutput, TOKEN } from '../../harness/api/fake-node.ts';
import { dataDir, fake, makeFolder, run, runnel, server, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

/** A method's verb, which may be a word within a group. */
const verbOf = (name: VerbName): string[] => ((contract[name] as VerbSpec).cli.verb ?? name).split(' ');

describe('every verb', () => {
  it('is listed in the help, which tells the exit statuses', async () => {
    const { status, stdout } = await runnel('help', '--all');
    expect(status).toBe(0);
    for (const name of verbNames) expect(stdout).toMatch(new RegExp(`^  ${verbOf(name)[0]}\\b`, 'm'));
    expect(stdout).toContain('Exit status:');
  });

  it('has help with an example, runs its own example, and prints the answer for people and as JSON', async () => {
    await start();
    const backupFile = join(dataDir, 'channel.backup');
    writeFileSync(backupFile, contract.verifybackup.example.input.backup);
    const psbtFile = join(dataDir, 'any.psbt');
    writeFileSync(psbtFile, contract.psbtSend.example.input.psbt);
    // What it writes is made of many calls: see cli-audit.test.ts.
    const names = verbNames.filter((name) => name !== 'audit');
    const results = await Promise.all(
      names.map(async (name) => {
        const [, ...words] = contract[name].cli.example.split(' ');
        const example = words.map((word) =>
          word === 'channel.backup' ? backupFile : word.endsWith('.psbt') ? psbtFile : word,
        );
        // Nobody is there to agree.
        if (name === 'login') example.push('--yes');
        return {
          name,
          help: await runnel(...verbOf(name), '--help'),
          json: await runnel(...example, '--json'),
          people: await runnel(...example),
        };
      }),
    );
    for (const { name, help, json, people } of results) {
      expect(help.stdout, name).toContain(`Example:\n  $ ${contract[name].cli.example}`);
      expect(json.stderr, name).toBe('');
      expect(json.status, name).toBe(0);
      expect(JSON.parse(json.stdout), name).toEqual(JSON.parse(JSON.stringify(contract[name].example.output)));
      expect([people.status, people.stderr], name).toEqual([0, '']);
      expect(people.stdout.length, name).toBeGreaterThan(5);
      expect(people.stdout, name).not.toMatch(/undefined|\[object|NaN/);
    }
  });
});

describe('what a verb asks the node', () => {
  const node = `02${'11'.repeat(32)}`;
  it.each([
    [['invoice', '1.5', '--expiry', '60'], { amountMsat: 1_500n, expirySeconds: 60 }],
    [['invoice'], {}],
    [
      ['keysend', node, '2500msat', '--max-fee', '0.001', '--max-cltv', '99'],
      { nodeId: node, amountMsat: 2_500n, maxFeeMsat: 1n, maxCltvExpiryDelta: 99 },
    ],
    [
      ['open', node, '0.001btc', '--push-msat', '7', '--private'],
      { nodeId: node, amountSat: 100_000n, pushMsat: 7n, private: true },
    ],
    [
      ['probe', node, '1.5', '--max-fee', '2', '--attempts', '3', '--timeout', '9'],
      { target: node, amountMsat: 1_500n, maxFeeMsat: 2_000n, maxAttempts: 3, timeoutSeconds: 9 },
    ],
    [['probe', 'lnbc1xyz'], { target: 'lnbc1xyz' }],
    [['connect', `${node}@127.0.0.1:9735`], { nodeId: node, address: '127.0.0.1:9735' }],
    [['connect', node, '/ip4/127.0.0.1/tcp/9735'], { nodeId: node, address: '/ip4/127.0.0.1/tcp/9735' }],
    [['connect', node], { nodeId: node }],
    [
      ['payments', '--since', '2026-12-01T00:00Z', '--until', '1795000000123', '--channel', '103x1x0'],
      { since: Date.UTC(2026, 11, 1), until: 1_795_000_000_123, channel: '103x1x0' },
    ],
    [['channels', '--state', 'normal', '--closed'], { state: 'normal', closed: true }],
    [
      ['setpolicy', '--inbound-base-msat', '-2sat', '--inbound-ppm', '-0.01%', '--forwarding', 'off'],
      { inboundFeeBaseMsat: -2_000n, inboundFeeProportionalMillionths: -100, forwarding: 'off' },
    ],
    [
      ['open', node, 'all', '--utxo', `${'ab'.repeat(32)}:0`, '--utxo', `${'CD'.repeat(32)}:1`],
      { nodeId: node, all: true, utxos: [`${'ab'.repeat(32)}:0`, `${'cd'.repeat(32)}:1`] },
    ],
    [['freezeutxo', `${'ab'.repeat(32)}:0`], { utxos: [`${'ab'.repeat(32)}:0`] }],
    [['setpolicy', '--base-msat', '5', '--ppm', '6'], { feeBaseMsat: 5n, feeProportionalMillionths: 6 }],
    [
      ['setpolicy', '1x1x0', '--follow-balance', '--min-ppm', '10', '--max-ppm', '500'],
      { channel: '1x1x0', followBalance: true, minPpm: 10, maxPpm: 500 },
    ],
    [
      ['withdraw', 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080', '--all'],
      { address: 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080', all: true },
    ],
    [
      ['withdraw', 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080', 'All'],
      { address: 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080', all: true },
    ],
    [['bumpfee', 'ab'.repeat(32), '--feerate', '10 sat/vB'], { txid: 'ab'.repeat(32), feeratePerKw: 2_500 }],
    [['close', '1x1x0', '--feerate', '2500'], { channel: '1x1x0', feeratePerKw: 2_500 }],
  ])('%j', async (args, input) => {
    await start();
    expect(await runnel(...args, '--json')).toMatchObject({ status: 0, stderr: '' });
    expect(fake.calls.at(-1)).toEqual({ name: args[0], input });
  });

  it.each([
    [['keysend', node], 'missing required argument'],
    [['keysend', node, '1', 'more'], 'too many arguments'],
    [['keysend', node, '1.0001'], 'Expected an amount in sat'],
    [['probe', '', '1'], '<target>: expected a node id, an alias, or a BOLT 11 invoice'],
    [['probe', node, '1', '--attempts', '101'], '--attempts'],
    [
      ['setpolicy', '--follow-balance', '--min-ppm', '1', '--max-ppm', '2', '--ppm', '1'],
      '--ppm: expected no fixed fee together with followBalance',
    ],
    [['setpolicy', '--inbound-ppm', '5'], 'could not pay a surcharge'],
    [['open', node], 'either an amount or all'],
    [['setpolicy', '--max-ppm', '2'], '--follow-balance: needed with minPpm and maxPpm'],
    [['keysend', node, '-5'], 'Expected an amount in sat'],
    [['keysend', node, '1e3'], 'Expected an amount in sat'],
    [['open', node, '1.5'], 'a whole number of sat'],
    [['open', node, '50000', '--feerate', '5'], '253 to 2500000 sat/kw (1 to 10000 sat/vB), got 5 sat/kw. For sat per'],
    [['open', node, '50000', '--feerate', '3000000sat/kw'], 'got 3000000 sat/kw'],
    [['open', node, '50000', '--feerate', 'fast'], 'Expected a feerate such as 10sat/vB'],
    [['open', ' ', '1000'], '<node-id>: expected a node, got nothing'],
    [['connect', `${node}@nowhere`], '<address>: expected host:port'],
    [['channels', '--state', 'odd'], 'Allowed choices are opening'],
    [['debuglevel', 'loud'], 'Allowed choices are trace'],
    [['invoice', '--expiry', 'soon'], '--expiry'],
    [['withdraw', 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080'], 'either an amount or all'],
    [['forwards', '--since', 'soon'], 'Expected a time: 2026-12-31'],
    [['chanels'], 'Did you mean channels?'],
    [['getinfo', '--nothing'], "unknown option '--nothing'"],
    [['open', node, '100.000'], 'a whole number of sat without a point'],
    [['withdraw', 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080', '999.000'], 'some people write thousands with one'],
    [['invoice', '1Msat'], 'Msat could also mean millions of sat'],
    [['invoice', '1', '--description', Buffer.from('Käse', 'latin1').toString()], 'argument 4 is not UTF-8'],
    [['decode', 'alice@example.com'], 'got a Lightning address (name@domain): `runnel pay` pays it'],
    [[], 'Usage: runnel'],
  ])('is nothing if the arguments are wrong: %j exits with status 2', async (args, message) => {
    await start();
    const { status, stdout, stderr } = await runnel(...args);
    expect(stderr).toContain(message);
    expect([status, stdout]).toEqual([2, '']);
    expect(fake.calls).toEqual([]);
  });
});

describe('what a verb says when it fails', () => {
  it('tells how to start a node where none ever ran: status 3', async () => {
    const { status, stdout, stderr } = await runnel('getinfo');
    expect([status, stdout]).toEqual([3, '']);
    expect(stderr).toContain(`no node runs in the data folder ${dataDir}`);
    expect(stderr).toContain(`runneld --datadir ${dataDir}`);
  });

  it('tells how to start a node where none answers: status 3', async () => {
    await start();
    await server?.close();
    const { status, stderr } = await runnel('getinfo');
    expect(status).toBe(3);
    expect(stderr).toMatch(/no node answers at http:\/\/127\.0\.0\.1:\d+\n.*runneld/);
  });

  it('tells of a token that is wrong, exposed or damaged: status 4', async () => {
    await start();
    writeFileSync(join(dataDir, TOKEN_FILE), 'b2'.repeat(32));
    expect(await runnel('getinfo')).toMatchObject({
      status: 4,
      stderr: expect.stringContaining("expected this node's token"),
    });
    writeFileSync(join(dataDir, TOKEN_FILE), 'b2');
    expect(await runnel('getinfo')).toMatchObject({
      status: 4,
      stderr: expect.stringContaining('expected 64 hex digits'),
    });
    rmSync(join(dataDir, TOKEN_FILE));
    writeFileSync(join(dataDir, TOKEN_FILE), TOKEN, { mode: 0o644 });
    expect(await runnel('getinfo')).toMatchObject({ status: 4, stderr: expect.stringContaining('expected mode 600') });
  });

  it('takes --datadir before RUNNEL_DIR', async () => {
    await start();
    expect(await run(['getinfo', '--datadir', dataDir], { environment: { RUNNEL_DIR: '/nowhere' } })).toMatchObject({
      status: 0,
      stderr: '',
    });
  });

  it('joins the lists of an option that is repeated', async () => {
    const inputs: unknown[] = [];
    await start({
      createtoken: async (input) => (inputs.push(input), exampleOutput('createtoken')),
      payerproof: async (input) => (inputs.push(input), exampleOutput('payerproof')),
    });
    await runnel('token', 'create', 'shop', '--can', 'read', '--can', 'invoice');
    await runnel('payerproof', 'ab'.repeat(32), '--show', 'amount,time', '--show', 'note');
    expect(inputs).toMatchObject([{ can: ['read', 'invoice'] }, { show: 'amount,time,note' }]);
  });

  it('warns of an invoice above the inbound liquidity', async () => {
    await start({ invoice: async () => ({ ...exampleOutput('invoice'), inboundWarning: 'it can receive nothing' }) });
    expect((await runnel('invoice', '1000')).stderr).toBe('Warning: it can receive nothing.\n');
  });

  it('says which invoice is a hold invoice', async () => {
    await start();
    expect((await runnel('holdinvoice', '1000')).stdout).toContain('the node holds the payment until you settle');
    expect((await runnel('invoice', '1000')).stdout).not.toContain('hold');
  });

  it('repeats --datadir in the commands that an error advises, but not that of a node elsewhere', async () => {
    const hint = 'see `runnel peers` and `runnel graph`';
    await start({ peers: () => Promise.reject(new ApiError('notFound', 'node_unknown', 'no such node', { hint })) });
    expect((await runnel('peers')).stderr).toContain(hint);
    const folder = join(dataDir, "Bob's node");
    symlinkSync(dataDir, folder);
    const word = `'${folder.replace("'", "'\\''")}'`;
    const advice = `see \`runnel --datadir ${word} peers\` and \`runnel --datadir ${word} graph\``;
    expect((await runnel('--datadir', folder, 'peers')).stderr).toContain(advice);
    expect(JSON.parse((await runnel('peers', '--json', '--datadir', folder)).stderr)).toMatchObject({ hint: advice });
    const tokenFile = join(dataDir, TOKEN_FILE);
    const elsewhere = ['--host', `http://127.0.0.1:${server?.port}`, '--token-file', tokenFile];
    expect((await runnel(...elsewhere, '--datadir', folder, 'peers')).stderr).toContain(hint);
  });

  it('uses the token that the environment names, unless that is the token of a node elsewhere', async () => {
    await start();
    const environment = { RUNNEL_TOKEN: 'b2'.repeat(32) };
    const here = ['getinfo', '--datadir', dataDir];
    expect(await run(here, { environment })).toMatchObject({ status: 4 });
    const elsewhere = { ...environment, RUNNEL_HOST: 'node.example:9738' };
    expect(await run(here, { environment: elsewhere })).toMatchObject({ status: 0 });
  });

  it.each([
    [new ApiError('refused', 'no_route', 'no route to there', { hint: 'try less' }), 1],
    [new ApiError('notFound', 'unknown_channel', 'no such channel'), 1],
    [new ApiError('unavailable', 'chain_unavailable', 'bitcoind does not answer'), 1],
    [new ApiError('invalid', 'invalid_request', 'wrong'), 2],
    [new TypeError('boom'), 6],
  ])('%s is status %i, as text and as JSON', async (error, status) => {
    await start({ route: () => Promise.reject(error) });
    const args = ['route', `02${'11'.repeat(32)}`, '1'];
    const people = await runnel(...args);
    expect([people.status, people.stdout]).toEqual([status, '']);
    if (error instanceof ApiError) {
      expect(people.stderr).toContain(`runnel: ${error.message}`);
      expect(people.stderr).toContain(error.hint ?? '');
    } else expect(people.stderr).toContain('its log has the details');
    const json = await runnel(...args, '--json');
    expect([json.status, json.stdout]).toEqual([status, '']);
    expect(JSON.parse(json.stderr)).toMatchObject({ code: error instanceof ApiError ? error.code : 'internal_error' });
  });

  it('is status 6 if the server is not a Runnel node', async () => {
    await start({ getinfo: () => Promise.resolve({} as never) });
    const { createServer } = await import('node:http');
    const other = createServer((_, response) => response.end('<html>'));
    await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
    writeApiFile(dataDir, (other.address() as { port: number }).port);
    expect(await runnel('getinfo')).toMatchObject({
      status: 6,
      stderr: expect.stringContaining('is not that of a Runnel node'),
    });
    other.close();
  });
});

describe('output', () => {
  it('lets no stranger write to the terminal', async () => {
    const evil = 'bob\u001b]0;owned\u0007\u009b31m\u202e';
    await start({
      peers: () =>
        Promise.resolve({ peers: [{ nodeId: `02${'11'.repeat(32)}`, alias: evil, connected: true, numChannels: 0 }] }),
    });
    for (const args of [['peers'], ['peers', '--json']]) {
      const { stdout } = await runnel(...args);
      // oxlint-disable-next-line no-control-regex -- they are what must not be there
      expect(stdout).not.toMatch(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202e]/);
    }
    expect(JSON.parse((await runnel('peers', '--json')).stdout).peers[0].alias).toBe(evil);
  });
});
