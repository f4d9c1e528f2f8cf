/** The light chain on a signet of its own, whose blocks a real bitcoind has judged. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Block, opcodes, script, Transaction } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { readHeader } from '../../protocols/bitcoin/header.ts';
import { hash256 } from '../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf, txidOf } from '../../protocols/hex.ts';
import { TcpBitcoinTransport } from '../../src/adapters/bitcoin-p2p/tcp-transport.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { Dialer } from '../../src/adapters/tcp/dialer.ts';
import { checkBackend } from '../../src/bitcoin/chain/backend.ts';
import { LightChain } from '../../src/bitcoin/light/light-chain.ts';
import { BITCOIN_NETWORKS, signetOf } from '../../src/bitcoin/light/networks.ts';
import { hasSignetSolution } from '../../src/bitcoin/light/signet.ts';
import { systemClock } from '../../src/common/runtime/clock.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { Bitcoind, bitcoind } from '../harness/chain/bitcoind.ts';
import { derSignature, Key } from '../harness/chain/fixtures.ts';
import { Daemons } from '../harness/cluster/daemon.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { noteLog } from '../harness/node/node-parts.ts';

const [first, second, stranger] = [new Key(1), new Key(2), new Key(3)];
const challengeOf = (...keys: Key[]) =>
  script.compile([opcodes.OP_1, ...keys.map((key) => key.publicKey), opcodes.OP_2, opcodes.OP_CHECKMULTISIG]);
const challenge = challengeOf(first, second);

/** Mines block 1 with this key's signature, as BIP 325 describes it. */
function mineSigned(genesisHash: string, key: Key): Block {
  const coinbase = new Transaction();
  coinbase.addInput(new Uint8Array(32), 0xffff_ffff, undefined, Uint8Array.of(opcodes.OP_1, opcodes.OP_0));
  coinbase.setWitness(0, [new Uint8Array(32)]);
  const commitment = concat([bytesOf('aa21a9ed'), hash256(new Uint8Array(64))]);
  const outputWith = (solution: Uint8Array) =>
    script.compile([opcodes.OP_RETURN, commitment, concat([bytesOf('ecc7daa2'), solution])]);
  coinbase.addOutput(outputWith(new Uint8Array()), 0n);
  const block = Object.assign(new Block(), {
    version: 0x2000_0000,
    prevHash: txidOf(genesisHash),
    merkleRoot: coinbase.getHash(),
    timestamp: Math.floor(Date.now() / 1_000),
    bits: BITCOIN_NETWORKS.signet.easiestBits,
    transactions: [coinbase],
  });
  const [toSpend, toSign] = [new Transaction(), new Transaction()];
  toSpend.version = toSign.version = 0;
  const blockData = block.toBuffer(true).subarray(0, 72);
  toSpend.addInput(new Uint8Array(32), 0xffff_ffff, 0, script.compile([opcodes.OP_0, blockData]));
  toSpend.addOutput(challenge, 0n);
  toSign.addInput(toSpend.getHash(), 0, 0);
  toSign.addOutput(Uint8Array.of(opcodes.OP_RETURN), 0n);
  const signature = secp256k1.sign(toSign.hashForSignature(0, challenge, Transaction.SIGHASH_ALL), key.secret);
  const scriptSig = script.compile([opcodes.OP_0, derSignature(signature)]);
  coinbase.outs[0]!.script = outputWith(Uint8Array.of(scriptSig.length, ...scriptSig, 0));
  block.merkleRoot = coinbase.getHash();
  const ground = execFileSync(join(dirname(bitcoind!), 'bitcoin-util'), ['grind', block.toHex(true)]);
  block.nonce = Block.fromHex(ground.toString().trim()).nonce;
  return block;
}

describe.skipIf(bitcoind === undefined)('a signet', () => {
  it('has the blocks that bitcoind accepts, and none without their signature', async () => {
    compilePrograms();
    const [port = 0] = await freePorts(1);
    const args = [`-signetchallenge=${hexOf(challenge)}`, '-listen=1', `-bind=127.0.0.1:${port}`, '-listenonion=0'];
    const node = await Bitcoind.start({ network: 'signet', args });
    onTestFinished(() => node.stop());
    const genesis = await node.tip();
    const [forged, signed] = [mineSigned(genesis.hash, stranger), mineSigned(genesis.hash, second)];
    const isSigned = (block: Block) =>
      hasSignetSolution(challenge, readHeader(block.toBuffer(true)), block.transactions!);
    expect([isSigned(forged), await node.rpc.call('submitblock', [forged.toHex()])]).toEqual([
      false,
      'bad-signet-blksig',
    ]);
    expect([isSigned(signed), await node.rpc.call('submitblock', [signed.toHex()])]).toEqual([true, null]);

    const wanted = (signetChallenge: Uint8Array) => ({ network: 'signet', signetChallenge: hexOf(signetChallenge) });
    expect(await checkBackend(node.rpc, wanted(challenge))).toMatchObject({ blocks: 1 });
    await expect(checkBackend(node.rpc, wanted(challengeOf(first, stranger)))).rejects.toThrow(/has the challenge/);

    const follow = (signetChallenge: Uint8Array): LightChain => {
      const chain = new LightChain({
        network: { ...signetOf(hexOf(challenge)), signetChallenge },
        transport: new TcpBitcoinTransport(new Dialer()),
        database: openDatabase({ path: ':memory:' }),
        clock: systemClock,
        randomBytes,
        logger: noteLog().logger,
        peers: [{ host: '127.0.0.1', port }],
      });
      onTestFinished(() => chain.stop());
      chain.start();
      return chain;
    };
    const trusting = follow(challenge);
    await trusting.ready();
    expect(await trusting.tip()).toEqual({ height: 1, hash: signed.getId() });

    // To a node that knows other keys, this bitcoind is a peer that has work but no signature.
    const other = follow(challengeOf(first, stranger));
    await vi.waitFor(() => expect(other.lack).toContain("lacks the signet's signature"), { timeout: 60_000 });
    expect(other.height).toBe(0);

    // A daemon starts on either backend. It restores from the first block, whatever birth height its words have.
    const daemons = new Daemons();
    onTestFinished(() => daemons.stop());
    const flags = ['--network', 'signet', '--chain-signet-challenge', hexOf(challenge)];
    const words = join(daemons.dataDirOf('words'), 'words.txt');
    writeFileSync(words, `${'abandon '.repeat(23)}art\nbirth height 290000\n`);
    for (const [name, backend] of Object.entries({ light: [{ host: '127.0.0.1', port }], full: node })) {
      const daemon = daemons.start(name, backend, ...flags, '--restore-seed', words);
      await daemon.reaches(1);
      expect(daemon.log).toMatch(/searching the chain.*fromHeight\W+0\b/);
      expect((await (await daemon.client()).newaddress()).address).toMatch(/^tb1/);
    }
  });
});
