/** Tries the policy controls of the Validating Lightning Signer for commitments. See signer-vls.test.ts. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { localCommitment } from '../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../machines/channel/context.ts';
import { readCommitmentNumber } from '../../machines/commitment/commitment-number.ts';
import { buildCommitment } from '../../machines/commitment/commitment-transaction.ts';
import { fundingScript } from '../../machines/commitment/scripts.ts';
import { SIGHASH_ALL } from '../../protocols/crypto/witness-signature.ts';
import type { RequestOf } from '../../protocols/signer/messages.ts';
import { decodeMessage } from '../../protocols/wire/messages.ts';
import { Bench, OUR_DELAY, THIEFS_ADDRESS, THIEFS_DELAY, type Htlc } from '../harness/signer/bench.ts';
import { scriptsOf } from '../harness/signer/scripts.ts';
import { THIEF } from '../harness/thief/loot.ts';
import { NO_UPDATES } from '../harness/thief/requester.ts';

/** Returns the thief's valid request to go on to the signer's next commitment. */
function nextRevocation(bench: Bench, channelIndex: number) {
  const { data, htlcs, keys } = bench.channel(channelIndex);
  const next = localCommitment(negotiated(data), htlcs, (number) => keys.channel.perCommitmentPoint(number), 'next');
  const signatures = bench.thief.requester.signaturesFor(channelIndex, next);
  const request = { type: 'revoke', channelIndex, number: next.commitmentNumber, updates: NO_UPDATES, ...signatures };
  return { request: request as RequestOf<'revoke'>, next };
}

/**
 * No request can describe a transaction, so each control has two halves. The peer's commitment, which the chain accepts
 * with the signer's signature, has the right form. And the signer refuses the peer's signature for a commitment of ours
 * that breaks the control.
 */
describe('the form of a commitment', () => {
  const ends: (() => void)[] = [];
  let bench: Bench;
  let index: number;
  let theirs: Transaction;
  let offered: Htlc;
  let received: Htlc;

  beforeAll(async () => {
    bench = await Bench.start({}, (end) => ends.push(end));
    index = await bench.open({ by: 'peer', pushMsat: 400_000_000n });
    [offered, received] = [bench.htlc(30_000n, 100), bench.htlc(20_000n, 100)];
    await bench.offer(index, 'peer', [received]);
    await bench.offer(index, 'node', [offered, bench.htlc(353n, 100), bench.htlc(999n, 100)], undefined, 2);
    theirs = bench
      .dossier(index)
      .own.at(-1)
      ?.signed({ ...THIEF, channel: THIEF.channel(index) }) as Transaction;
  });
  afterAll(() => ends.forEach((end) => end()));

  const ourKeys = () => bench.context.keys.channel(index).publicKeys;
  const thiefsKeys = () => THIEF.channel(index).publicKeys;
  const theirScripts = () =>
    scriptsOf(thiefsKeys(), ourKeys(), THIEF.channel(index).perCommitmentPoint(2), THIEFS_DELAY);
  const ourScripts = (owner = {}, other = {}, delay = OUR_DELAY) => {
    const point = bench.context.keys.channel(index).perCommitmentPoint(2);
    return scriptsOf({ ...ourKeys(), ...owner }, { ...thiefsKeys(), ...other }, point, delay);
  };
  const paidTo = (script: Uint8Array): bigint[] =>
    theirs.outs.filter((output) => equals(output.script, script)).map(({ value }) => value);
  const outputOf = ({ outs }: Transaction, script: Uint8Array) => {
    const output = outs.find((each) => equals(each.script, script));
    if (output === undefined) throw new Error('our commitment lacks an expected output');
    return output;
  };

  async function expectRefused(change: (ours: Transaction) => unknown): Promise<void> {
    const { request, next } = nextRevocation(bench, index);
    const built = buildCommitment(next.parameters, next.commitmentNumber, next.keys, next.spec);
    const { localFundingPubkey, remoteFundingPubkey, fundingSatoshis } = next.parameters;
    const script = fundingScript(localFundingPubkey, remoteFundingPubkey);
    const sign = (transaction: Transaction) =>
      THIEF.channel(index).signMutualClose(transaction.hashForWitnessV0(0, script, fundingSatoshis, SIGHASH_ALL));
    const changed = built.transaction.clone();
    expect(sign(changed)).toEqual(request.signature);
    change(changed);
    expect(await bench.ask({ ...request, signature: sign(changed) })).toBe('channel_state');
    expect(bench.reason).toContain('signature');
  }

  const expectRefusedScript = (right: Uint8Array, wrong: Uint8Array) =>
    expectRefused((ours) => (outputOf(ours, right).script = wrong));
  const expectRefusedWithout = (script: Uint8Array) =>
    expectRefused((ours) => ours.outs.splice(ours.outs.indexOf(outputOf(ours, script)), 1));
  const expectRefusedSplit = (script: Uint8Array) =>
    expectRefused((ours) => ours.addOutput(script, (outputOf(ours, script).value /= 2n)));
  const foreign = THIEF.node.nodeId;

  it("has the signer's valid signature", () => {
    expect(bench.thief.blocks.isMinable(theirs)).toBe(true);
  });

  it('policy-commitment-input-single', async () => {
    expect(theirs.ins).toHaveLength(1);
    await expectRefused((ours) => ours.addInput(new Uint8Array(32).fill(9), 0));
  });

  it('policy-commitment-input-match-funding', async () => {
    expect(theirs.ins[0]).toMatchObject({ hash: bench.channel(index).data.funding?.txid, index: 0 });
    await expectRefused((ours) => ours.ins.forEach((input) => (input.index = 1)));
  });

  it('policy-commitment-version', async () => {
    expect(theirs.version).toBe(2);
    await expectRefused((ours) => (ours.version = 3));
  });

  it('policy-commitment-locktime', async () => {
    const basepoints = {
      openerPaymentBasepoint: thiefsKeys().paymentBasepoint,
      accepterPaymentBasepoint: ourKeys().paymentBasepoint,
    };
    expect(readCommitmentNumber(basepoints, theirs)).toBe(2);
    await expectRefused((ours) => (ours.locktime = 499_999_999));
  });

  it('policy-commitment-sequence', async () => {
    expect((theirs.ins[0]?.sequence ?? 0) >>> 24).toBe(0x80);
    await expectRefused((ours) => ours.ins.forEach((input) => (input.sequence = 0xffff)));
  });

  it('policy-commitment-scripts', async () => {
    expect(theirs.outs.map(({ script }) => script.length)).toEqual([34, 34, 34, 34, 34, 34]);
    await expectRefusedScript(ourScripts().toLocal, THIEFS_ADDRESS);
  });

  it('policy-commitment-singular-to-holder', async () => {
    expect(paidTo(theirScripts().toRemote)).toEqual([400_000n - 30_000n - 353n - 999n]);
    await expectRefusedSplit(ourScripts().toLocal);
  });

  it('policy-commitment-singular-to-counterparty', async () => {
    expect(paidTo(theirScripts().toLocal)).toHaveLength(1);
    await expectRefusedSplit(ourScripts().toRemote);
  });

  it('policy-commitment-no-unrecognized-outputs', async () => {
    const { htlc, ...fixed } = theirScripts();
    const known = [...Object.values(fixed), htlc('received', offered), htlc('offered', received)];
    expect(known.flatMap(paidTo)).toHaveLength(theirs.outs.length);
    await expectRefused((ours) => ours.addOutput(THIEFS_ADDRESS, 1_000n));
  });

  it('policy-commitment-revocation-pubkey', async () => {
    expect(paidTo(theirScripts().toLocal)).toHaveLength(1);
    await expectRefusedScript(ourScripts().toLocal, ourScripts({}, { revocationBasepoint: foreign }).toLocal);
  });

  it('policy-commitment-to-self-delay-range', async () => {
    expect(paidTo(theirScripts().toLocal)).toHaveLength(1);
    await expectRefusedScript(ourScripts().toLocal, ourScripts({}, {}, 65_535).toLocal);
  });

  it('policy-commitment-broadcaster-pubkey', async () => {
    expect(paidTo(theirScripts().toLocal)).toHaveLength(1);
    await expectRefusedScript(ourScripts().toLocal, ourScripts({ delayedPaymentBasepoint: foreign }).toLocal);
  });

  it('policy-commitment-countersignatory-pubkey, policy-commitment-anchor-static-remotekey', async () => {
    expect(paidTo(theirScripts().toRemote)).toHaveLength(1);
    await expectRefusedScript(ourScripts().toRemote, ourScripts({}, { paymentBasepoint: foreign }).toRemote);
  });

  it.each([
    ['policy-commitment-htlc-revocation-pubkey', {}, { revocationBasepoint: foreign }],
    ['policy-commitment-htlc-counterparty-htlc-pubkey', {}, { htlcBasepoint: foreign }],
    ['policy-commitment-htlc-holder-htlc-pubkey', { htlcBasepoint: foreign }, {}],
  ])('%s', async (_, owner, other) => {
    expect(paidTo(theirScripts().htlc('received', offered))).toEqual([30_000n]);
    expect(paidTo(theirScripts().htlc('offered', received))).toEqual([20_000n]);
    await expectRefusedScript(
      ourScripts().htlc('received', received),
      ourScripts(owner, other).htlc('received', received),
    );
  });

  it('policy-commitment-outputs-trimmed', async () => {
    expect(theirs.outs.filter(({ value }) => value < 1_000n).map(({ value }) => value)).toEqual([330n, 330n]);
    await expectRefused((ours) => ours.addOutput(ourScripts().htlc('offered', offered), 353n));
    expect(await bench.begin(bench.draft({ by: 'peer', local: { dustLimitSatoshis: 1n } }))).toBe('channel_state');
    expect(await bench.begin(bench.draft({ by: 'peer', remote: { dustLimitSatoshis: 1_001n } }))).toBe('channel_state');
  });

  it('policy-commitment-anchor-to-holder', async () => {
    expect(paidTo(theirScripts().remoteAnchor)).toHaveLength(1);
    await expectRefusedWithout(ourScripts().localAnchor);
  });

  it('policy-commitment-anchor-to-counterparty', async () => {
    expect(paidTo(theirScripts().localAnchor)).toHaveLength(1);
    await expectRefusedWithout(ourScripts().remoteAnchor);
  });

  it('policy-commitment-anchor-amount', async () => {
    expect([theirScripts().localAnchor, theirScripts().remoteAnchor].flatMap(paidTo)).toEqual([330n, 330n]);
    await expectRefused((ours) => (outputOf(ours, ourScripts().remoteAnchor).value = 1_000n));
  });

  it('policy-commitment-anchor-match-fundingkey', async () => {
    expect(paidTo(theirScripts().remoteAnchor)).toHaveLength(1);
    await expectRefusedScript(ourScripts().localAnchor, ourScripts({ fundingPubkey: foreign }).localAnchor);
  });
});

describe('the contents of a commitment', () => {
  it('policy-commitment-fee-range: refuses a fee above the policy, and a feerate below the relay minimum', async () => {
    const { bench, ours, theirs } = await Bench.withChannels({ maxCommitmentFeeSat: 30_000n, maxHtlcs: 483 });
    bench.mesh.chain.estimator = () => 15_000;
    await bench.mine(2);

    expect(await bench.begin(bench.draft({ by: 'node', feeratePerKw: 30_000 }))).toBe('commitment_fee');
    expect(await bench.update(ours, 'node', { feeratePerKw: 30_000 })).toBe('commitment_fee');
    expect(await bench.update(theirs, 'peer', { feeratePerKw: 30_000 })).toBe('commitment_fee');
    expect(await bench.update(theirs, 'peer', { feeratePerKw: 252 })).toBe('channel_state');
    const dust = Array.from({ length: 31 }, () => bench.htlc(999n));
    expect(await bench.offer(ours, 'node', dust)).toBe('commitment_fee');
  });

  it('policy-commitment-htlc-count-limit: refuses a 484th HTLC, and terms that would allow it', async () => {
    const { bench, ours, theirs } = await Bench.withChannels({ maxHtlcs: 483 });
    const many = Array.from({ length: 483 }, () => bench.htlc(1n));

    for (const [index, by] of [[ours, 'node'] as const, [theirs, 'peer'] as const]) {
      expect(await bench.offer(index, by, many)).toBe('done');
      expect(await bench.offer(index, by, [bench.htlc(1n)])).toBe('channel_state');
      expect(bench.reason).toContain('483');
    }
    expect(await bench.begin(bench.draft({ by: 'peer', local: { maxAcceptedHtlcs: 484 } }))).toBe('channel_state');
    expect(await bench.begin(bench.draft({ by: 'peer', remote: { maxAcceptedHtlcs: 484 } }))).toBe('htlc_limit');
  });

  it('policy-commitment-previous-revoked: signs no third commitment, and refuses a false secret', async () => {
    const { bench, ours: channelIndex } = await Bench.withChannels();
    await bench.update(channelIndex, 'node', { feeratePerKw: 300 }, 1);
    const keys = THIEF.channel(channelIndex);
    const revoked = {
      type: 'revoked',
      channelIndex,
      number: 0,
      perCommitmentSecret: keys.perCommitmentSecret(1, 2),
      nextPerCommitmentPoint: keys.perCommitmentPoint(2),
    } as const;

    expect(await bench.offer(channelIndex, 'node', [bench.htlc(5_000n)])).toBe('channel_state');
    expect(bench.reason).toContain('not revoked');
    expect(await bench.ask(revoked)).toBe('channel_state');
  });

  it('policy-commitment-previous-revoked: refuses a secret from which the earlier ones do not derive', async () => {
    const bench = await Bench.start();
    const other = THIEF.channel(999);
    const draft = bench.draft({ by: 'node' });
    const channelIndex = draft.index;
    await bench.ask(draft.request, {
      type: 'ready',
      channelIndex,
      secondPerCommitmentPoint: other.perCommitmentPoint(1),
    });
    expect(await bench.update(channelIndex, 'node', { feeratePerKw: 300 })).toBe('done');
    expect(await bench.update(channelIndex, 'node', { feeratePerKw: 400 }, 1)).toBe('done');
    const secrets = {
      perCommitmentSecret: other.perCommitmentSecret(1, 2),
      nextPerCommitmentPoint: other.perCommitmentPoint(3),
    };

    expect(await bench.ask({ type: 'revoked', channelIndex, number: 1, ...secrets })).toBe('channel_state');
  });

  it('policy-commitment-retry-same: answers a retry with other updates by the first signature', async () => {
    const { bench, ours: channelIndex } = await Bench.withChannels();
    await bench.offer(channelIndex, 'node', [bench.htlc(5_000n)], undefined, 1);
    const first = bench.result;
    const adds = [{ ...bench.htlc(900_000n), id: 0n, incoming: undefined }];

    expect(await bench.ask({ type: 'sign', channelIndex, number: 1, updates: { ...NO_UPDATES, adds } })).toBe('done');
    expect(bench.result).toEqual(first);
  });
});

describe('revoking our commitment', () => {
  it('policy-revoke-new-commitment-signed: needs the signatures for the commitment and for each HTLC', async () => {
    const { bench, ours } = await Bench.withChannels();
    await bench.offer(ours, 'node', [bench.htlc(5_000n)], undefined, 2);
    const { request } = nextRevocation(bench, ours);
    const wrong = new Uint8Array(64).fill(1);

    for (const change of [{ signature: wrong }, { htlcSignatures: [wrong] }, { htlcSignatures: [] }, { number: 2 }])
      expect(await bench.ask({ ...request, ...change })).toBe('channel_state');
    expect(await bench.ask({ ...request, number: 0 })).toBe('channel_state');
    expect(await bench.ask(request)).toBe('done');
  });

  it('policy-revoke-new-commitment-valid: refuses a commitment whose fee the peer cannot pay', async () => {
    const { bench, theirs } = await Bench.withChannels();
    const updates = { ...NO_UPDATES, adds: [{ ...bench.htlc(999_900n), id: 0n, incoming: undefined }] };

    expect(await bench.ask({ ...nextRevocation(bench, theirs).request, updates })).toBe('commitment_balance');
  });

  it('policy-revoke-not-closed: revokes nothing after a force close, and moves no funds after a cooperative one', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    await bench.ask({ type: 'forceClose', channelIndex: theirs });
    await bench.close(ours);

    expect(await bench.update(theirs, 'peer', { feeratePerKw: 300 })).toBe('channel_closed');
    expect(await bench.offer(ours, 'node', [bench.htlc(5_000n)])).toBe('channel_state');
  });

  it('policy-commitment-holder-not-revoked: broadcasts the commitment whose secret no repeated request reveals', async () => {
    const { bench, theirs: channelIndex } = await Bench.withChannels();
    await bench.update(channelIndex, 'peer', { feeratePerKw: 2_000 });
    await bench.update(channelIndex, 'peer', { feeratePerKw: 3_000 });
    const keys = bench.context.keys.channel(channelIndex);
    await bench.ask({ ...nextRevocation(bench, channelIndex).request, number: 2 });
    expect(decodeMessage(bench.result)).toMatchObject({ perCommitmentSecret: keys.perCommitmentSecret(1, 2) });

    await bench.closeAll(1);
    expect(bench.thief.loot.confirmed(bench.dossier(channelIndex))).toMatchObject({ isVictims: true, number: 2 });
  });
});
