import { VirtualClock } from '../../src/devnet/testing/virtual-clock.ts';

/** A clock that can be wrong: its timers go on as ever, whatever it is set to. */
export class SettableClock extends VirtualClock {
  aheadMs = 0;

  override now(): number {
    return super.now() + this.aheadMs;
  }
}
