import { randomBytes } from 'node:crypto';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { maxOf } from '../../../protocols/units.ts';
import { ApiError } from '../../../src/api/errors.ts';
import type { Input, Output } from '../../../src/features/all/contract.ts';
import { exampleOutput } from '../api/fake-node.ts';

type NodeStream = Output<'acceptstream'>;

/** The stream channels of a node that believes what a paywall tells it. */
export class FakeStreams {
  terms: Output<'streamterms'> = {
    ...exampleOutput('streamterms'),
    blockHeight: 1_000,
    payeePoint: hexOf(secp256k1.publicKey(randomBytes(32))),
  };
  /** The channels as a paywall hears of them. Tests change their state here. */
  readonly channels = new Map<string, NodeStream>();
  /** The channels whose output is not there. */
  readonly spent = new Set<string>();
  /** New channels begin in this state. */
  firstState: NodeStream['state'] = 'open';
  /** The channels that the paywall has had closed, by their totals. */
  readonly closed = new Map<string, bigint>();

  /** False for a node of a version that does not keep what was spent, and refuses to hear of it. */
  keepsSpent = true;
  /** The signatures over the highest totals. */
  readonly #signatures = new Map<string, string>();

  /** Changes what the node says of a channel. */
  set(channel: string, change: Partial<NodeStream>): void {
    const stream = this.channels.get(channel);
    if (stream === undefined) throw new Error('the node does not know this channel');
    this.channels.set(channel, { ...stream, ...change });
  }

  accept({ channel, capacitySat, expiryHeight, totalMsat, signature, shop }: Input<'acceptstream'>): NodeStream {
    if (capacitySat < this.terms.minCapacitySat) throw new ApiError('refused', 'stream_terms', 'too few coins');
    if (this.spent.has(channel)) throw new ApiError('refused', 'stream_unfunded', 'no such output');
    const before = this.channels.get(channel);
    const stream = before ?? {
      ...exampleOutput('acceptstream'),
      channel,
      capacitySat,
      expiryHeight,
      peer: shop,
      paidMsat: totalMsat,
      state: this.firstState,
      ...(this.keepsSpent && { spentMsat: 0n }),
    };
    return this.#keep(stream, totalMsat, signature);
  }

  report({ streams }: Input<'reportstreams'>): Output<'reportstreams'> {
    return { streams: streams.flatMap((stream) => this.#hear(stream)) };
  }

  #hear({ channel, totalMsat, signature, spentMsat, close }: Input<'reportstreams'>['streams'][number]): NodeStream[] {
    if (!this.keepsSpent && spentMsat !== undefined) throw new ApiError('invalid', 'invalid_request', 'unknown field');
    const before = this.channels.get(channel);
    if (before === undefined) return [];
    if (close === true) this.closed.set(channel, totalMsat);
    const stream = {
      ...before,
      paidMsat: close === true ? totalMsat : maxOf(totalMsat, before.paidMsat),
      ...(spentMsat !== undefined && { spentMsat: maxOf(spentMsat, before.spentMsat ?? 0n) }),
      ...(close === true && { state: 'closing' as const, reason: 'asked' as const }),
    };
    return [this.#keep(stream, totalMsat, signature)];
  }

  #keep(stream: NodeStream, totalMsat: bigint, signature: string): NodeStream {
    const { channel, paidMsat } = stream;
    this.channels.set(channel, stream);
    if (totalMsat === paidMsat) this.#signatures.set(channel, signature);
    return this.keepsSpent && totalMsat < paidMsat ? { ...stream, signature: this.#signatures.get(channel) } : stream;
  }
}
