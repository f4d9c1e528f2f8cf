/** Opens the victim's channels once in a process, and keeps the result as an image from which lives begin. */
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { p2tr } from '../../../../protocols/crypto/taproot.ts';
import type { Sat } from '../../../../protocols/units.ts';
import { imageOf, type DatabaseImage } from '../../../adapters/sqlite/database-image.ts';
import { MIN_HTLC_OUTPUTS } from '../../../lightning/fees/htlc-slots.ts';
import { optionsOf } from '../in-process/node-options.ts';
import type { ChainImage } from '../simulated/chain.ts';
import { Mesh } from '../simulated/mesh.ts';
import type { MeshNode } from '../simulated/node.ts';
import { signerOf } from '../simulated/signers.ts';
import { ELSEWHERE } from '../simulated/splices.ts';
import { drainingTransaction } from '../simulated/wallets.ts';
import { PURSE_OUTPUT } from './purse.ts';

export const VICTIM = 'bob';
export const NEIGHBOURS = ['alice', 'carol', 'dave'] as const;
export type NeighbourName = (typeof NEIGHBOURS)[number];

/** Each of the three channels is opened by either side. */
export const NUM_LAYOUTS = 8;
const CAPACITIES_SAT = [300_000n, 1_000_000n, 4_000_000n, 1_000_000n];
export const MAX_COINS = 6;
const PURSE_COINS = 64;
const PURSE_COIN_SAT = 50_000_000n;

export interface Layout {
  readonly layout: number;
  /** The channels with these neighbours have zero-fee commitments. */
  readonly zeroFee?: readonly NeighbourName[] | undefined;
  /** Neighbours that open a channel give the victim none of it, so their first commitment has no output of the victim. */
  readonly isUnpushed?: boolean | undefined;
  /** The victim accepts the fewest HTLC outputs, as a small wallet does. Otherwise it accepts all that the format allows. */
  readonly hasFewSlots?: boolean | undefined;
}

export interface ChannelLayout {
  readonly name: NeighbourName;
  readonly capacitySat: Sat;
  readonly isOpener: boolean;
}

/** The victim has three channels, as a rule with half of each on its side, and an empty wallet. */
export interface Opening {
  readonly timeMs: number;
  readonly chain: ChainImage;
  readonly database: DatabaseImage;
  /** The victim's wallet has given these out, for the coins of a life. */
  readonly scripts: readonly Uint8Array[];
  /** The victim's wallet watches these. */
  readonly taprootScripts: readonly Uint8Array[];
  /** Each neighbour's end of its channel. */
  readonly channels: ReadonlyMap<NeighbourName, ChannelSnapshot>;
}

export const channelsOf = (layout: number): ChannelLayout[] =>
  NEIGHBOURS.map((name, index) => ({
    name,
    capacitySat: CAPACITIES_SAT[(index + layout + (layout >> 2)) % CAPACITIES_SAT.length] ?? 0n,
    isOpener: ((layout >> index) & 1) === 1,
  }));

/** Gives a node the settings of a daemon whose owner has set nothing but the type and the slots of its channels. */
function withDefaults(node: MeshNode, zeroFee: readonly string[], hasFewSlots: boolean): MeshNode {
  // The victim asks for the type if any neighbour takes it, and only those that are named can.
  const takesZeroFee = node.name === VICTIM ? zeroFee.length > 0 : zeroFee.includes(node.name);
  node.options = {
    ...optionsOf({ name: node.name, channel: { maxAcceptedHtlcs: defaultPolicy.maxAcceptedHtlcs } }),
    ...(hasFewSlots &&
      node.name === VICTIM && { channelPolicy: { ...defaultPolicy, maxHtlcOutputs: MIN_HTLC_OUTPUTS } }),
    ...(zeroFee.length > 0 && { opensZeroFee: takesZeroFee, relaysZeroFee: () => takesZeroFee }),
  };
  return node;
}

const openings = new Map<string, Promise<Opening>>();

export function openingOf({ layout, zeroFee = [], isUnpushed = false, hasFewSlots = false }: Layout): Promise<Opening> {
  const key = [layout, isUnpushed, hasFewSlots, ...zeroFee].join();
  const opening = openings.get(key) ?? open(layout, zeroFee, isUnpushed, hasFewSlots);
  openings.set(key, opening);
  return opening;
}

async function open(
  layout: number,
  zeroFee: readonly string[],
  isUnpushed: boolean,
  hasFewSlots: boolean,
): Promise<Opening> {
  const nodes = [VICTIM, ...NEIGHBOURS];
  const mesh = new Mesh({ seed: `layout ${layout}`, nodes, chainBackend: 'bitcoind', hasBlockNotices: true });
  try {
    const victim = mesh.named(VICTIM);
    for (const node of mesh.nodes) withDefaults(node, zeroFee, hasFewSlots).start();
    await mesh.until('all are up', () => mesh.nodes.every(({ isReady }) => isReady));
    const coinsOf = ({ node }: MeshNode) =>
      Array.from({ length: MAX_COINS }, () => ({ script: node.wallet.newAddress().script, amountSat: 5_000_000n }));
    const purse = Array.from({ length: PURSE_COINS }, () => ({ script: PURSE_OUTPUT, amountSat: PURSE_COIN_SAT }));
    mesh.chain.fund([...mesh.nodes.flatMap(coinsOf), ...purse]);
    await mesh.everybodySees();
    for (const { name, capacitySat, isOpener } of channelsOf(layout)) {
      const [from, to] = isOpener ? [mesh.named(name), victim] : [victim, mesh.named(name)];
      const pushMsat = isOpener && isUnpushed ? 0n : capacitySat * 500n;
      await mesh.outcome(mesh.openChannel(from, to, capacitySat, { pushMsat, announce: false }));
    }
    await mesh.runFor(1_000);
    await mesh.mine(6);
    await mesh.runFor(1_000);
    mesh.chain.mineOnly([drainingTransaction(victim, ELSEWHERE)]);
    await mesh.everybodySees();
    await mesh.runFor(1_000);
    const channels = new Map(NEIGHBOURS.map((name) => [name, snapshotOf(mesh.named(name))]));
    const scripts = coinsOf(victim).map(({ script }) => script);
    const taprootScripts = scripts.map((_, index) =>
      p2tr(signerOf(VICTIM).onchain.publicKey({ chain: 0, index: index >> 1, isTaproot: true })),
    );
    await mesh.outcome(victim.stop());
    return {
      timeMs: mesh.clock.now(),
      chain: mesh.chain.image(),
      database: imageOf(victim.database),
      scripts,
      taprootScripts,
      channels,
    };
  } finally {
    mesh.end();
  }
}

function snapshotOf({ node, name }: MeshNode): ChannelSnapshot {
  const [channel] = node.channels.all();
  if (channel?.isUsable !== true) throw new Error(`the channel of ${name} did not open`);
  return { value: channel.value, data: channel.data, htlcs: [] };
}
