/** Goes below the package's types where its wrappers would cost LDK time that a program in Rust does not spend. */
import * as ldk from 'lightningdevkit';
import * as bindings from 'lightningdevkit/bindings.mjs';
import { hex, keep } from './library.ts';

const COMPLETED = ldk.ChannelMonitorUpdateStatus.LDKChannelMonitorUpdateStatus_Completed;

const raw = bindings as unknown as {
  Record_free(record: bigint): void;
  ChannelMonitor_update_monitor(
    monitor: bigint,
    update: bigint,
    broadcaster: bigint,
    fees: bigint,
    logger: bigint,
  ): bigint;
  ChannelMonitorUpdate_free(update: bigint): void;
  CResult_NoneNoneZ_is_ok(result: bigint): boolean;
  CResult_NoneNoneZ_free(result: bigint): void;
};
const OutPointAt = ldk.OutPoint as unknown as new (dummy: null, pointer: bigint) => ldk.OutPoint;
const ptr = (object: object): bigint => (object as { ptr: bigint }).ptr;
const callbacksOf = (object: object) =>
  (object as { bindings_instance: Record<string, (...pointers: bigint[]) => unknown> }).bindings_instance;

/** Drops each record at once, since the library has no level to set. */
export function silentLogger(): ldk.Logger {
  const logger = keep(ldk.Logger.new_impl({ log: () => {} }));
  callbacksOf(logger).log = (record) => raw.Record_free(record);
  return logger;
}

/** Updates monitors in place and stores nothing. With `ChainMonitor`, each update would copy the whole monitor. */
export function plainWatch(
  broadcaster: ldk.BroadcasterInterface,
  fees: ldk.FeeEstimator,
  logger: ldk.Logger,
): ldk.Watch {
  const monitors = new Map<string, ldk.ChannelMonitor>();
  const watch = ldk.Watch.new_impl({
    watch_channel: (outpoint, monitor) => {
      monitors.set(hex(outpoint.get_txid()), monitor);
      return ldk.Result_ChannelMonitorUpdateStatusNoneZ.constructor_ok(COMPLETED);
    },
    update_channel: () => COMPLETED,
    release_pending_monitor_events: () => [],
  });
  callbacksOf(watch).update_channel = (outpoint, update) => {
    const monitor = monitors.get(hex(new OutPointAt(null, outpoint).get_txid()));
    if (monitor === undefined) throw new Error('LDK updates an unknown monitor');
    const result = raw.ChannelMonitor_update_monitor(ptr(monitor), update, ptr(broadcaster), ptr(fees), ptr(logger));
    if (!raw.CResult_NoneNoneZ_is_ok(result)) throw new Error('a monitor refuses its update');
    raw.CResult_NoneNoneZ_free(result);
    raw.ChannelMonitorUpdate_free(update);
    return COMPLETED;
  };
  return keep(watch);
}
