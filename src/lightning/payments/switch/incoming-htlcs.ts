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
import type { PartSender } from '../sending/part-sender.ts';
import type { HtlcUse } from './accepted-htlcs.ts';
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
  readonly parts: Pick<PartSender, 'admitsReturn'>;
  readonly interceptor: HtlcInterceptor;
  readonly currentTurn: CurrentTurn;
  readonly upstream: HtlcResponder;
  readonly maskedFailures: MaskedFailures;
  readonly directory: ChannelDirectory;
  readonly jit: (() => JitGate) | undefined;
  readonly refusesSpontaneous?: boolean | undefined;
  /** Runs `work` in a separate turn. Rejects if that turn is discarded. */
  readonly command: (work: () => void) => Promise<void>;
}

/**
 * The delays between attempts to accept an incoming payment. While other HTLCs are pending, our on-chain fee reserve
 * may be too small to cover the payment's HTLC as well. In that case we hold the payment, and check again after each
 * delay. If the fee reserve still falls short after the last delay, we fail the payment.
 *
 * We do not fail the payment right away, because an lnd payer would then avoid our node for an hour. Waiting is safe,
 * since we have not revealed the preimage.
 */
const RETRY_DELAYS_MS = [250, 500, 1_000, 2_000, 4_000, 8_000];

/** Reads the onion of each incoming HTLC, and hands the HTLC to an invoice or to a forwarding circuit. */
export class IncomingHtlcs {
  readonly #options: IncomingHtlcsOptions;
  readonly #tasks: Tasks;
  /**
   * The keys of the HTLCs whose processing we have postponed. An HTLC waits for one of two reasons:
   * - Our on-chain fee reserve cannot cover the HTLC yet.
   * - The HTLC arrived over a just-in-time channel, and we are still looking for the funding transaction.
   */
  readonly #waiting = new Set<string>();

  constructor(options: IncomingHtlcsOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
  }

  stop(): void {
    this.#tasks.stop();
  }

  /**
   * Handles an irrevocably committed HTLC. May be called repeatedly for the same HTLC, because a channel reports all
   * unresolved HTLCs again after each restart.
   */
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

  /**
   * Processes a postponed HTLC once `check` resolves or a retry delay has passed. The wait is not persisted. If the
   * node stops in the meantime, the channel reports the HTLC again after the restart.
   */
  async #takeLater(check: Promise<void> | undefined, location: HtlcLocation, htlc: HtlcDetails): Promise<void> {
    const { command, currentTurn } = this.#options;
    const key = htlcKey(location);
    // Wait until the current turn is committed. If the turn is discarded instead, we must not process the HTLC.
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

  /** Tries to process an HTLC. Returns false if the HTLC must wait until our on-chain fee reserve can cover it. */
  #take(location: HtlcLocation, htlc: HtlcDetails, mayWait: boolean): boolean {
    const { channelIndex } = location;
    const onion = this.#read(channelIndex, htlc);
    if (onion === undefined) return true;
    const { invoices, directory, circuits } = this.#options;
    const { instruction } = onion;
    const use: HtlcUse =
      instruction.type === 'receive' ? invoices.useOf({ htlc, payload: instruction.payload }) : { purpose: 'forward' };
    // A forward waits in its queue instead, unless a hook could settle it.
    const maySettle = instruction.type === 'receive' || (instruction.type === 'forward' && circuits.hook.isAttached);
    if (mayWait && maySettle && directory.isCrowdedOut(channelIndex, htlc, use, () => circuits.asked())) return false;
    const failure = this.#open(channelIndex, htlc, onion, use);
    if (failure !== undefined) this.#fail(location, onion, failure);
    return true;
  }

  /**
   * Decodes the onion of an existing forward again. Returns undefined if we no longer have the onion. That can happen
   * if the channel was rebuilt from its journal, and only the onion's digest was kept.
   */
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
   * Peels the onion of an incoming HTLC.
   *
   * If we cannot read the onion, we have no shared secret with which to encrypt an error packet. In that case, we
   * return undefined and fail the HTLC as malformed
   * (BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc").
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

  /**
   * Hands the HTLC to a forwarding circuit or an invoice, depending on the onion payload. If the payload is invalid or
   * we must reject the HTLC, returns the failure to send instead.
   */
  #open(channelIndex: number, htlc: HtlcDetails, onion: ReadOnion, use: HtlcUse): FailureMessage | undefined {
    const { replayLog, circuits, invoices, interceptor, directory } = this.#options;
    const { instruction, sharedSecret, introducedOnionHash, lastExpiry } = onion;
    const replayKey = onionReplayKey(sharedSecret);
    const isNew = replayLog.accept({ replayKey, channelIndex, id: htlc.id, cltvExpiry: lastExpiry });
    // Reject a replayed onion. The node that replayed it learns nothing from our failure message, which only the
    // original sender can decrypt.
    if (!isNew) return { type: 'temporary_node_failure' };
    if (instruction.type === 'fail') return instruction.failure;
    if (use.purpose === 'spontaneous' && this.#options.refusesSpontaneous === true)
      return unknownDetails(htlc, directory.blockHeight());
    // Fail the HTLC if the incoming channel's state forbids accepting it. For example, the channel may be shutting down
    // (BOLT 2, "Closing Initiation: shutdown"), or be over its dust exposure limit
    // (BOLT 2, "Bounding exposure to trimmed in-flight HTLCs: max_dust_htlc_exposure_msat").
    if (directory.mustRejectHtlc(channelIndex, htlc, use, () => circuits.asked()))
      return this.#rejectionFailure(instruction);
    if (this.#options.jit?.().admits(channelIndex, htlc, instruction.type === 'forward') === false)
      return this.#rejectionFailure(instruction);
    // A new just-in-time channel accepts only a payment that can cover the channel's opening fee. Fail any other HTLC
    // as an unknown payment. Some wallets send a probe before paying, and this failure tells them that the probe
    // reached us.
    if (this.#options.jit?.().isPayable(channelIndex, htlc.paymentHash) === false)
      return unknownDetails(htlc, directory.blockHeight());
    if (
      instruction.type === 'receive' &&
      !this.#options.parts.admitsReturn(channelIndex, htlc.paymentHash, sharedSecret)
    )
      return channelFailure(new Uint8Array());
    if (interceptor.wants(htlc))
      interceptor.keep(channelIndex, htlc, () => this.#failIntercepted(channelIndex, htlc, onion));
    else if (instruction.type === 'receive')
      invoices.arrived({ channelIndex, htlc, payload: instruction.payload, sharedSecret });
    else circuits.forward({ channelIndex, htlc, next: instruction.next, sharedSecret, introducedOnionHash });
    return undefined;
  }

  /**
   * Fails an intercepted HTLC. If we are the payee, we report an unknown payment. Otherwise we pretend that the
   * outgoing channel is full.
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
   * Returns the failure to send when we reject an HTLC because of the incoming channel's state. BOLT 4 has no failure
   * code for this case. `temporary_node_failure` comes closest, but an lnd payer reacts to that code by avoiding all
   * our channels for an hour. We therefore use that code only if we are the final hop. For a forward, we blame the
   * outgoing channel instead.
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
