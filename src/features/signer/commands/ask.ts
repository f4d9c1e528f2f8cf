/** Asks a running signer as its owner, with the key that the signer has written into its data folder. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fromHostPort, type NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import { decodeJson } from '../../../../protocols/json.ts';
import { decodeGreeting, encodeGreeting, LINK_VERSION, versionFault } from '../../../../protocols/signer/greeting.ts';
import { batch, frameJoiner, framesOf, reply } from '../../../../protocols/signer/messages.ts';
import type { Answer, Request } from '../../../../protocols/signer/messages.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { TcpTowerTransport } from '../../../adapters/tcp/tower-transport.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import { systemClock } from '../../../common/runtime/clock.ts';
import { OWNER_FILE, readOwnerAccess, SIGNER_DATABASE_FILE } from '../../../daemon/signer/files.ts';
import { staticKeyOf } from '../pairing.ts';
import type { SignerReport } from '../report.ts';

/** Sends the requests, and returns the signer's report after them. */
export const askSigner = (folder: string, requests: readonly Request[] = []): Promise<SignerReport> =>
  askForJson(folder, [...requests, { type: 'report' }]);

/** Returns the result of the last request. Throws `NotDoneError` if the signer refuses any of them. */
export async function askForJson<Result>(folder: string, requests: readonly Request[]): Promise<Result> {
  let result: Uint8Array = new Uint8Array();
  for (const answer of await exchange(folder, requests)) {
    if (answer.type === 'refused') throw new NotDoneError(exitStatus.failed, 'signer_refused', answer.reason);
    if (answer.type === 'done') ({ result } = answer);
  }
  return decodeJson(new TextDecoder().decode(result)) as Result;
}

async function exchange(folder: string, requests: readonly Request[]): Promise<readonly Answer[]> {
  const todo = existsSync(join(folder, SIGNER_DATABASE_FILE))
    ? 'start it with `runnel signer run`'
    : 'make one with `runnel signer init`';
  const hint = `on the signer's machine, ${todo}, or name its data folder with --datadir`;
  const absent = new NotDoneError(exitStatus.unreachable, 'unreachable', `no signer is ready in ${folder}`, hint);
  if (!existsSync(join(folder, OWNER_FILE))) throw absent;
  const { address, signerId, secretKey } = readOwnerAccess(folder);
  const local = fromHostPort(
    address.replace(/^0\.0\.0\.0:/, '127.0.0.1:').replace(/^\[::\]:/, '[::1]:'),
  ) as NodeAddress;
  const joinFrames = frameJoiner();
  return new Promise((resolve, reject) => {
    const [peer, key] = [{ ...local, publicKey: signerId }, staticKeyOf(secretKey)];
    let version: number | undefined;
    new TcpTowerTransport(systemClock)
      .dial(peer, key, AbortSignal.timeout(20_000), (connection) => {
        queueMicrotask(() => connection.send([encodeGreeting(), encode(batch, requests)].flatMap(framesOf)));
        return {
          onMessage(frame) {
            const message = joinFrames(frame);
            if (message === undefined) return;
            if (version === undefined) return void ({ version } = decodeGreeting(message));
            resolve(decode(reply, message).answers ?? []);
            void connection.close();
          },
          onEnd() {
            // Version 1 takes the greeting for an invalid batch, and disconnects.
            const fault = versionFault(version ?? 1, LINK_VERSION, 'this program');
            reject(fault === undefined ? absent : new NotDoneError(exitStatus.unreachable, 'unreachable', fault));
          },
        };
      })
      .catch(() => reject(absent));
  });
}
