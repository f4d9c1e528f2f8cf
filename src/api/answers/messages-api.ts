import type { NodeId } from '../../../protocols/units.ts';
import { encodeMessageSignature, messageSigner } from '../../bitcoin/keys/signed-message.ts';
import type { NodeSigner } from '../../bitcoin/keys/signer-api.ts';
import type { ChannelGraph } from '../../lightning/routing/graph/channel-graph.ts';
import type { NodeApi } from '../contract.ts';
import { aliasOf } from './channels/shown-channel.ts';
import type { NodeNames } from './reads.ts';

/** The parts of a node that these methods use. */
export interface MessagesApiParts extends NodeNames {
  readonly nodeId: NodeId;
  readonly options: { readonly signer: { readonly node: Pick<NodeSigner, 'signMessage'> } };
  readonly graph: Pick<ChannelGraph, 'hasNode'>;
}

/** The API's methods for texts that are signed with a node's key. */
export function messagesApi(node: MessagesApiParts): Pick<NodeApi, 'signmessage' | 'verifymessage'> {
  return {
    signmessage: async ({ message }) => ({
      signature: encodeMessageSignature(node.options.signer.node.signMessage(message)),
    }),
    verifymessage: async ({ message, signature, nodeId }) => {
      const signer = messageSigner(message, signature);
      // Some key belongs to almost every signature, so a key that nobody expects proves nothing.
      if (signer === undefined) return { valid: false };
      const valid = nodeId === undefined ? signer === node.nodeId || node.graph.hasNode(signer) : signer === nodeId;
      const alias = aliasOf(node, signer);
      return { valid, nodeId: signer, ...(alias !== undefined && { alias }) };
    },
  };
}
