/** Tells the way to a violation in words, and takes it again with the journals that a node would write. */
import type { ExternalChannelEvent } from '../../machines/channel/events.ts';
import { encodeMessage } from '../../protocols/wire/messages.ts';
import { auditLines } from '../../src/devnet/testing/simulated/audit-lines.ts';
import { entryWords } from '../../src/lightning/channels/entry-words.ts';
import { hashState, htlcChanges, rowText, type NewEntry } from '../../src/lightning/channels/journal.ts';
import { LiveChannel } from '../../src/lightning/channels/live-channel.ts';
import type { Party } from '../harness/channel/pair.ts';
import type { Name } from '../model/commands.ts';
import { fromDisk } from './ends.ts';
import { firstPair, NAMES, type Step } from './explorer.ts';
import type { Bounds } from './worlds.ts';

const wireOf = (event: ExternalChannelEvent): Uint8Array | undefined =>
  event.type === 'message' ? encodeMessage(event.message) : undefined;

export function stepWords(step: Step): string {
  const crashed = NAMES.find((name) => step[name]?.type === 'restored');
  if (crashed !== undefined) return `${crashed} crashes and restarts`;
  if (step.alice?.type === 'disconnected') return 'the link is lost';
  if (step.alice?.type === 'connected') return 'the link is back';
  const name = NAMES.find((each) => step[each] !== undefined);
  if (name === undefined) return step.text!;
  const event = step[name]!;
  if (event.type === 'turnEnded') return `${name} signs`;
  const how = event.type === 'removeHtlc' ? `, ${event.removal.kind}` : '';
  return `${name}: ${entryWords({ event: event as never, wire: wireOf(event), signed: [] })}${how}`;
}

/** Writes each event of an end as a turn of its own. */
class Journal {
  readonly #party: Party;
  readonly #entries: NewEntry[] = [];
  #channel: LiveChannel;
  #timeMs = Date.UTC(2026, 0, 1);

  constructor(party: Party) {
    this.#party = party;
    this.#channel = LiveChannel.create(party.initialData(), party.keys, party.policy, this.#timeMs);
  }

  take(event: ExternalChannelEvent): void {
    if (event.type === 'restored') {
      const { value, data, htlcs } = this.#channel;
      const head = { length: this.#entries.length, hash: this.#entries.at(-1)!.hash, checkpoint: undefined };
      const snapshot = fromDisk({ value, data, htlcs: [...htlcs.rows()] });
      this.#channel = LiveChannel.restore(snapshot, this.#party.keys, this.#party.policy, head);
    }
    const channel = this.#channel;
    channel.send(event, wireOf(event), (this.#timeMs += 1_000));
    this.#entries.push(...channel.takeEntries(hashState(rowText(channel)), htlcChanges(channel.htlcs.takeChanges())));
  }

  /** Only a channel with a funding has an audit file. */
  get text(): string | undefined {
    const { data } = this.#channel;
    return data.funding && `${auditLines(this.#entries, data, this.#party.signer).join('\n')}\n`;
  }
}

/** Returns the audit file of each end. If a chart throws at the last step, its file ends before that. */
export function auditFiles(bounds: Bounds, steps: readonly Step[]): Record<Name, string | undefined> {
  const journals = {} as Record<Name, Journal>;
  firstPair(bounds, (pair) => {
    for (const party of [pair.alice, pair.bob]) {
      const [journal, send] = [new Journal(party), party.send.bind(party)];
      journals[party.name] = journal;
      party.send = (event) => {
        journal.take(event);
        send(event);
      };
    }
  });
  for (const [number, step] of steps.entries()) {
    try {
      for (const name of NAMES) if (step[name] !== undefined) journals[name].take(step[name]);
    } catch (error) {
      if (number < steps.length - 1) throw error;
    }
  }
  return { alice: journals.alice.text, bob: journals.bob.text };
}
