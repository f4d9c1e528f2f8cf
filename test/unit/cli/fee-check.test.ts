// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ApiError } from '../../../src/api/errors.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { fake, makeFolder, run, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

const dear = { estimatefee: async () => ({ feeSat: 562_000n, amountSat: 50_000n }) };
const withdraw = contract.withdraw.cli.example.split(' ').slice(1);

/** Answers with `reply`, and notes the questions. */
function person(reply: string) {
  const questions: string[] = [];
  const ask = async (question: string): Promise<string> => {
    questions.push(question);
    return reply;
  };
  return { questions, ask };
}

const names = (): string[] => fake.calls.map(({ name }) => name);

describe('a fee of more than a tenth of the amount', () => {
  it.each(['withdraw', 'consolidate', 'open', 'openmany', 'spliceIn', 'spliceOut', 'close', 'bumpfee'] as const)(
    'is asked about before anything is sent: %s',
    async (name) => {
      const args = contract[name].cli.example.split(' ').slice(1);
      await start(dear);
      const refusing = person('');
      expect(await run(args, refusing)).toMatchObject({
        status: 1,
        stdout: '',
        stderr: expect.stringContaining('nothing was sent'),
      });
      expect(refusing.questions).toEqual(['The fee is 562\u202f000 sat, 1124 % of 50\u202f000 sat. Pay it? [y/N] ']);
      expect(names()).toEqual(['estimatefee']);
      expect(await run(args, person('y'))).toMatchObject({ status: 0, stderr: '' });
      const aliasLookup = name === 'open' ? ['channels'] : [];
      expect(names()).toEqual(['estimatefee', 'estimatefee', name, ...aliasLookup]);
    },
  );

  it.each([
    ['has a label', [...withdraw, '--label', 'rent']],
    ['names a transaction by its first digits', ['bumpfee', 'abcd1234', '--feerate', '1000sat/vB']],
  ])('is asked about where the command %s', async (_, args) => {
    await start(dear);
    const { ask, questions } = person('');
    expect(await run(args, { ask })).toMatchObject({ status: 1, stderr: expect.stringContaining('nothing was sent') });
    expect(questions).toHaveLength(1);
  });

  it('is a warning where nobody can answer, once it is paid', async () => {
    await start(dear);
    const warned = { status: 0, stderr: 'Warning: the fee is 562\u202f000 sat, 1124 % of 50\u202f000 sat.\n' };
    expect(await run(withdraw)).toMatchObject(warned);
    const { ask, questions } = person('y');
    expect(await run([...withdraw, '--json'], { ask })).toMatchObject(warned);
    expect(questions).toEqual([]);
  });

  it('is paid without a question after --yes', async () => {
    await start(dear);
    expect(await run([...withdraw, '--yes'], person('n'))).toMatchObject({ status: 0, stderr: '' });
    expect(names()).toEqual(['withdraw']);
  });

  it('is not in the way of a call that fails, which says so itself', async () => {
    const refuse = async (): Promise<never> => {
      throw new ApiError('refused', 'insufficient_funds', 'the wallet can spend 5 sat now');
    };
    await start({ estimatefee: refuse, withdraw: refuse });
    const { questions, ask } = person('y');
    expect(await run(withdraw, { ask })).toMatchObject({ status: 1, stderr: expect.stringContaining('5 sat now') });
    expect(questions).toEqual([]);
  });

  it.each([
    [5_000n, 50_000n, 0],
    [5_001n, 50_000n, 1],
    [10n, 0n, 1],
  ])('begins above a tenth: %i of %i sat', async (feeSat, amountSat, count) => {
    await start({ estimatefee: async () => ({ feeSat, amountSat }) });
    const { questions, ask } = person('y');
    await run(withdraw, { ask });
    expect(questions).toHaveLength(count);
  });
});

describe('open --many', () => {
  it('takes pairs, or a file with a channel on each line', async () => {
    const [bob, carol] = contract.openmany.example.input.channels.map(({ nodeId }) => nodeId);
    const { writeFileSync } = await import('node:fs');
    const { dataDir } = await import('../../harness/cli/in-process.ts');
    const file = `${dataDir}/peers.txt`;
    writeFileSync(file, `# my peers\n\n${bob} 100000\r\n${carol}, 0.002btc\n`);
    await start();
    const channels = [
      { nodeId: bob, amountSat: 100_000n },
      { nodeId: carol, amountSat: 200_000n },
    ];
    for (const words of [[`${bob}=100000`, `${carol}=200000sat`], [file]]) {
      const { status, stderr } = await run(['open', '--many', ...words, '--private', '--feerate', '10sat/vB']);
      expect([status, stderr]).toEqual([0, '']);
      expect(fake.calls.at(-1)).toEqual({ name: 'openmany', input: { channels, private: true, feeratePerKw: 2_500 } });
    }
    writeFileSync(file, `${bob} 100000\n${carol}\n`);
    expect(await run(['open', '--many', file])).toMatchObject({
      status: 2,
      stderr: expect.stringContaining(`${file}, line 2: expected a node id and an amount`),
    });
    await run(['open', '--many', 'my friend = 100000 sat']);
    expect(fake.calls.at(-1)).toMatchObject({ input: { channels: [{ nodeId: 'my friend', amountSat: 100_000n }] } });
  });

  it('--wait prints the channels once all can be used', async () => {
    const channels = contract.openmany.example.output.channels.map(({ channelId }) => channelId);
    const { exampleOutput } = await import('../../harness/api/fake-node.ts');
    const channel = exampleOutput('channel');
    const [summary] = exampleOutput('channels').channels;
    await start({
      channel: async ({ channel: channelId }) => ({ ...channel, channelId, state: 'normal' }),
      channels: async () => ({
        channels: [...channels, 'ff'.repeat(32)].map((id) => ({ ...summary!, channelId: id })),
      }),
    });
    const { status, stdout } = await run([...contract.openmany.cli.example.split(' ').slice(1), '--wait', '--json']);
    expect(status).toBe(0);
    expect(JSON.parse(stdout).channels.map((each: { channelId: string }) => each.channelId)).toEqual(channels);
  });
});

it('tells an owner who declines to force close a channel in doubt to wait for the peer', async () => {
  await start({ estimatefee: async () => ({ feeSat: 1n, amountSat: 50_000n, doubtWarning: 'it may be old' }) });
  const refusing = person('');
  const { status, stderr } = await run(['close', '103x1x0', '--force'], refusing);
  expect(refusing.questions).toEqual(['Warning: it may be old.\nContinue? [y/N] ']);
  expect([status, names()]).toEqual([1, ['estimatefee']]);
  expect(stderr).toContain('verified when the peer reconnects');
});

describe('a command that leaves HTLCs without coins', () => {
  const reserveWarning = 'the peer can take 200000 sat from block 500 on';
  const sent = { txid: 'ab'.repeat(32), amountSat: 50_000n, feeSat: 141n, rawTransaction: '02', reserveWarning };
  const risky = { estimatefee: async () => sent, withdraw: async () => sent };
  const warned = { status: 0, stderr: `Warning: ${reserveWarning}.\n` };

  it('is asked about before anything is sent', async () => {
    await start(risky);
    const refusing = person('');
    expect(await run(withdraw, refusing)).toMatchObject({ status: 1, stdout: '' });
    expect(refusing.questions).toEqual([`Warning: ${reserveWarning}.\nContinue? [y/N] `]);
    expect(names()).toEqual(['estimatefee']);
    expect(await run(withdraw, person('y'))).toMatchObject(warned);
  });

  it('still warns where nobody can answer, and after --yes', async () => {
    await start(risky);
    expect(await run(withdraw)).toMatchObject(warned);
    expect(await run([...withdraw, '--yes'], person('n'))).toMatchObject(warned);
  });
});
