import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { encodeMessage, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { StorageError } from '../../../../src/common/storage/database.ts';
import { auditFiles, verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh, type MeshOptions } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { attestedHash } from '../../../../src/features/audit/attestation/attestation.ts';
import { settledTerms } from '../../../../src/features/audit/attestation/exchange.ts';
import { readHeader } from '../../../../src/features/audit/header.ts';
import { exportOf } from '../../../harness/audit/spliced-channel.ts';
import { channelOf, isClosed, mineUntil, openBetween, quiet, tell, usable } from '../../../harness/endings/endings.ts';
import { lock, splice, SPLICE_IN } from '../../../harness/endings/splices.ts';
import { Market } from '../../../harness/liquidity/market.ts';
import { openDual, restartWith } from '../../../harness/opening/dual.ts';
import { openOn, pendingPair, replace } from '../../../harness/opening/replaced.ts';
import { pays } from '../../../harness/opening/trio.ts';
import { signerLine } from '../../../harness/signer/line.ts';

interface Pair {
  readonly mesh: Mesh;
  readonly alice: MeshNode;
  readonly bob: MeshNode;
}

async function pair(options: Partial<MeshOptions> = {}, prepare?: (mesh: Mesh) => void): Promise<Pair> {
  const mesh = await Mesh.create({ seed: 'attestation', nodes: ['alice', 'bob'], ...options }, prepare);
  onTestFinished(() => mesh.end());
  return { mesh, alice: mesh.named('alice'), bob: mesh.named('bob') };
}

async function opened(prepare?: (mesh: Mesh) => void): Promise<Pair> {
  const made = await pair({ policyOf: () => ({ toSelfDelay: 6 }) }, prepare);
  await openBetween(made.mesh, made.alice, made.bob, 1_000_000n, 400_000_000n);
  return made;
}

async function reconnect({ mesh, alice, bob }: Pair): Promise<void> {
  await mesh.outcome(alice.node.peers.disconnect(bob.nodeId, 'a test'));
  await quiet(mesh);
  await mesh.outcome(mesh.connect(alice, bob));
  await quiet(mesh);
}

const losesAttestations = (node: MeshNode): void => void (node.loses = (type) => type === 'channel_attestation');
const bobLoses = (mesh: Mesh): void => losesAttestations(mesh.named('bob'));
const numRows = ({ database }: MeshNode): number => database.all('SELECT 1 FROM attestations').length;
const numSent = (mesh: Mesh, { name }: MeshNode): number =>
  mesh.story().split(`${name} sends channel_attestation`).length - 1;
const offers = (node: MeshNode, peer: MeshNode): boolean =>
  hasFeature(peer.node.peers.features(node.nodeId), 'option_channel_attestation');

/** Tells whether the node's export has an attestation. The export must verify either way. */
async function isAttested(mesh: Mesh, node: MeshNode, { channelId }: ChannelData): Promise<boolean> {
  const lines = await mesh.outcome(exportOf(node, hexOf(channelId!)));
  expect(verifyTexts(lines).failure).toBeUndefined();
  return readHeader(lines[0]!).attestation !== undefined;
}

async function expectAttested(mesh: Mesh, one: MeshNode, other: MeshNode): Promise<void> {
  const [ours, theirs] = [channelOf(one, other).data, channelOf(other, one).data];
  expect(attestedHash(settledTerms(ours)!)).toEqual(attestedHash(settledTerms(theirs)!));
  expect([await isAttested(mesh, one, ours), await isAttested(mesh, other, theirs)]).toEqual([true, true]);
}

/** Returns the attestation that `node` would send, with a request for the peer's. */
function attestationOf(node: MeshNode, peer: MeshNode): MessageOf<'channel_attestation'> {
  const { data, index } = channelOf(node, peer);
  const hash = attestedHash(settledTerms({ ...data, localReady: true, remoteNextPoint: new Uint8Array(33) })!);
  return {
    type: 'channel_attestation',
    channelId: data.channelId!,
    nodeSignature: node.keys.node.signAudit(hash),
    fundingSignature: node.keys.channel(index).signAudit(hash),
    flags: 1,
  };
}

async function say(mesh: Mesh, from: MeshNode, to: MeshNode, ...messages: MessageOf<'channel_attestation'>[]) {
  from.loses = () => false;
  from.node.peers.send(to.nodeId, messages.map(encodeMessage));
  await quiet(mesh);
}

describe('both ends hold an attestation', () => {
  it.each([
    ['an announced channel', {}, {}],
    ['a private channel', {}, { announce: false }],
    ['a zero-fee channel', { zeroFee: true }, {}],
  ])('of %s, from when it is ready', async (_, options, opening) => {
    const policyOf = (name: string) => (name === 'bob' ? { dustLimitSatoshis: 546n, toSelfDelay: 20 } : {});
    const { mesh, alice, bob } = await pair({ policyOf, ...options });
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, opening));
    await quiet(mesh);
    expect([numSent(mesh, alice), numSent(mesh, bob)]).toEqual([0, 0]);
    await mesh.mine(1);
    await usable(mesh);
    await expectAttested(mesh, alice, bob);
    expect([numSent(mesh, alice), numSent(mesh, bob), mesh.problems]).toEqual([1, 1, []]);
  });

  it('of a zero-conf channel, before and after its confirmation and a reorg', async () => {
    const { mesh, alice, bob } = await pair({ trusts: { bob: ['alice'] } });
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { isZeroConf: true, announce: false }));
    await usable(mesh);
    await expectAttested(mesh, alice, bob);
    await mesh.mine(1);
    await mesh.reorg(1);
    await expectAttested(mesh, alice, bob);
  });

  it('of a just-in-time channel', async () => {
    const market = await Market.open();
    const client = await market.client();
    expect(await market.pay(await client.jitInvoice(50_000_000n))).toEqual(['succeeded']);
    await expectAttested(market.mesh, client.self, market.provider);
  });

  it('of a dual-funded channel, for the RBF attempt that has confirmed', async () => {
    const dual = await pendingPair('attestation');
    const [first] = await replace(dual);
    expect(numSent(dual.mesh, dual.opener)).toBe(0);
    await openOn(dual, first!);
    await expectAttested(dual.mesh, dual.opener, dual.accepter);
  });

  it('of a dual-funded channel whose ends derive different reserves', async () => {
    const policyOf = (name: string) => (name === 'bob' ? { dustLimitSatoshis: 546n } : {});
    const { mesh, alice, bob } = await pair({ policyOf }, ({ nodes }) => {
      for (const node of nodes) node.options = { dualFunding: true };
    });
    await mesh.outcome(mesh.connect(alice, bob));
    await openDual({ mesh, opener: alice, accepter: bob }, 40_000n);
    await mesh.mine(3);
    await usable(mesh);
    const [ours, theirs] = [channelOf(alice, bob).data, channelOf(bob, alice).data];
    expect(ours.local.channelReserveSatoshis).not.toBe(theirs.remote!.channelReserveSatoshis);
    await expectAttested(mesh, alice, bob);
  });

  it('of a channel with max_htlc_outputs that was spliced before the exchange, and again after it', async () => {
    const made = await opened(({ nodes }) => nodes.forEach(losesAttestations));
    const { mesh, alice, bob } = made;
    expect(channelOf(alice, bob).data.remote!.maxHtlcOutputs).toBeDefined();
    for (const node of [alice, bob]) node.loses = () => false;
    await splice(mesh, alice, bob, SPLICE_IN);
    await lock(mesh, alice, bob);
    expect([numRows(alice), numRows(bob)]).toEqual([0, 0]);
    await reconnect(made);
    await splice(mesh, bob, alice, SPLICE_IN);
    await lock(mesh, alice, bob);
    await expectAttested(mesh, alice, bob);
  });

  it('of a channel that is closing when they first can, and keep it after the close', async () => {
    const made = await opened(({ nodes }) => nodes.forEach(losesAttestations));
    const { mesh, alice, bob } = made;
    const [ours, theirs] = [channelOf(alice, bob).data, channelOf(bob, alice).data];
    await tell(mesh, alice, bob, { type: 'forceClose' });
    await mesh.mine(1);
    for (const node of [alice, bob]) node.loses = () => false;
    await reconnect(made);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(alice, bob) && isClosed(bob, alice));
    expect([await isAttested(mesh, alice, ours), await isAttested(mesh, bob, theirs)]).toEqual([true, true]);
    const headers = Object.values(auditFiles(mesh.nodes, mesh.nodes)).map((file) => readHeader(file.split('\n')[0]!));
    const attested = { version: 10, attestation: expect.anything() };
    expect(headers).toMatchObject([attested, attested]);
  });
});

describe('the exchange', () => {
  it('is not repeated after a payment, a reconnection or a restart', async () => {
    const made = await opened();
    const { mesh, alice, bob } = made;
    expect(await pays(mesh, alice, bob)).toBe('succeeded');
    await reconnect(made);
    await restartWith(mesh, bob, {});
    await usable(mesh);
    await expectAttested(mesh, alice, bob);
    expect([numSent(mesh, alice), numSent(mesh, bob)]).toEqual([1, 1]);
  });

  it.each([
    ['is missing', 'DELETE FROM attestations'],
    ['has another signature', 'UPDATE attestations SET node_signature = funding_signature'],
    ['is cut short', "UPDATE attestations SET funding_signature = x'00'"],
  ])('is repeated for a node whose row %s, and its export verifies meanwhile', async (_, damage) => {
    const made = await opened();
    const { mesh, alice, bob } = made;
    alice.database.run(damage);
    expect(await isAttested(mesh, alice, channelOf(alice, bob).data)).toBe(false);
    await reconnect(made);
    await expectAttested(mesh, alice, bob);
    await reconnect(made);
    expect([numSent(mesh, alice), numSent(mesh, bob)]).toEqual([2, 2]);
  });

  it('is repeated after a failed write', async () => {
    const made = await opened(bobLoses);
    const { mesh, alice, bob } = made;
    vi.spyOn(alice.node.features.audit.attestations, 'add').mockImplementationOnce(() => {
      throw new StorageError('storage_full', 'the disk is full');
    });
    await say(mesh, bob, alice, attestationOf(bob, alice));
    expect([numRows(alice), channelOf(alice, bob).isUsable]).toEqual([0, true]);
    expect(mesh.story()).toContain('an attestation could not be read or stored');
    await reconnect(made);
    await expectAttested(mesh, alice, bob);
  });

  it.each(['alice', 'bob'])('waits until %s no longer refuses it', async (name) => {
    const { mesh, alice, bob } = await opened((each) => (each.named(name).options = { refusesAttestation: true }));
    const [refuser, peer] = name === 'alice' ? [alice, bob] : [bob, alice];
    expect([offers(refuser, peer), offers(peer, refuser), numSent(mesh, peer)]).toEqual([false, true, 0]);
    await say(mesh, peer, refuser, attestationOf(peer, refuser));
    expect([numSent(mesh, refuser), numRows(alice), numRows(bob)]).toEqual([0, 0, 0]);
    await restartWith(mesh, refuser, {});
    await usable(mesh);
    await expectAttested(mesh, alice, bob);
  });

  it('is not offered by a node with a validating signer', async () => {
    const { mesh, alice, bob } = await signerLine();
    expect([offers(bob, alice), numSent(mesh, alice), numSent(mesh, bob)]).toEqual([false, 0, 0]);
  });

  it('leaves out channels whose terms are not settled', async () => {
    const { alice, bob } = await opened();
    const { data } = channelOf(alice, bob);
    const changes = [
      { localReady: false },
      { remoteNextPoint: undefined },
      { isRecovered: true },
      { openingAttempts: [] },
    ];
    expect(changes.filter((change) => settledTerms({ ...data, ...change }))).toEqual([]);
  });
});

describe('a misbehaving peer', () => {
  it.each(['nodeSignature', 'fundingSignature'])('is ignored if its %s is invalid', async (field) => {
    const made = await opened(bobLoses);
    const { mesh, alice, bob } = made;
    await say(mesh, bob, alice, { ...attestationOf(bob, alice), [field]: new Uint8Array(64).fill(0xff) });
    expect([numRows(alice), await pays(mesh, alice, bob), mesh.problems]).toEqual([0, 'succeeded', []]);
    await reconnect(made);
    await expectAttested(mesh, alice, bob);
  });

  it('gets one verification for a flood of invalid attestations', async () => {
    const { mesh, alice, bob } = await opened(bobLoses);
    const add = vi.spyOn(alice.node.features.audit.attestations, 'add');
    await say(mesh, bob, alice, ...Array.from({ length: 100 }, () => attestationOf(alice, bob)));
    expect([add.mock.calls.length, numRows(alice), numSent(mesh, alice)]).toEqual([1, 0, 1]);
  });

  it('gets one response and causes no write with a flood of requests', async () => {
    const made = await opened();
    const { mesh, alice, bob } = made;
    await reconnect(made);
    const add = vi.spyOn(alice.node.features.audit.attestations, 'add');
    await say(mesh, bob, alice, ...Array.from({ length: 100 }, () => attestationOf(bob, alice)));
    await pays(mesh, alice, bob);
    expect([add.mock.calls.length, numSent(mesh, alice)]).toEqual([0, 2]);
  });

  it("gets nothing for another peer's channel", async () => {
    const made = await pair({ nodes: ['alice', 'bob', 'carol'] });
    const { mesh, alice, bob } = made;
    await openBetween(mesh, alice, bob, 1_000_000n, 0n);
    await reconnect(made);
    const carol = mesh.named('carol');
    await mesh.outcome(mesh.connect(carol, alice));
    await say(mesh, carol, alice, attestationOf(bob, alice));
    expect([numSent(mesh, alice), mesh.problems]).toEqual([1, []]);
  });

  it('gets nothing stored or signed for a channel that is not ready', async () => {
    const { mesh, alice, bob } = await pair();
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
    await quiet(mesh);
    await say(mesh, alice, bob, attestationOf(alice, bob));
    expect([numRows(bob), numSent(mesh, bob)]).toEqual([0, 0]);
  });
});

it('has a wire format and signed bytes that stay as they are', () => {
  const bytes = (length: number, value: number) => new Uint8Array(length).fill(value);
  const signatures = { nodeSignature: bytes(64, 2), fundingSignature: bytes(64, 3) };
  const wire = encodeMessage({ type: 'channel_attestation', channelId: bytes(32, 1), ...signatures, flags: 1 });
  expect(hexOf(wire)).toBe(`bb2f${'01'.repeat(32)}${'02'.repeat(64)}${'03'.repeat(64)}01`);

  const side = (first: number) => ({
    fundingPubkey: bytes(33, first),
    revocationBasepoint: bytes(33, first + 1),
    paymentBasepoint: bytes(33, first + 2),
    delayedPaymentBasepoint: bytes(33, first + 3),
    htlcBasepoint: bytes(33, first + 4),
    dustLimitSatoshis: 354n,
    maxHtlcValueInFlightMsat: 5_000n,
    channelReserveSatoshis: 0n,
    htlcMinimumMsat: 1n,
    toSelfDelay: 144,
    maxAcceptedHtlcs: 483,
    upfrontShutdownScript: new Uint8Array(),
  });
  const hash = attestedHash({
    chainHash: bytes(32, 1),
    channelId: bytes(32, 2),
    funding: { txid: bytes(32, 2), outputIndex: 0 },
    fundingSatoshis: 100_000n,
    isOpener: true,
    localNodeId: bytes(33, 3),
    remoteNodeId: bytes(33, 4),
    local: side(10),
    remote: { ...side(20), channelReserveSatoshis: 1_000n, maxHtlcOutputs: 30 },
  });
  expect(hexOf(hash)).toMatchInlineSnapshot(`"09601534ecdd00ada62c2233bb1b7b55e697e80a8672807d23def588d79b2883"`);
});
