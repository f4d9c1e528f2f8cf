import { equals } from 'uint8arrays/equals';
import type { NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { StaticKey } from '../../../protocols/noise/handshake.ts';
import { batch, frameJoiner, framesOf, reply, type Answer } from '../../../protocols/signer/messages.ts';
import { decode, encode } from '../../../protocols/wire/codec.ts';
import type { Logger } from '../../common/logging.ts';
import type { ConnectionHandlers, TowerConnection } from '../../lightning/network/tower-transport.ts';
import type { TowerListener, TowerTransport } from '../../lightning/network/tower-transport.ts';
import type { ValidatingSigner } from './validating-signer.ts';

export interface SignerServerOptions {
  readonly transport: TowerTransport;
  readonly address: NodeAddress;
  readonly key: StaticKey;
  /** The public key of `runnel signer status` and `runnel signer close`, whose secret never leaves this machine. */
  readonly ownerKey?: Uint8Array;
  readonly logger: Logger;
}

/**
 * Serves the node and the owner over BOLT 8, and nobody else. The node has one connection and one batch at a time, so
 * it cannot keep the signer from reading blocks.
 */
export function serveSigner(signer: ValidatingSigner, options: SignerServerOptions): Promise<TowerListener> {
  const { transport, address, key, ownerKey, logger } = options;
  let node: TowerConnection | undefined;
  let working: Promise<unknown> = Promise.resolve();
  const send = (connection: TowerConnection, answers: readonly Answer[] | undefined, hasStatus: boolean): void => {
    const { ledger } = signer.context;
    const remaining = { remainingMsat: ledger.remaining('payments'), remainingCoverMsat: ledger.remainingCoverMsat };
    connection.send(
      framesOf(encode(reply, { answers, ...remaining, status: hasStatus ? signer.status() : undefined })),
    );
  };
  let isStatusDue = false;
  let isBusy = false;
  // While a batch is being handled, the status would show changes that are not on disk. It then goes with the answers.
  signer.onStatus = () => {
    if (isBusy) isStatusDue = true;
    else if (node !== undefined) send(node, undefined, true);
  };
  const serve = (connection: TowerConnection, isOwner: boolean): ConnectionHandlers => {
    const join = frameJoiner();
    return {
      onMessage(frame) {
        const message = join(frame);
        if (message === undefined) return undefined;
        const requests = decode(batch, message);
        const answered = working.then(async () => {
          if (!isOwner && connection !== node) return;
          isBusy = true;
          const answers = await signer.answer(requests, isOwner).finally(() => (isBusy = false));
          send(connection, answers, isStatusDue || requests.length === 0 || requests[0]?.type === 'channels');
          isStatusDue &&= isOwner;
        });
        working = answered.catch(() => {});
        return answered;
      },
      onEnd(reason) {
        if (connection !== node) return;
        node = undefined;
        logger.warn(`the node has disconnected (${reason}): the signer goes on watching the chain`);
      },
    };
  };
  return transport.listen(address, {
    keys: () => [key],
    onConnection(connection, _key, clientKey) {
      if (ownerKey !== undefined && equals(clientKey, ownerKey)) return serve(connection, true);
      if (!equals(clientKey, signer.context.keys.node.nodeId)) {
        void connection.close();
        return { onMessage: () => {}, onEnd: () => {} };
      }
      void node?.close();
      node = connection;
      logger.info('the node has connected');
      return serve(connection, false);
    },
  });
}
