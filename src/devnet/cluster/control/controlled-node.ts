import type { DaemonProcess } from '../daemon-process.ts';
import type { NodeProcess } from '../node-process.ts';

/** The part of the process of a node or tower that the control server uses. */
export type ControlledDaemon = Pick<
  DaemonProcess,
  'name' | 'apiPort' | 'api' | 'client' | 'state' | 'onChange' | 'restart' | 'stop' | 'kill'
>;

export type ControlledNode = ControlledDaemon &
  Pick<NodeProcess, 'id' | 'address'> &
  Partial<Pick<NodeProcess, 'implementation'>>;
