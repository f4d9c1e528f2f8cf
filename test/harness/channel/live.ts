/** Gives the states of `scenes` as stored snapshots and as live channels. */
import { snapshotOf, type ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { defaultPolicy } from '../../../machines/channel/policy.ts';
import { decodeJson, encodeJson } from '../../../protocols/json.ts';
import type { Signer } from '../../../src/bitcoin/keys/signer-api.ts';
import type { JournalHead } from '../../../src/lightning/channels/journal.ts';
import { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { scenes, type Scene } from './states.ts';

const played = new Map<string, Scene>();

/** The scene is shared, so it must not be changed. */
export function sceneOf(name: string): Scene {
  const scene = played.get(name) ?? scenes[name]!();
  played.set(name, scene);
  return scene;
}

export function storedAt(name: string): { readonly snapshot: ChannelSnapshot; readonly signer: Signer } {
  const { pair, victim } = sceneOf(name);
  const { actor, signer } = pair[victim];
  return { snapshot: decodeJson(encodeJson(snapshotOf(actor))) as ChannelSnapshot, signer };
}

export const HEAD: JournalHead = { length: 5, hash: new Uint8Array(32), checkpoint: undefined };

/** The channel keeps the scene's connection. Its journal has five entries. */
export function liveAt(name: string): LiveChannel {
  const { snapshot, signer } = storedAt(name);
  const keys = { node: signer.node, channel: signer.channel(0), onchain: signer.onchain };
  const channel = LiveChannel.restore(snapshot, keys, defaultPolicy, HEAD);
  channel.rollBack(snapshot, HEAD);
  return channel;
}
