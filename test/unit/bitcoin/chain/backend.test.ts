import { describe, expect, it } from 'vitest';
import { checkBeforeSeed, persistentChain, requireBackend } from '../../../../src/bitcoin/chain/backend.ts';
import { DEFAULT_SIGNET_CHALLENGE } from '../../../../src/bitcoin/chain/chain-hashes.ts';
import type { Chain, ChainRpc } from '../../../../src/bitcoin/chain/chain.ts';
import {
  BackendTooOldError,
  BlockPrunedError,
  ChainForbiddenError,
  ChainLoginError,
  ChainStartingError,
  ChainUnavailableError,
  WrongNetworkError,
} from '../../../../src/bitcoin/chain/errors.ts';
import { KNOWN_BLOCKS } from '../../../../src/bitcoin/chain/identity.ts';
import { BITCOIN_NETWORKS } from '../../../../src/bitcoin/light/networks.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';

const starting = new ChainStartingError('the chain backend is still starting: Loading block index…');
const away = new ChainUnavailableError('the chain backend cannot be reached');

const { header } = BITCOIN_NETWORKS.regtest.checkpoint;
const bestblockhash = '0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206';

interface Info {
  readonly signet_challenge?: string;
  readonly chain?: string;
  readonly blocks?: number;
  readonly headers?: number;
  readonly initialblockdownload?: boolean;
}

/** Asks a bitcoind that is in these states one after the other, and in the last one for good. */
async function check(
  network: string,
  states: readonly (Error | Info)[],
  { version = 290_500, subversion = '/Satoshi:29.0.0/', signal = new AbortController().signal, answers = {} } = {},
) {
  const clock = new VirtualClock();
  const said: string[] = [];
  let asked = 0;
  const fixed: Record<string, unknown> = {
    getblockheader: header,
    getblockhash: KNOWN_BLOCKS[network]?.hash,
    ...answers,
  };
  const rpc: ChainRpc = {
    async call(method) {
      if (fixed[method] instanceof Error) throw fixed[method];
      if (method in fixed) return fixed[method];
      const state = states[Math.min(asked, states.length - 1)]!;
      if (method === 'getblockchaininfo' || state instanceof Error) asked += 1;
      if (state instanceof Error) throw state;
      if (method === 'getnetworkinfo') return { version, subversion };
      return { chain: network, blocks: 9_000_000, headers: 10, bestblockhash, initialblockdownload: false, ...state };
    },
  };
  let outcome: unknown = 'pending';
  let found: unknown;
  requireBackend({ rpc, clock, network, onWaiting: (what) => said.push(what), signal }).then(
    (backend) => ([outcome, found] = ['usable', backend]),
    (error: unknown) => (outcome = error),
  );
  const wait = (ms: number): Promise<unknown> => clock.run({ untilMs: clock.now() + ms });
  await wait(10_000);
  return { said, wait, outcome: () => outcome, found: () => found };
}

describe('a backend', () => {
  it.each([
    [280_100, false],
    [290_000, true],
  ])('of version %i relays zero-fee commitments: %s', async (version, relaysZeroFee) => {
    expect((await check('main', [{}], { version })).found()).toEqual({ relaysZeroFee, version });
  });

  it.each([
    ['accept', 'missing-inputs', false],
    ['enforce', 'dust-nonzero', false],
    ['enforce', 'missing-inputs', true],
  ])('of Knots with truc_policy %s that says %s relays them: %s', async (policy, reason, relaysZeroFee) => {
    const answers = { getmempoolinfo: { truc_policy: policy }, testmempoolaccept: [{ 'reject-reason': reason }] };
    const { found } = await check('regtest', [{}], { subversion: '/Satoshi:29.5.1/Knots:20260508/', answers });
    expect(found()).toMatchObject({ relaysZeroFee });
  });

  it('that is ready is taken at once', async () => {
    const { said, outcome } = await check('main', [{}]);
    expect([outcome(), said]).toEqual(['usable', []]);
  });

  it('that starts, downloads and restarts is waited for, and what for is said now and then', async () => {
    const behind = { initialblockdownload: true, blocks: 3, headers: 900 };
    const states = [starting, starting, behind, behind, away, away, behind, {}];
    const { said, outcome } = await check('main', states);
    expect(outcome()).toBe('usable');
    expect(said).toEqual([
      expect.stringMatching(/Loading block index…/),
      expect.stringMatching(/at block 3 of 900/),
      expect.stringMatching(/cannot be reached/),
      expect.stringMatching(/at block 3 of 900/),
    ]);
    const { said: often, outcome: still, wait } = await check('signet', [{ initialblockdownload: true, blocks: 7 }]);
    expect(often).toEqual([expect.stringMatching(/at block 7 of 10/)]);
    await wait(120_000);
    expect(often.length).toBe(3);
    expect(still()).toBe('pending');
  });

  it('on regtest need not have caught up with anybody', async () => {
    const { outcome } = await check('regtest', [{ initialblockdownload: true, blocks: 0, headers: 0 }]);
    expect(outcome()).toBe('usable');
  });

  it('that does not answer at first, or only what stands in its place, is waited for', async () => {
    const { said, outcome } = await check('main', [away, { blocks: -1 }, {}]);
    expect([outcome(), said]).toEqual(['usable', [away.message, expect.stringContaining('getblockchaininfo')]]);
  });

  it('that is too old or on another network is refused', async () => {
    expect((await check('main', [{ chain: 'test', initialblockdownload: true }])).outcome()).toBeInstanceOf(
      WrongNetworkError,
    );
    const old = (await check('main', [{}], { version: 270_100 })).outcome();
    expect(old).toBeInstanceOf(BackendTooOldError);
    expect((old as Error).message).toMatch(/^bitcoind is version 27\.1, but version 28\.0 or later is needed/);
    expect((await check('main', [{}], { version: 280_000 })).outcome()).toBe('usable');
  });

  const OTHER = { getblockhash: '11'.repeat(32) };
  const knots = (getdeploymentinfo: object) => ({
    subversion: '/Satoshi:29.5.1/Knots:20260508/',
    answers: { getdeploymentinfo },
  });
  const downloading = { initialblockdownload: true, blocks: 0 };

  it.each<[string, Info, Parameters<typeof check>[2], RegExp]>([
    [
      'main',
      downloading,
      knots({ deployments: {}, blake2b: { height: 961_640 } }),
      /another proof of work from block 961640/,
    ],
    ['main', downloading, knots({ deployments: { reduced_data: {} } }), /enforces BIP 110/],
    ['main', { initialblockdownload: true }, { answers: OTHER }, /its block 973728 is 1111.*use Bitcoin Core/],
    ['main', { blocks: 961_635 }, {}, /caught up at block 961635/],
    ['test', {}, { answers: OTHER }, /its block 4840000 is/],
    ['testnet4', {}, { answers: OTHER }, /its block 151604 is/],
    ['signet', { signet_challenge: DEFAULT_SIGNET_CHALLENGE }, { answers: OTHER }, /its block 290000 is/],
    ['regtest', {}, { answers: { getblockheader: header + '00'.repeat(84) } }, /another proof of work than SHA-256/],
  ])('on a fork of %s is refused with the reason: %j', async (network, info, options, reason) => {
    const { outcome } = await check(network, [info], options);
    expect(outcome()).toMatchObject({ code: 'chain_wrong_network', message: expect.stringMatching(reason) });
  });

  it('on a custom signet is taken, and so is Bitcoin Knots with the rules and blocks of Bitcoin', async () => {
    expect((await check('signet', [{ signet_challenge: '51', blocks: 3 }], { answers: OTHER })).outcome()).toBe(
      'usable',
    );
    expect((await check('main', [{}], knots({ deployments: { taproot: {} } }))).outcome()).toBe('usable');
  });

  it('that forbids the question for its rules is judged by its blocks', async () => {
    const { subversion, answers } = knots(new ChainForbiddenError('check rpcwhitelist'));
    expect((await check('main', [{}], { subversion, answers })).outcome()).toBe('usable');
    const forked = await check('main', [{}], { subversion, answers: { ...answers, ...OTHER } });
    expect(forked.outcome()).toMatchObject({ code: 'chain_wrong_network' });
  });

  it('is no longer waited for when the process is to end', async () => {
    const controller = new AbortController();
    const { wait, outcome } = await check('main', [starting], { signal: controller.signal });
    controller.abort(new Error('asked to end'));
    await wait(1);
    expect(outcome()).toEqual(new Error('asked to end'));
    const before = await check('main', [starting], { signal: controller.signal });
    expect(before.outcome()).toEqual(new Error('asked to end'));
  });
});

describe('the chain of a node that starts', () => {
  const clock = new VirtualClock();
  const tip = { height: 7, hash: '07' };

  function answering(failures: readonly Error[], signal = new AbortController().signal) {
    const left = [...failures];
    const answer = async () => {
      const failure = left.shift();
      if (failure !== undefined) throw failure;
      return tip;
    };
    return persistentChain({ tip: answer, blockAt: answer } as unknown as Chain, { clock, signal });
  }

  it('is asked until it answers', async () => {
    const asked = Promise.all([answering([away, starting]).tip(), answering([away]).blockAt(7)]);
    await clock.run({ untilMs: clock.now() + 10_000 });
    expect(await asked).toEqual([tip, tip]);
  });

  it('is not asked again where the answer would be the same, nor once the node is to end', async () => {
    const pruned = new BlockPrunedError('07', 7);
    await expect(answering([pruned]).blockAt(7)).rejects.toBe(pruned);
    const controller = new AbortController();
    const asked = answering([away, away], controller.signal).tip();
    controller.abort(new Error('asked to end'));
    await expect(asked).rejects.toThrow('asked to end');
  });
});

describe('before the first seed', () => {
  const refused = new ChainLoginError('the chain backend does not accept the credentials');
  const checked = (answer: () => unknown): Promise<void> =>
    checkBeforeSeed(
      { call: async (method) => (method === 'getnetworkinfo' ? { version: 290_500 } : answer()) },
      { network: 'main' },
    );
  const fails = (error: Error) => () => {
    throw error;
  };

  it('a backend that refuses the login or has another network ends the start', async () => {
    await expect(checked(fails(refused))).rejects.toBe(refused);
    const regtest = { chain: 'regtest', blocks: 1, headers: 1, bestblockhash, initialblockdownload: false };
    await expect(checked(() => regtest)).rejects.toThrow(WrongNetworkError);
  });

  it('a backend that is away, starting or downloading does not', async () => {
    await checked(fails(away));
    await checked(fails(starting));
    await checked(() => ({ chain: 'main', blocks: 1, headers: 9, bestblockhash, initialblockdownload: true }));
  });
});
