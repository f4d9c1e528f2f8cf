import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { channelFailure } from '../../../../machines/forwarding/rules.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import { unknownDetails } from '../../../../machines/invoice/rules.ts';
import { OnionError } from '../../../../protocols/onion/errors.ts';
import { failureCode, type FailureMessage } from '../../../../protocols/onion/failures.ts';
import { isPlaceholder } from '../../../../protocols/onion/placeholder.ts';
import { onionReplayKey } from '../../../../protocols/onion/replay.ts';
import type { NodeSigner } from '../../../bitcoin/keys/signer-api.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { Circuits } from '../forwarding/circuits.ts';
import type { ForwardRequest } from '../forwarding/live-circuit.ts';
import { outgoingChannel } from '../forwarding/outgoing-channel.ts';
import type { InvoiceRegistry } from '../receiving/invoice-registry.ts';
import type { JitGate } from '../receiving/jit-gate.ts';
import type { CurrentTurn } from './current-turn.ts';
import type { ChannelDirectory } from './directory.ts';
import type { HtlcInterceptor } from './htlc-interceptor.ts';
import { htlcKey } from './htlc-key.ts';
import type { HtlcResponder } from './htlc-responder.ts';
import type { MaskedFailures } from './masked-failures.ts';
import { readOnion, type Instruction, type ReadOnion } from './onion-reader.ts';
import type { OnionReplayLog } from './onion-replay-log.ts';

export interface IncomingHtlcsOptions {
  readonly signer: Pick<NodeSigner, 'ecdh' | 'nodeId'>;
  readonly clock: Clock;
  readonly replayLog: OnionReplayLog;
  readonly circuits: Circuits;
  readonly invoices: InvoiceRegistry;
  readonly interceptor: HtlcInterceptor;
  readonly currentTurn: CurrentTurn;
  readonly upstream: HtlcResponder;
  readonly maskedFailures: MaskedFailures;
  readonly directory: ChannelDirectory;
  readonly jit: (() => JitGate) | undefined;
  /** Runs `work` in a separate turn. Rejects if that turn is discarded. */
  readonly command: (work: () => void) => Promise<void>;
}

/**
 * Our on-chain fee reserve may be unable to cover an incoming payment until other HTLCs settle. We retry such a payment
 * after each of these delays. After the last delay, the payment is failed. We wait because lnd avoids this node for an
 * hour after a failure. Waiting is safe, since we have not revealed the preimage.
 */
const RETRY_DELAYS_MS = [250, 500, 1_000, 2_000, 4_000, 8_000];

/** Reads the onion of each received HTLC, and gives the HTLC to the actor that it concerns. */
export class IncomingHtlcs {
  readonly #options: IncomingHtlcsOptions;
  readonly #tasks: Tasks;
  /**
   * The waiting HTLCs. Each waits until the fee reserve can cover it, or until we find the funding transaction of its
   * just-in-time channel.
   */
  readonly #waiting = new Set<string>();

  constructor(options: IncomingHtlcsOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
  }

  stop(): void {
    this.#tasks.stop();
  }

  /** Handles an irrevocably committed HTLC. The channel reports it again after each restart, until it is resolved. */
  receive(channelIndex: number, htlc: HtlcDetails): void {
    const { circuits, invoices, interceptor, maskedFailures, upstream } = this.#options;
    const location = { channelIndex, id: htlc.id };
    if (circuits.received(location, () => this.#forwardOf(channelIndex, htlc))) return;
    if (invoices.received(location) || maskedFailures.has(location)) return;
    if (interceptor.has(location)) return;
    if (this.#waiting.size > 0 && this.#waiting.has(htlcKey(location))) return;
    upstream.received(location);
    const check = this.#options.jit?.().fundingCheck(channelIndex, htlc);
    if (check !== undefined || !this.#take(location, htlc, true)) void this.#takeLater(check, location, htlc);
  }

  ended(location: HtlcLocation): void {
    if (this.#waiting.size > 0) this.#waiting.delete(htlcKey(location));
  }

  /** If the node stops meanwhile, the channel reports the HTLC again after the next start. */
  async #takeLater(check: Promise<void> | undefined, location: HtlcLocation, htlc: HtlcDetails): Promise<void> {
    const { command, currentTurn } = this.#options;
    const key = htlcKey(location);
    // Wait for the commit, since an HTLC from a discarded turn must not be processed.
    await new Promise<void>((resolve) => currentTurn.afterCommit(resolve));
    if (this.#waiting.has(key)) return;
    this.#waiting.add(key);
    try {
      for (const [retry, delayMs] of RETRY_DELAYS_MS.entries()) {
        await (retry === 0 && check !== undefined ? check : this.#tasks.sleep(delayMs));
        if (this.#tasks.isStopped) return;
        const mayWait = retry < RETRY_DELAYS_MS.length - 1;
        await command(() => {
          if (this.#waiting.has(key) && this.#take(location, htlc, mayWait)) this.#waiting.delete(key);
        });
        if (!this.#waiting.has(key)) return;
      }
    } catch {
      this.#waiting.delete(key);
      await command(() => this.receive(location.channelIndex, htlc)).catch(() => {});
    }
  }

  /** Returns false if the HTLC has to wait. */
  #take(location: HtlcLocation, htlc: HtlcDetails, mayWait: boolean): boolean {
    const { channelIndex } = location;
    const onion = this.#read(channelIndex, htlc);
    if (onion === undefined) return true;
    if (mayWait && onion.instruction.type === 'receive' && this.#options.directory.isCrowdedOut(channelIndex, htlc))
      return false;
    const failure = this.#open(channelIndex, htlc, onion);
    if (failure !== undefined) this.#fail(location, onion, failure);
    return true;
  }

  /** Decodes a forward's onion again. A channel that was rebuilt from its journal may have only the onion's digest. */
  #forwardOf(channelIndex: number, htlc: HtlcDetails): ForwardRequest | undefined {
    if (isPlaceholder(htlc.onionRoutingPacket)) return undefined;
    const { instruction, sharedSecret, introducedOnionHash } = readOnion(htlc, this.#options.signer);
    if (instruction.type !== 'forward') return undefined;
    return { channelIndex, htlc, next: instruction.next, sharedSecret, introducedOnionHash };
  }

  #fail(location: HtlcLocation, { sharedSecret, introducedOnionHash }: ReadOnion, failure: FailureMessage): void {
    const { upstream, maskedFailures } = this.#options;
    if (introducedOnionHash === undefined) upstream.fail(location, sharedSecret, failure);
    else maskedFailures.fail(location, sharedSecret, introducedOnionHash);
  }

  /**
   * BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc": peels the onion.
   * A node that cannot read an onion has no key for an error packet, so it reports the HTLC as malformed.
   */
  #read(channelIndex: number, htlc: HtlcDetails): ReadOnion | undefined {
    try {
      return readOnion(htlc, this.#options.signer);
    } catch (error) {
      if (!(error instanceof OnionError)) throw error;
      const { failure } = error;
      const removal = {
        kind: 'malformed',
        sha256OfOnion: failure.sha256OfOnion,
        failureCode: failureCode(failure),
      } as const;
      this.#options.currentTurn.removeHtlc({ channelIndex, id: htlc.id }, removal);
      return undefined;
    }
  }

  /** Gives the HTLC to a circuit or an invoice, as its payload says. Returns a failure if the payload is not valid. */
  #open(channelIndex: number, htlc: HtlcDetails, onion: ReadOnion): FailureMessage | undefined {
    const { replayLog, circuits, invoices, interceptor, directory } = this.#options;
    const { instruction, sharedSecret, introducedOnionHash, lastExpiry } = onion;
    const replayKey = onionReplayKey(sharedSecret);
    const isNew = replayLog.accept({ replayKey, channelIndex, id: htlc.id, cltvExpiry: lastExpiry });
    // A replayed onion. Only the original sender can decrypt this failure, so the replaying node learns nothing.
    if (!isNew) return { type: 'temporary_node_failure' };
    if (instruction.type === 'fail') return instruction.failure;
    // BOLT 4 specifies `invalid_onion_payload` for the unknown record, but lnd then avoids this node for all payments.
    if (instruction.type === 'amp') return unknownDetails(htlc, directory.blockHeight());
    // BOLT 2, "Closing Initiation: shutdown" and "Bounding exposure to trimmed in-flight HTLCs:
    // max_dust_htlc_exposure_msat".
    if (directory.mustRejectHtlc(channelIndex, htlc, instruction.type === 'forward', () => circuits.asked()))
      return this.#rejectionFailure(instruction);
    if (this.#options.jit?.().admits(channelIndex, htlc, instruction.type === 'forward') === false)
      return this.#rejectionFailure(instruction);
    // A wallet that probes before paying interprets this failure as a successful probe.
    if (this.#options.jit?.().isPayable(channelIndex, htlc.paymentHash) === false)
      return unknownDetails(htlc, directory.blockHeight());
    if (interceptor.wants(htlc))
      interceptor.keep(channelIndex, htlc, () => this.#failIntercepted(channelIndex, htlc, onion));
    else if (instruction.type === 'receive')
      invoices.arrived({ channelIndex, htlc, payload: instruction.payload, sharedSecret });
    else circuits.forward({ channelIndex, htlc, next: instruction.next, sharedSecret, introducedOnionHash });
    return undefined;
  }

  /**
   * Fails an intercepted HTLC: as an unknown payment if we are the payee, otherwise as if the next channel were full.
   */
  #failIntercepted(channelIndex: number, htlc: HtlcDetails, onion: ReadOnion): void {
    const { id, amountMsat } = htlc;
    const failure =
      onion.instruction.type === 'receive'
        ? unknownDetails({ amountMsat }, this.#options.directory.blockHeight())
        : this.#rejectionFailure(onion.instruction);
    this.#fail({ channelIndex, id }, onion, failure);
  }

  /**
   * Returns the failure for an HTLC that is rejected because of its incoming channel. BOLT 4 has no code for this case.
   * `temporary_node_failure` comes closest, but makes lnd avoid all our channels for an hour. We therefore use that
   * code only if we are the final hop. For a forward, we blame the outgoing channel instead.
   */
  #rejectionFailure(instruction: Instruction): FailureMessage {
    if (instruction.type !== 'forward') return { type: 'temporary_node_failure' };
    const { directory, circuits } = this.#options;
    const { shortChannelId, channel } = outgoingChannel(directory, instruction.next);
    if (channel === undefined)
      return circuits.held.wants(instruction.next) ? channelFailure(new Uint8Array()) : { type: 'unknown_next_peer' };
    return channelFailure(directory.channelUpdate(channel.channelIndex, shortChannelId));
  }
}
