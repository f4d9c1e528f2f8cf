import { randomBytes } from 'node:crypto';
import * as ldk from 'lightningdevkit';
import type { Sat } from '../../../../protocols/units.ts';
import { hex, keep, some, unwrap } from './library.ts';
import type { Managers } from './managers.ts';

/** An inbox holds what one peer has sent and the node has not read. */
interface Inbox {
  readonly descriptor: ldk.SocketDescriptor;
  readonly data: Uint8Array[];
}

/** Accepts every channel and claims every payment. The node works only when it is given a turn. */
export class LdkNode {
  readonly manager: ldk.ChannelManager;
  readonly peers: ldk.PeerManager;
  readonly id: Uint8Array;
  readonly inboxes: Inbox[] = [];
  hasWork = true;
  hasForwards = false;
  funding: Uint8Array = new Uint8Array();
  onSent: (paymentId: string) => void = () => {};
  onFailed: (paymentId: string, reason: ldk.PaymentFailureReason) => void = () => {};
  readonly #events: ldk.Event[] = [];
  readonly #source: ldk.EventsProvider;
  readonly #handler: ldk.EventHandler;

  constructor({ manager, peers }: Managers) {
    this.manager = manager;
    this.peers = peers;
    this.#source = keep(this.manager.as_EventsProvider());
    this.#handler = keep(
      ldk.EventHandler.new_impl({
        handle_event: (event) => {
          this.#events.push(event);
          return ldk.Result_NoneReplayEventZ.constructor_ok();
        },
      }),
    );
    this.id = this.manager.get_our_node_id();
  }

  turn(): void {
    this.hasWork = false;
    for (const inbox of this.inboxes) {
      for (const data of inbox.data.splice(0)) unwrap('a message', this.peers.read_event(inbox.descriptor, data));
    }
    this.#handleEvents();
    this.peers.process_events();
  }

  #handleEvents(): void {
    for (;;) {
      this.#source.process_pending_events(this.#handler);
      if (this.#events.length === 0) return;
      for (const event of this.#events.splice(0)) this.#handle(event);
    }
  }

  forward(): void {
    this.hasForwards = false;
    this.manager.process_pending_htlc_forwards();
    this.hasWork = true;
  }

  #handle(event: ldk.Event): void {
    if (event instanceof ldk.Event_PendingHTLCsForwardable) this.hasForwards = true;
    else if (event instanceof ldk.Event_PaymentClaimable) this.manager.claim_funds(some(event.purpose.preimage()));
    else if (event instanceof ldk.Event_PaymentSent) this.onSent(hex(some(event.payment_id)));
    else if (event instanceof ldk.Event_PaymentFailed) this.onFailed(hex(event.payment_id), some(event.reason));
    else if (event instanceof ldk.Event_OpenChannelRequest) {
      unwrap(
        'a channel',
        this.manager.accept_inbound_channel(event.temporary_channel_id, event.counterparty_node_id, 0n),
      );
    } else if (event instanceof ldk.Event_FundingGenerationReady) {
      this.funding = fundingTransaction(event.output_script, event.channel_value_satoshis);
      unwrap(
        'the funding',
        this.manager.funding_transaction_generated(
          event.temporary_channel_id,
          event.counterparty_node_id,
          this.funding,
        ),
      );
    } else if (event instanceof ldk.Event_ChannelClosed)
      throw new Error(`a channel is closed: ${event.reason.to_str()}`);
  }
}

/** Makes a segwit transaction with one output. Its input is made up, since LDK asks no chain. */
function fundingTransaction(script: Uint8Array, valueSat: Sat): Uint8Array {
  const value = Buffer.alloc(8);
  value.writeBigUInt64LE(valueSat);
  return new Uint8Array(
    Buffer.concat([
      Buffer.from('02000000000101', 'hex'),
      randomBytes(32),
      Buffer.from('0000000000fdffffff01', 'hex'),
      value,
      Buffer.of(script.length),
      script,
      Buffer.from('01010100000000', 'hex'),
    ]),
  );
}
