// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { beforeAll, describe, expect, it } from 'vitest';
import { localCommitment, type CommitmentRequest } from '../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../machines/channel/context.ts';
import { buildCommitment } from '../../machines/commitment/commitment-transaction.ts';
import { htlcSighash } from '../../machines/commitment/signatures.ts';
import { claimSighash, claimTransaction, claimWitness } from '../../machines/onchain/claim-transaction.ts';
import type { Claim } from '../../machines/onchain/claim.ts';
import { sha256 } from '../../protocols/crypto/hash.ts';
import type { OwnMessage } from '../../protocols/watchtower/own-messages.ts';
import { verifyScript } from '../../src/adapters/bitcore/verify.ts';
import { STANDARD_FLAGS } from '../../src/bitcoin/script/flags.ts';
import { PAYOUT } from '../../src/bitcoin/sweep/worth.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { signerOf } from '../../src/devnet/testing/simulated/signers.ts';
import { signedCommitment } from '../../src/lightning/channels/channel-wire.ts';
import { TowerKnowledge } from '../../src/lightning/towers/own/tower-knowledge.ts';
import { completeHtlcTransaction } from '../harness/channel/htlc-transaction.ts';
import { effort, sampled } from '../harness/effort.ts';
import { Bench, benchWith } from '../harness/node/bench.ts';
import { preimage, Remote } from '../harness/node/remote.ts';
import { BareTower } from '../harness/towers/bare-tower.ts';

/** How many commitments the cheater revokes (`RUNNEL_CASES` for more). */
const STATES = effort({ usual: 400, thorough: 2_000 });
const ANCHOR_SAT = 330n;

/** A commitment of the cheater's as it had it: signed by both, with what it could go on with. */
interface Revoked {
  readonly request: CommitmentRequest;
  readonly transaction: Transaction;
  readonly htlcSignatures: readonly Uint8Array[];
}

const keysOfAlice = {
  node: signerOf('alice').node,
  channel: signerOf('alice').channel(0),
  onchain: signerOf('alice').onchain,
};

/** What alice could broadcast now. */
function commitmentOf({ context: { data, htlcs, environment } }: Remote): Revoked {
  const request = localCommitment(negotiated(data), htlcs, environment.localPoint, 'latest');
  const { signature, htlcSignatures } = data.localSignatures!;
  return {
    request,
    transaction: signedCommitment(request, signature, keysOfAlice, request.commitmentNumber),
    htlcSignatures,
  };
}

/** The cheater's HTLC transactions, as if it knew every preimage and every HTLC had expired. */
function secondStages({ request, htlcSignatures }: Revoked): Transaction[] {
  const built = buildCommitment(request.parameters, request.commitmentNumber, request.keys, request.spec);
  return built.htlcs.map(({ htlc }, index) => {
    const ours = keysOfAlice.channel.signLocalHtlcTransaction(
      htlcSighash(built, index, 'local'),
      request.commitmentNumber,
      0,
    );
    const known =
      htlc.direction === 'received' ? preimageOf.get(Buffer.from(htlc.paymentHash).toString('hex')) : undefined;
    return completeHtlcTransaction(built, index, ours, htlcSignatures[index]!, known);
  });
}

const preimageOf = new Map<string, Uint8Array>();

/** Takes the claim alone, and asks the script interpreter: the error, if there is one. */
function verdict(claim: Claim): string | undefined {
  const transaction = claimTransaction([claim], [{ script: Uint8Array.of(0x51), amountSat: claim.amountSat }]);
  const bob = signerOf('bob').channel(0);
  const sighash = claimSighash(transaction, 0, claim);
  const { witness } = claim;
  const signature =
    witness.kind === 'to_remote'
      ? bob.signToRemote(sighash)
      : bob.signRevokedOutput(
          sighash,
          (witness as Extract<typeof witness, { kind: 'revoked_delayed' }>).perCommitmentSecret,
        );
  transaction.setWitness(0, claimWitness(claim, signature));
  const script = Transaction.fromBuffer(transaction.toBuffer());
  return verifyScript(scriptOf(claim), STANDARD_FLAGS, { transaction: script, index: 0, amountSat: claim.amountSat });
}

const outputs = new Map<string, Transaction['outs'][number]>();
const keyOf = (txid: Uint8Array, index: number): string => `${Buffer.from(txid).toString('hex')}:${index}`;
const scriptOf = ({ outpoint }: Claim): Uint8Array => outputs.get(keyOf(outpoint.txid, outpoint.outputIndex))!.script;

function remember(transaction: Transaction): void {
  for (const [index, output] of transaction.outs.entries()) outputs.set(keyOf(transaction.getHash(), index), output);
}

/** Runs each input of a tower's penalties through the script interpreter, and returns what they take. */
function takenSat(penalties: readonly Transaction[]): bigint {
  let totalSat = 0n;
  for (const transaction of penalties) {
    expect(transaction.outs.map(({ script }) => Uint8Array.from(script))).toEqual([PAYOUT]);
    for (const [index, input] of transaction.ins.entries()) {
      const { script, value: amountSat } = outputs.get(keyOf(input.hash, input.index))!;
      expect(verifyScript(script, STANDARD_FLAGS, { transaction, index, amountSat })).toBeUndefined();
      totalSat += amountSat;
    }
  }
  return totalSat;
}

interface Lived {
  readonly bench: Bench;
  readonly revoked: readonly Revoked[];
  /** bob has sent these to a tower of his own, in batches of any length. */
  readonly toTower: readonly OwnMessage[];
}

/** A channel between bob, whose node is the bench, and alice, that has gone through so many states. */
function live(states: number): Lived {
  const bench = benchWith('alice');
  const alice = new Remote(bench, { fundingSatoshis: 10_000_000n });
  alice.reachNormal({ pushMsat: 5_000_000_000n });
  const random = new Seeded('every revoked state');
  const history: Revoked[] = [commitmentOf(alice)];
  const bob = bench.channelOf('alice');
  const knowledge = new TowerKnowledge({
    channels: bench.channels,
    signer: signerOf('bob'),
    penaltyScript: () => PAYOUT,
    blockHeight: () => 0,
  });
  const batches = random.fork('batches');
  const toTower: OwnMessage[] = [];
  let seed = 0;
  while (history.length <= states) {
    const at = bench.left.length;
    const standing = [...bob.htlcs.rows()];
    const amountMsat = BigInt(random.between(1, 40)) * 37_000n + (random.chance(70) ? 10_000_000n : 0n);
    const hash = newHash((seed += 1));
    const settled = standing.filter(({ state }) => /^(SENT|RCVD)_ADD_ACK_REVOCATION$/.test(state));
    const chosen = settled[random.between(0, Math.max(0, settled.length - 1))];
    if (chosen !== undefined && (standing.length > 5 || random.chance(45))) {
      const { direction, id, paymentHash } = chosen.details;
      const removal = random.chance(60)
        ? ({ kind: 'fulfilled', paymentPreimage: preimageOf.get(Buffer.from(paymentHash).toString('hex'))! } as const)
        : ({ kind: 'failed', reason: new Uint8Array(292) } as const);
      if (direction === 'offered') alice.send({ type: 'removeHtlc', id, removal });
      else
        bench.run((turn) =>
          turn.dispatch({ to: 'channel', channelIndex: 0, event: { type: 'removeHtlc', id, removal } }),
        );
    } else {
      const add = {
        type: 'addHtlc',
        reference: `${seed}`,
        amountMsat,
        paymentHash: hash,
        cltvExpiry: 600 + random.between(0, 50),
        onionRoutingPacket: new Uint8Array(1366),
      } as const;
      if (random.chance(50)) alice.send(add);
      else bench.run((turn) => turn.dispatch({ to: 'channel', channelIndex: 0, event: add }));
    }
    const before = alice.data.localCommitmentNumber;
    alice.settle(at);
    bench.left.length = 0;
    if (alice.data.localCommitmentNumber > before) history.push(commitmentOf(alice));
    if (history.length <= states && !batches.chance(10)) continue;
    const batch = knowledge.batch();
    toTower.push(...batch.messages);
    batch.confirm();
  }
  return { bench, revoked: history.slice(0, -1), toTower };
}

/** A payment hash of a preimage of its own. */
function newHash(seed: number): Uint8Array {
  const known = preimage(0).slice();
  new DataView(known.buffer).setUint32(0, seed);
  const hash = sha256(known);
  preimageOf.set(Buffer.from(hash).toString('hex'), known);
  return hash;
}

describe(`a channel of ${STATES} revoked states`, () => {
  let channel: Lived;
  beforeAll(() => {
    channel = live(STATES);
  });

  const claimsOf = (bench: Bench): Claim[] => bench.channelOf('alice').claims;
  const sum = (claims: readonly Claim[]): bigint => claims.reduce((total, { amountSat }) => total + amountSat, 0n);

  it('whichever of them alice broadcasts, all of it is bob’s: but for the fee and the anchors', () => {
    const { bench, revoked } = channel;
    for (const { transaction, request } of revoked) {
      remember(transaction);
      bench.block({ transactions: [transaction] });
      expect(bench.channelOf('alice').value.lifecycle).toEqual({ closing: 'revoked' });
      const claims = claimsOf(bench);
      const outputsSat = transaction.outs.reduce((total, { value }) => total + value, 0n);
      const anchors = transaction.outs.filter(({ value }) => value === ANCHOR_SAT).length;
      expect(sum(claims), `commitment ${request.commitmentNumber}`).toBe(outputsSat - ANCHOR_SAT * BigInt(anchors));
      for (const claim of claims)
        expect(verdict(claim), `${claim.witness.kind} of ${request.commitmentNumber}`).toBeUndefined();
      bench.unblock();
      expect(claimsOf(bench)).toEqual([]);
    }
  });

  it('and if she gets her HTLC transactions in first, their outputs are his', () => {
    const { bench, revoked } = channel;
    let stages = 0;
    for (const state of revoked.filter((_, index) => index % 10 === 0)) {
      bench.block({ transactions: [state.transaction] });
      const before = sum(claimsOf(bench));
      const made = secondStages(state);
      stages += made.length;
      for (const each of made) remember(each);
      bench.block({ transactions: made });
      const claims = claimsOf(bench);
      expect(sum(claims)).toBe(before);
      expect(claims.filter(({ witness }) => witness.kind === 'revoked_htlc')).toEqual([]);
      for (const claim of claims) expect(verdict(claim)).toBeUndefined();
      bench.unblock();
      bench.unblock();
    }
    expect(stages).toBeGreaterThan(revoked.length / 10);
  });

  it('and a tower alone takes her balance, and all that she moves out of HTLCs', async () => {
    const tower = await BareTower.start();
    await (await tower.greeted(signerOf('bob').node.nodeId)).say(...channel.toTower);
    let stages = 0;
    const chosen = sampled(channel.revoked);
    for (const state of chosen) {
      const { transaction, request } = state;
      const built = buildCommitment(request.parameters, request.commitmentNumber, request.keys, request.spec);
      const toLocalSat = built.outputs.find(({ kind }) => kind === 'to_local')!.amountSat;
      const made = secondStages(state);
      for (const each of [transaction, ...made]) remember(each);
      const first = await tower.block([transaction]);
      expect(takenSat(first), `commitment ${request.commitmentNumber}`).toBe(toLocalSat);
      // An output that is worth less than its fee is left.
      const worthSat = made.map(({ outs }) => outs[0]!.value).filter((value) => value > 500n);
      const secondSat = takenSat(await tower.block([...first, ...made]));
      expect(secondSat).toBeGreaterThanOrEqual(worthSat.reduce((total, value) => total + value, 0n));
      stages += made.length;
      await tower.unblock();
      await tower.unblock();
    }
    expect(stages).toBeGreaterThan(chosen.length);
    expect(tower.fatal).toEqual([]);
  });
});
