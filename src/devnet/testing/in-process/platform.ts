import { randomBytes } from 'node:crypto';
import { hexOf } from '../../../../protocols/hex.ts';
import { examine } from '../../../daemon/doctor/examine.ts';
import { writeTopology } from '../../topology/file.ts';
import { writeMeshFile } from '../mesh-file.ts';
import { ApiPort } from './api-port.ts';
import type { NodeLife } from './node-life.ts';
import { MeshNostr } from './nostr.ts';
import type { Pace } from './pace.ts';
import { meshSender } from './webhook-sender.ts';

/** A mesh reaches the machine around it only through these. A bundle for a browser takes `platform.browser.ts`. */
export interface Platform {
  /** Resolves when nodes can be made. */
  load(): Promise<void>;
  newToken(): string;
  openPort(token: string, lifeNow: () => NodeLife | undefined): Pick<ApiPort, 'opened' | 'port' | 'url' | 'close'>;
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
