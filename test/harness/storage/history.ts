/** Gives a node on files a past: two channels, payments, and copies of its folder from several moments. */
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { NodeOnFiles, type Files } from './node-on-files.ts';

export interface History {
  readonly mesh: Mesh;
  readonly bob: NodeOnFiles;
  /** In each earlier copy an HTLC of 1,000 sat is open, which has been settled since. */
  readonly earlier: { readonly running: readonly Files[]; readonly stopped: Files };
  readonly latest: { readonly killed: Files; readonly stopped: Files };
  /** These are the files of another node. */
  readonly foreign: Files;
  /** The numbers of Bob's latest commitments, by the indexes of his channels. */
  readonly numbers: ReadonlyMap<number, number>;
  /** The payment hash of the HTLC that is open in the latest files. */
  readonly heldHash: Uint8Array;
  readonly backup: string | undefined;
}

/** In the end all peers are away, and all HTLCs have expired. */
export async function historyOfBob(): Promise<History> {
  const mesh = await Mesh.create({ seed: 'files', nodes: ['alice', 'carol'], isStrict: false });
  const [alice, carol] = [mesh.named('alice'), mesh.named('carol')];
  const [bob, dave] = [new NodeOnFiles(mesh, 'bob'), new NodeOnFiles(mesh, 'dave')];
  for (const each of [bob, dave]) await each.start({});
  for (const [from, to] of [
    [alice, bob.self],
    [carol, bob.self],
    [carol, dave.self],
  ] as const)
    await mesh.outcome(mesh.openChannel(from, to, 1_000_000n, { pushMsat: 800_000_000n }));
  await mesh.runFor(1_000);
  await mesh.mine(6);
  await mesh.runFor(5_000);
  const pay = async (payee = alice): Promise<void> => {
    await mesh.outcome(mesh.pay(bob.self, payee, 20_000_000n));
    await mesh.runFor(1_000);
  };
  const hold = async (): Promise<() => Promise<void>> => {
    const { invoice, paymentHash } = await mesh.outcome(nodeApi(alice.node).holdinvoice({ amountMsat: 1_000_000n }));
    await mesh.outcome(nodeApi(bob.self.node).pay({ invoice: invoice!, timeoutSeconds: 1 }));
    await mesh.runFor(1_000);
    return async () => {
      await mesh.outcome(nodeApi(alice.node).settleinvoice({ paymentHash }));
      await mesh.runFor(1_000);
    };
  };
  const restart = async (files: Files): Promise<void> => {
    await bob.start(files);
    await mesh.until('bob has met his peers', () =>
      [...bob.self.node.channels.all()].every(({ isUsable }) => isUsable),
    );
  };
  const settle = await hold();
  const running = [bob.copy()];
  await pay(carol);
  const stopped = await bob.stop();
  await restart(stopped);
  await pay();
  running.push(bob.copy());
  await settle();
  // The next start moves the write-ahead log into the main file, and Carol's channel is in the main file alone from then on.
  await pay(carol);
  await restart(await bob.stop());
  await pay();
  await hold();
  const killed = bob.copy();
  const numbers = new Map(
    [...bob.self.node.channels.all()].map(({ index, data }) => [index, data.localCommitmentNumber]),
  );
  const [held] = [...bob.self.node.channels.all()].flatMap(({ htlcs }) => [...htlcs.rows()]);
  const { cltvExpiry: expiry, paymentHash: heldHash } = held!.details;
  const [latest, foreign] = [{ killed, stopped: await bob.stop() }, dave.copy()];
  dave.remove();
  for (const peer of [alice, carol]) peer.crash();
  mesh.chain.mine(expiry + 3 - mesh.chain.height);
  // The mempool takes nothing, so each trial finds the same chain.
  mesh.chain.embedded.setFloor(10n ** 9n);
  return { mesh, bob, earlier: { running, stopped }, latest, foreign, numbers, heldHash, backup: bob.self.backup };
}
