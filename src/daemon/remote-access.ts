import { fromHostPort } from '../../protocols/gossip/node-address.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { Config } from './config/config.ts';
import type { RemoteAccess } from './http/tls-listeners.ts';

/** Every certificate has these. They serve tunnels, and clients that know only the certificate (`server_name`). */
const ALWAYS = ['localhost', '127.0.0.1', '::1'];
const ANY_ADDRESS: ReadonlySet<string> = new Set(['0.0.0.0', '::']);

/** Returns how other machines reach the API by this configuration, or undefined if they cannot. */
export async function remoteAccess(
  { remote, dataDir }: Pick<Config, 'remote' | 'dataDir'>,
  clock: Pick<Clock, 'now'>,
): Promise<RemoteAccess | undefined> {
  const { names, certificateFile, keyFile } = remote;
  const listen = remote.listen.flatMap((text) => fromHostPort(text) ?? []);
  if (listen.length === 0) return undefined;
  // Few nodes need this, and all are to start at once.
  const { ownCertificate, readCertificate } = await import('./certificate.ts');
  const hosts = listen.map(({ host }) => host).filter((host) => !ANY_ADDRESS.has(host));
  const certified = [...new Set([...ALWAYS, ...hosts, ...names])];
  return {
    listen,
    names: certified,
    credentials: () =>
      certificateFile !== undefined && keyFile !== undefined
        ? readCertificate(certificateFile, keyFile)
        : ownCertificate(dataDir, certified, clock.now()),
  };
}
