import { encodeMessageSignature, messageSigner } from '../../bitcoin/keys/signed-message.ts';
import type { NodeApi } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { aliasOf } from './channels/shown-channel.ts';

/** The API's methods for texts that are signed with a node's key. */
export function messagesApi(node: ApiNode): Pick<NodeApi, 'signmessage' | 'verifymessage'> {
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
