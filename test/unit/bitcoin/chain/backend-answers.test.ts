import { describe, expect, it, vi } from 'vitest';
import { hash256 } from '../../../../protocols/crypto/hash.ts';
import { displayHash, hexOf } from '../../../../protocols/hex.ts';
import { DEFAULT_SIGNET_CHALLENGE } from '../../../../src/bitcoin/chain/chain-hashes.ts';
import { ChainForbiddenError, ChainRpcError, ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { followChain } from '../../../../src/bitcoin/chain/follower.ts';
import { checkIdentity } from '../../../../src/bitcoin/chain/identity.ts';
import { CallGatherer } from '../../../../src/bitcoin/chain/rpc-batch.ts';
import { RpcChain } from '../../../../src/bitcoin/chain/rpc-chain.ts';
import { takesZeroFee } from '../../../../src/bitcoin/chain/zero-fee-policy.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { bytes, drained, fake, outpoint, transactionOf } from '../../../harness/chain/fakes.ts';

const hashOf = (height: number) => height.toString(16).padStart(64, '0');

/** Returns a backend with these answers by method. An answer may be an error, or a function of the parameters. */
function backendOf(answers: Record<string, unknown>) {
  const calls: string[] = [];
  async function call(method: string, params: readonly unknown[] = []): Promise<unknown> {
    calls.push(method);
    const given = answers[method];
    const answer = typeof given === 'function' ? given(...params) : given;
    if (answer instanceof Error) throw answer;
    return answer;
  }
  const clock = new VirtualClock();
  return {
    rpc: { call },
    clock,
    chain: new RpcChain({ rpc: { call }, clock }),
    count: (method: string) => calls.filter((each) => each === method).length,
  };
}

describe('a backend', () => {
  it('may name any height from 0 to 2^31 - 1', async () => {
    const heightOf = (blocks: number) =>
      backendOf({ getblockchaininfo: { chain: 'main', blocks, bestblockhash: hashOf(1) } })
        .chain.tip()
        .then(
          ({ height }) => height,
          () => 'refused',
        );
    expect(await Promise.all([-1, 0, 900_000, 2 ** 31 - 1, 2 ** 31].map(heightOf))).toEqual([
      'refused',
      0,
      900_000,
      2 ** 31 - 1,
      'refused',
    ]);
  });

  it('is asked once for the txids of each of the last 64 blocks, and again after a failure', async () => {
    const getblock = vi.fn((): unknown => ({ tx: [hashOf(1), hashOf(2)] }));
    const { chain } = backendOf({ getblockhash: hashOf, getblock, gettxout: null });
    getblock.mockReturnValueOnce(new ChainUnavailableError('no answer'));
    await expect(chain.outputAt(0, 0, 0)).rejects.toThrow('no answer');
    for (const height of [...Array(64).keys(), 0]) await chain.outputAt(height, 0, 0);
    expect(getblock).toHaveBeenCalledTimes(65);
    for (const height of [64, 1, 0]) await chain.outputAt(height, 0, 0);
    expect(getblock).toHaveBeenCalledTimes(67);
  });

  it.each([
    ['regtest', 9_000, 1_000],
    ['signet', 9_000, 9_000],
    ['main', 9_000, 9_000],
    ['main', 300, 500],
  ])('without an estimate on %s, answers a last one of %i with %i', async (network, lastPerKw, feeratePerKw) => {
    const { chain } = backendOf({
      estimatesmartfee: {},
      getmempoolinfo: { mempoolminfee: 0.00002 },
      getblockchaininfo: { chain: network, blocks: 1, bestblockhash: hashOf(1) },
    });
    expect(await chain.feeratePerKw(6, () => lastPerKw)).toBe(feeratePerKw);
  });

  it.each([
    ['regtest', 1_000],
    ['signet', 500],
  ])('without an estimate gives a feerate on %s', async (network, feeratePerKw) => {
    const { chain } = backendOf({
      estimatesmartfee: {},
      getmempoolinfo: { mempoolminfee: 0.00002 },
      getblockchaininfo: { chain: network, blocks: 1, bestblockhash: hashOf(1) },
    });
    expect(await chain.feeratePerKw(6)).toBe(feeratePerKw);
  });

  it('is not asked for the spends of no outputs, and may lose a spend between two answers', async () => {
    const { chain, count } = backendOf({
      gettxspendingprevout: [{ spendingtxid: hashOf(1) }, {}],
      getrawtransaction: new ChainRpcError(-5, 'gone'),
    });
    expect([
      await chain.mempoolSpends([]),
      await chain.mempoolSpends([{ txid: hashOf(2), outputIndex: 0 }]),
      count('gettxspendingprevout'),
    ]).toEqual([[], [], 1]);
  });

  it('may give an output the amount 0, and tells whether it is a coinbase', async () => {
    const unspent = (coinbase: boolean) =>
      backendOf({
        gettxout: { bestblock: hashOf(1), confirmations: 3, value: 0, coinbase, scriptPubKey: { hex: '51' } },
      }).chain.unspentOutput(hashOf(2), 0);
    expect(await unspent(true)).toMatchObject({ amountSat: 0n, isCoinbase: true });
    expect(await unspent(false)).not.toHaveProperty('isCoinbase');
  });

  it.each([
    [
      'min relay fee not met',
      'package RBF failed: insufficient anti-DoS fees',
      'package RBF failed: insufficient anti-DoS fees',
    ],
    ['min relay fee not met', 'transaction failed', 'min relay fee not met'],
    ['dust', 'package RBF failed: insufficient anti-DoS fees', 'dust'],
  ])(
    'that refuses a parent with "%s" and its package with "%s" means a rival only if the fee is all',
    async (error, message, reason) => {
      const [parent, child] = [transactionOf([outpoint(1)]), transactionOf([outpoint(2)])];
      const results = { [hashOf(1)]: { txid: parent.getId(), error } };
      const { chain } = backendOf({ submitpackage: { package_msg: message, 'tx-results': results } });
      await expect(chain.submitPackage([parent, child])).rejects.toMatchObject({ txid: parent.getId(), reason });
    },
  );

  it.each([
    [289_999, '', {}, false],
    [290_000, '', {}, true],
    [290_000, 'Knots', {}, true],
    [290_000, 'Knots', { getmempoolinfo: { truc_policy: 'accept' } }, false],
    [290_000, 'Knots', { testmempoolaccept: [{ 'reject-reason': 'dust' }] }, false],
    [290_000, 'Knots', { testmempoolaccept: new ChainForbiddenError('forbidden') }, false],
    [290_000, 'Knots', { testmempoolaccept: new ChainRpcError(-1, 'unknown') }, false],
    [290_000, 'Knots', { testmempoolaccept: new ChainUnavailableError('no answer') }, 'no answer'],
  ])(
    'of version %i %s relays zero-fee commitments only if its policy does (%#)',
    async (version, subversion, answers, expected) => {
      const { rpc } = backendOf({
        getmempoolinfo: { truc_policy: 'enforce' },
        testmempoolaccept: [{ 'reject-reason': 'missing-inputs' }],
        ...answers,
      });
      expect(await takesZeroFee(rpc, { version, subversion }).catch((error: Error) => error.message)).toBe(expected);
    },
  );
});

describe('the chain of a backend', () => {
  const header = bytes(1, 80);
  const SIGNET_BLOCK = '0000000577f2741bb30cd9d39d6d71b023afbeb9764f6260786a97969d5c9ac0';
  const usual = { signet_challenge: DEFAULT_SIGNET_CHALLENGE };

  it.each([
    ['is taken on the wanted signet', '51', { signet_challenge: '51' }, '', /^taken$/],
    ['is refused on another', '51', { signet_challenge: '52' }, '', /has the challenge 52/],
    ['is taken if it does not tell its challenge', '51', {}, '', /^taken$/],
    ['is taken if any signet will do', undefined, { signet_challenge: '52' }, '', /^taken$/],
    ['is taken at a known block', undefined, { ...usual, blocks: 290_000 }, SIGNET_BLOCK, /^taken$/],
    ['is refused with another block there', undefined, { ...usual, blocks: 290_000 }, hashOf(1), /its block 290000 is/],
    ['is refused if it ends before that', undefined, { ...usual, blocks: 289_999 }, '', /caught up at block 289999/],
    ['is not judged by that while it downloads', undefined, { ...usual, initialblockdownload: true }, '', /^taken$/],
  ])('%s', async (_name, signetChallenge, progress, getblockhash, verdict) => {
    const { rpc } = backendOf({ getblockhash, getblockheader: hexOf(header) });
    const checked = checkIdentity(
      rpc,
      { network: 'signet', signetChallenge },
      { version: 290_000 },
      fake({ blocks: 1, bestblockhash: displayHash(hash256(header)), ...progress }),
    );
    expect(
      await checked.then(
        () => 'taken',
        (error: Error) => error.message,
      ),
    ).toMatch(verdict);
  });
});

describe('a poll for blocks', () => {
  function following() {
    const answers: { resolve: (answer: string) => void; reject: (error: Error) => void }[] = [];
    const { rpc, clock, count } = backendOf({
      getbestblockhash: () => new Promise((resolve, reject) => answers.push({ resolve, reject })),
    });
    const heard = { notify: () => {}, onCaughtUp: vi.fn(), onAvailability: vi.fn(), endNotices: vi.fn() };
    const notices = (notify: () => void) => Object.assign(heard, { notify }).endNotices;
    const follower = followChain(
      { rpc, clock, pollIntervalMs: 500, notices, ...heard },
      { height: 1, hash: hashOf(1) },
      async () => {},
      () => {},
    );
    async function answer(isAvailable = true) {
      const { resolve, reject } = answers.shift()!;
      if (isAvailable) resolve(hashOf(1));
      else reject(new ChainUnavailableError('no answer'));
      await drained();
    }
    return { follower, heard, answer, clock, polls: () => count('getbestblockhash') };
  }

  it.each([
    [true, 2],
    [false, 1],
  ])('is repeated at once after a notice during it, unless it failed (answered: %s)', async (isAvailable, polls) => {
    const node = following();
    node.heard.notify();
    await node.answer(isAvailable);
    expect(node.polls()).toBe(polls);
  });

  it.each([true, false])(
    'that began before a refresh says nothing about the present (answered: %s)',
    async (isAvailable) => {
      const { follower, heard, answer, polls } = following();
      follower.refresh();
      await answer(isAvailable);
      expect([polls(), heard.onCaughtUp.mock.calls, heard.onAvailability.mock.calls]).toEqual([2, [], []]);
      await answer();
      expect([polls(), heard.onCaughtUp.mock.calls]).toEqual([2, [[]]]);
    },
  );

  it('has no timer while it runs, also if the handler has begun it', async () => {
    const { follower, heard, answer, clock } = following();
    await answer();
    heard.notify();
    expect(clock.pending).toBe(0);
    heard.onCaughtUp.mockImplementationOnce(() => follower.refresh());
    await answer();
    expect(clock.pending).toBe(0);
  });

  it('tells nothing and is not repeated once the follower has stopped', async () => {
    const { follower, heard, answer, polls } = following();
    follower.stop();
    await answer();
    follower.refresh();
    expect([polls(), heard.onCaughtUp.mock.calls, heard.endNotices.mock.calls]).toEqual([1, [], [[]]]);
  });
});

it('calls that are made in one go leave in requests of 100, and equal ones only once', async () => {
  const sizes: number[] = [];
  const gatherer = new CallGatherer((calls) => {
    sizes.push(calls.length);
    for (const { resolve, params } of calls) resolve(params[0]);
  });
  const heights = [...Array(200).keys(), 0];
  expect(await Promise.all(heights.map((height) => gatherer.call('getblockhash', [height])))).toEqual(heights);
  await gatherer.call('getblockhash', [0]);
  expect(sizes).toEqual([100, 100, 1]);
});
