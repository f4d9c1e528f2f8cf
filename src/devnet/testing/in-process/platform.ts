import { randomBytes } from 'node:crypto';
import { hexOf } from '../../../../protocols/hex.ts';
import { httpSender } from '../../../adapters/webhooks/http-sender.ts';
import { examine } from '../../../daemon/doctor/examine.ts';
import type { WebhookSender } from '../../../features/webhooks/webhook-sender.ts';
import { writeTopology } from '../../topology/file.ts';
import { writeMeshFile } from '../mesh-file.ts';
import { ApiPort } from './api-port.ts';
import type { LndPort } from './lnd-port.ts';
import type { NodeLife } from './node-life.ts';
import { MeshNostr } from './nostr.ts';
import type { Pace } from './pace.ts';

const send = httpSender();

/**
 * Posts the webhooks of a node in this process. From a failed attempt on, the receiver counts as somebody who waits.
 * Otherwise the clock of a mesh with a seed would stand still, and a test that watches its receiver would get no retry.
 */
function meshSender(paceNow: () => Pace): WebhookSender {
  const waits = new Map<string, () => void>();
  return async (target, message, signal) => {
    const pace = paceNow();
    const key = `${target.url} ${message.messageId}`;
    const result = await send(target, message, signal);
    waits.get(key)?.();
    waits.delete(key);
    const endWaiting = pace.beginWaiting();
    if (result.error === undefined) endWaiting();
    else waits.set(key, endWaiting);
    return result;
  };
}

/** A mesh reaches the machine around it only through these. A bundle for a browser takes `platform.browser.ts`. */
export interface Platform {
  /** Resolves when nodes can be made. */
  load(): Promise<void>;
  newToken(): string;
  openPort(
    token: string,
    lifeNow: () => NodeLife | undefined,
  ): Pick<ApiPort, 'opened' | 'port' | 'url' | 'close'> & { readonly lnd: Pick<LndPort, 'access' | 'createMacaroon'> };
  nostr(paceNow: () => Pace): MeshNostr | undefined;
  readonly webhookSender: typeof meshSender;
  readonly examine: typeof examine;
  readonly writeMeshFile: typeof writeMeshFile;
  readonly writeTopology: typeof writeTopology;
}

export const platform: Platform = {
  load: async () => {},
  newToken: () => hexOf(randomBytes(32)),
  openPort: (token, lifeNow) => new ApiPort(token, lifeNow),
  nostr: (paceNow) => new MeshNostr(paceNow),
  webhookSender: meshSender,
  examine,
  writeMeshFile,
  writeTopology,
};
