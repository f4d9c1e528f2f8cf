/** LDK's `OnionMessenger`, with a handler that takes content of any type. */
import * as ldk from 'lightningdevkit';
import { bytesOf } from '../../../protocols/hex.ts';
import type { RawRecord } from '../../../protocols/wire/tlv.ts';
import { present, unwrap } from './library.ts';

export interface LdkMessageParts {
  readonly keys: ldk.KeysManager;
  readonly manager: ldk.ChannelManager;
  readonly graph: ldk.NetworkGraph;
  readonly logger: ldk.Logger;
}

export class LdkMessages {
  readonly messenger: ldk.OnionMessenger;
  /** The contents that have arrived, other than those of BOLT 12. */
  readonly heard: RawRecord[] = [];
  /** What this function returns for a content goes back over its reply path. */
  answer: (content: RawRecord) => RawRecord | undefined = () => undefined;
  readonly #parts: LdkMessageParts;
  /** What the library holds weakly, or by a pointer. */
  readonly #held: unknown[] = [];

  constructor(parts: LdkMessageParts) {
    const { keys, manager, graph, logger } = parts;
    this.#parts = parts;
    const router = ldk.DefaultMessageRouter.constructor_new(graph, keys.as_EntropySource());
    const ignored = ldk.IgnoringMessageHandler.constructor_new();
    const custom = ldk.CustomOnionMessageHandler.new_impl({
      read_custom_message: (type, value) =>
        ldk.Result_COption_OnionMessageContentsZDecodeErrorZ.constructor_ok(
          ldk.Option_OnionMessageContentsZ.constructor_some(this.#contents({ type, value })),
        ),
      handle_custom_message: (message, _context, responder) => {
        const content = { type: message.tlv_type(), value: message.write() };
        this.heard.push(content);
        const answer = responder && present(responder) && this.answer(content);
        const Response = ldk.Option_C2Tuple_OnionMessageContentsResponseInstructionZZ;
        if (!answer) return Response.constructor_none();
        return Response.constructor_some(
          ldk.TwoTuple_OnionMessageContentsResponseInstructionZ.constructor_new(
            this.#contents(answer),
            responder.respond(),
          ),
        );
      },
      release_pending_custom_messages: () => [],
    });
    this.#held.push(router, ignored, custom);
    this.messenger = ldk.OnionMessenger.constructor_new(
      keys.as_EntropySource(),
      keys.as_NodeSigner(),
      logger,
      manager.as_NodeIdLookUp(),
      router.as_MessageRouter(),
      manager.as_OffersMessageHandler(),
      ignored.as_AsyncPaymentsMessageHandler(),
      ignored.as_DNSResolverMessageHandler(),
      custom,
    );
  }

  /** Sends to a `blinded_path` that begins at a peer, with a reply path of LDK's choice. LDK searches for no way. */
  send(path: Uint8Array, content: RawRecord): void {
    const to = ldk.Destination.constructor_blinded_path(
      unwrap('a path', ldk.BlindedMessagePath.constructor_read(path)),
    );
    const how = ldk.MessageSendInstructions.constructor_with_reply_path(to, context());
    unwrap('a message', this.messenger.send_onion_message(this.#contents(content), how));
  }

  /** Makes a `blinded_path` through a peer to this node. It names both the peer and this node by their channel. */
  compactPath(peer: string, shortChannelId: bigint): Uint8Array {
    const { keys, manager, graph } = this.#parts;
    const hop = ldk.MessageForwardNode.constructor_new(bytesOf(peer), ldk.Option_u64Z.constructor_some(shortChannelId));
    const made = ldk.BlindedMessagePath.constructor_new(
      [hop],
      manager.get_our_node_id(),
      context(),
      keys.as_EntropySource(),
    );
    const path = unwrap<ldk.BlindedMessagePath>('a path', made);
    const view = graph.read_only();
    path.use_compact_introduction_node(view);
    view.free();
    return path.write();
  }

  #contents({ type, value }: RawRecord): ldk.OnionMessageContents {
    const contents = ldk.OnionMessageContents.new_impl({
      tlv_type: () => type,
      msg_type: () => 'test',
      write: () => value,
      debug_str: () => 'test',
    });
    this.#held.push(contents);
    return contents;
  }
}

const context = (): ldk.MessageContext => ldk.MessageContext.constructor_custom(Uint8Array.of(1));
