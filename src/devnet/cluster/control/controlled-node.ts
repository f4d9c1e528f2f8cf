import { ApiError } from '../../../api/errors.ts';
import type { DaemonProcess } from '../daemon-process.ts';
import type { NodeProcess } from '../node-process.ts';

/** The part of the process of a node or tower that the control server uses. */
export type ControlledDaemon = Pick<
  DaemonProcess,
  'name' | 'apiPort' | 'api' | 'client' | 'state' | 'onChange' | 'restart' | 'stop' | 'kill'
>;

export type ControlledNode = ControlledDaemon &
  Pick<NodeProcess, 'id' | 'address'> &
  Partial<Pick<NodeProcess, 'implementation' | 'servesLnd' | 'lnd'>>;

export function assertUp({ name, state }: ControlledDaemon): void {
  if (state === 'up') return;
  if (state === 'starting')
    throw new ApiError('unavailable', 'node_starting', `${name} is starting`, { hint: 'try again in a moment' });
  throw new ApiError('unavailable', 'node_down', `${name} does not run`, { hint: `restart ${name} first` });
}
