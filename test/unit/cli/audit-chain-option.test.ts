import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { HttpChainRpc } from '../../../src/adapters/bitcoind/rpc.ts';
import { BlockPrunedError } from '../../../src/bitcoin/chain/errors.ts';
import { RpcChain } from '../../../src/bitcoin/chain/rpc-chain.ts';
import { findNode } from '../../../src/cli/connection.ts';
import { reportFailure } from '../../../src/cli/exit.ts';
import { createLocalVerb, type LocalVerb } from '../../../src/cli/local/local-verbs.ts';
import { systemClock } from '../../../src/common/runtime/clock.ts';
import { embeddedRpc } from '../../../src/devnet/regtest/in-process.ts';
import { startChainServer } from '../../../src/devnet/regtest/server.ts';
import { defaultCookieFile } from '../../../src/features/audit/commands/bitcoind-lookup.ts';
import { chainLookupOf, chainOptions } from '../../../src/features/audit/commands/chain-option.ts';
import { answerAuditChain } from '../../../src/features/audit/on-chain/answer.ts';
import { auditchain } from '../../../src/features/audit/on-chain/contract.ts';
import type { ChainLookup } from '../../../src/features/audit/on-chain/lookup.ts';
import { spend, TestChain } from '../../harness/chain/fixtures.ts';
import { dataDir, makeFolder, start, stop } from '../../harness/cli/in-process.ts';

const truth = TestChain.funded(1);
const transaction = spend([truth.fund()]);
const txid = truth.send(transaction);
const [hash] = truth.mine();

beforeEach(makeFolder);
afterEach(stop);
afterEach(() => void vi.restoreAllMocks());

async function lookupOf(args: string[], environment: Record<string, string> = {}): Promise<ChainLookup | undefined> {
  let lookup: ChainLookup | undefined;
  const verb = { words: 'check', summary: '', example: '', args: [], options: chainOptions } as unknown as LocalVerb;
  const { command } = createLocalVerb(verb, async (_, { options }) => {
    const surroundings = { environment, out: () => {}, err: () => {} };
    lookup = await chainLookupOf({
      options,
      surroundings,
      findNode: () => findNode({ dataDir, flags: {}, environment }),
    });
  });
  command
    .argument('[file]')
    .exitOverride()
    .configureOutput({ writeErr: () => {} });
  await command.parseAsync(args, { from: 'user' });
  return lookup;
}

async function expectAnswers(args: string[], environment?: Record<string, string>): Promise<void> {
  const lookup = (await lookupOf(args, environment))!;
  expect(await lookup.status()).toEqual({ network: 'regtest', tipHeight: 102 });
  const block = await lookup.block(102, [txid]);
  expect([block.hash, block.transactions.map((each) => each.toHex())]).toEqual([hash, [transaction.toHex()]]);
  expect([await lookup.isUnspent(txid, 0), await lookup.isUnspent(txid, 1)]).toEqual([true, false]);
}

/** Returns the exit status and what is printed. */
async function failureOf(args: string[]): Promise<string> {
  let text = '';
  try {
    const lookup = (await lookupOf(args))!;
    await lookup.status();
    await lookup.block(102, [txid]);
    return 'no failure';
  } catch (error) {
    const surroundings = { err: (more: string) => void (text += more) };
    const status = reportFailure(error, { json: false, dataDir, namedDataDir: undefined, surroundings });
    return `${status} ${text}`;
  }
}

it('asks no backend without an option, and only one with two', async () => {
  expect(await lookupOf(['file.audit'])).toBeUndefined();
  await expect(lookupOf(['--chain', '--bitcoind', 'x'])).rejects.toThrow('cannot be used with');
});

describe('--chain', () => {
  async function startNode(): Promise<RpcChain> {
    const chain = new RpcChain({ rpc: embeddedRpc(truth.chain), clock: truth.clock });
    await start({ auditchain: (input) => answerAuditChain({ chain, clock: truth.clock }, input) });
    return chain;
  }

  it('asks the running node, and takes no value', async () => {
    await startNode();
    await expectAnswers(['--chain', 'file.audit']);
  });

  it('names both ways out if no node runs', async () => {
    expect(await failureOf(['--chain'])).toMatch(/^3 runnel: no node runs.*`runneld .*--bitcoind <url>/s);
  });

  it('does not give a pruned block the status of a wrong file', async () => {
    vi.spyOn(await startNode(), 'fetchBlock').mockRejectedValue(new BlockPrunedError(hash!, 102));
    expect(await failureOf(['--chain'])).toMatch(/^3 runnel: bitcoind has pruned block 102\n.*--bitcoind <url>/);
  });

  it('gives up on a node that does not answer', async () => {
    await startNode();
    vi.spyOn(AbortSignal, 'timeout').mockReturnValue(AbortSignal.abort(new DOMException('', 'TimeoutError')));
    expect(await failureOf(['--chain'])).toMatch(/^3 runnel: the node has not answered within 150 seconds/);
  });

  it('is not for restricted tokens, and takes a limited number of txids', async () => {
    await startNode();
    const lookup = (await lookupOf(['--chain']))!;
    const txids = Array.from({ length: 2_001 }, (_, i) => i.toString(16).padStart(64, '0'));
    expect(await lookup.block(102, txids.slice(1))).toEqual({ hash, transactions: [] });
    await expect(lookup.block(102, txids)).rejects.toMatchObject({ code: 'invalid_request' });
    expect(auditchain.needs).toBe('all');
  });
});

describe('--bitcoind', () => {
  async function serve() {
    const server = await startChainServer({ chain: truth.chain, clock: systemClock, folder: dataDir, port: 0 });
    onTestFinished(() => server.close());
    const [user, password] = readFileSync(server.cookieFile, 'utf8').trim().split(':') as [string, string];
    return { server, address: `127.0.0.1:${server.port}`, user, password };
  }

  it('logs in with a cookie file, a login in the URL, or a password in the environment', async () => {
    const { server, address, user, password } = await serve();
    await expectAnswers(['--bitcoind', address, '--bitcoind-cookie-file', server.cookieFile]);
    await expectAnswers(['--bitcoind', `http://${user}:${password}@${address}`]);
    await expectAnswers(['--bitcoind', `${user}@${address}`], { RUNNEL_CHAIN_RPC_PASSWORD: password });
  });

  it("takes the cookie file from the usual place of the port's network", () => {
    expect(defaultCookieFile('http://localhost:38332', {})).toContain(join('signet', '.cookie'));
  });

  it('says what to check for a wrong login and a refused connection, without the password', async () => {
    const { server, address } = await serve();
    const args = ['--bitcoind', `http://me:hunter2@${address}`];
    const wrong = await failureOf(args);
    await server.close();
    const refused = await failureOf(args);
    expect(wrong).toMatch(/^4 .*does not accept the credentials: check that user and password/);
    expect(refused).toMatch(/^3 .*cannot be reached.*the URL in --bitcoind is right/);
    expect(wrong + refused).not.toContain('hunter2');
  });

  it('refuses a fork of Bitcoin', async () => {
    const info = { chain: 'main', blocks: 999_999, headers: 999_999, bestblockhash: hash, initialblockdownload: false };
    const replies: Record<string, unknown> = {
      getblockchaininfo: info,
      getnetworkinfo: { version: 1 },
      getblockhash: hash,
    };
    vi.spyOn(HttpChainRpc.prototype, 'call').mockImplementation(async (method) => replies[method]);
    expect(await failureOf(['--bitcoind', 'me:hunter2@127.0.0.1:1'])).toMatch(
      /^3 runnel: bitcoind is on another chain/,
    );
  });

  it.each([
    [['--bitcoind', 'file.audit'], 'expected an address with its port'],
    [['--bitcoind', 'ftp://me:hunter2@node.invalid:8332'], 'expected an http URL'],
    [['--bitcoind', 'me:hunter2'], 'expected an http URL'],
    [['--bitcoind', 'node.invalid:8332'], 'expected a login'],
    [['--bitcoind', '127.0.0.1:1'], 'expected a login'],
    [['--bitcoind', 'me@node.invalid:8332'], 'the user needs a password'],
    [['--bitcoind', 'me:hunter2@node.invalid:8332', '--bitcoind-cookie-file', 'x'], 'got both'],
    [['--chain', '--bitcoind-cookie-file', 'x'], 'needs --bitcoind'],
  ])('refuses %j', async (args, reason) => {
    const message = expect.stringContaining(reason);
    const error = await lookupOf(args).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ message, usage: expect.stringContaining('--bitcoind') });
    expect(String(error)).not.toContain('hunter2');
  });
});
