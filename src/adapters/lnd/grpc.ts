/** Serves gRPC, as "gRPC over HTTP2" defines it. */
import { constants, type IncomingHttpHeaders, type OutgoingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { fromBinary, toBinary, type Message } from '@bufbuild/protobuf';
import { Hangup } from '../../common/hangup.ts';
import { calls } from '../../features/lnd/calls.ts';
import type { Served } from '../../features/lnd/method.ts';
import { pathOf } from '../../features/lnd/serving/service.ts';
import { Code, StatusError } from '../../features/lnd/status.ts';
import { bodyMessages, type Framing } from './requests.ts';
import { dropIfStalled, type Client, type Host } from './transport.ts';

/** A message begins with a flag for compression, and four bytes of length. */
const PREFIX_BYTES = 5;
const HEADERS = { ':status': 200, 'content-type': 'application/grpc', 'grpc-accept-encoding': 'identity' };
const UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };
const MAX_TIMER_MS = 2 ** 31 - 1;

const BY_PATH = new Map(calls.map((served) => [pathOf(served.method), served]));
const SERVICES = new Set(calls.map(({ method }) => method.parent.typeName));

export async function answerGrpc(
  host: Host,
  client: Client,
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
): Promise<void> {
  const hangup = new Hangup();
  stream.on('error', () => {}).once('close', () => hangup.announce());
  if (headers['content-type']?.startsWith('application/grpc') !== true) {
    stream.respond({ ':status': 415 });
    return void stream.resume().end("This port speaks gRPC. lnd's REST API is at the port of lnd.rest_listen.\n");
  }
  const path = String(headers[':path']);
  const served = BY_PATH.get(path);
  if (served === undefined) return finish(stream, unknownCall(path));
  let late: StatusError | undefined;
  const timer = deadlineOf(headers['grpc-timeout'], () => {
    late = new StatusError(Code.deadlineExceeded, 'context deadline exceeded');
    hangup.announce();
  });
  const error = await host.serve(served, client, {
    macaroon: headers.macaroon?.toString(),
    hangup,
    async *read(end) {
      for await (const frame of bodyMessages(stream, lengthPrefixed(), end)) yield requestOf(served, frame);
    },
    send: async (response) => {
      const bytes = framed(response instanceof Uint8Array ? response : toBinary(served.method.output, response));
      host.output.requireRoom(bytes);
      if (stream.closed || stream.destroyed) return;
      if (!stream.headersSent) stream.respond(HEADERS, { waitForTrailers: true });
      await host.output.write(stream, bytes);
    },
  });
  clearTimeout(timer);
  finish(stream, late ?? error);
}

function unknownCall(path: string): StatusError {
  const [, service = '', method = ''] = path.slice(0, 200).split('/');
  const what = SERVICES.has(service) ? `method ${method} for service` : 'service';
  return new StatusError(Code.unimplemented, `unknown ${what} ${service}`);
}

function deadlineOf(header: unknown, onDeadline: () => void): NodeJS.Timeout | undefined {
  const [, count, unit = ''] = /^(\d{1,8})([HMSmun])$/.exec(String(header)) ?? [];
  const delayMs = Number(count) * (UNITS_MS[unit] ?? 0);
  return delayMs <= MAX_TIMER_MS ? setTimeout(onDeadline, delayMs) : undefined;
}

function lengthPrefixed(): Framing {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  let seen = 0;
  return (chunk) => {
    if (seen < PREFIX_BYTES) chunk.copy(prefix, seen);
    const left = PREFIX_BYTES + prefix.readUInt32BE(1) - seen;
    seen = left <= chunk.length ? 0 : seen + chunk.length;
    return left <= chunk.length ? left : undefined;
  };
}

function requestOf({ method }: Served, body: Buffer): Message {
  if (body.length < PREFIX_BYTES || body.readUInt32BE(1) !== body.length - PREFIX_BYTES)
    throw new StatusError(Code.internal, 'the request message is cut off');
  if (body[0] !== 0) throw new StatusError(Code.unimplemented, 'Runnel takes no compressed requests');
  try {
    return fromBinary(method.input, new Uint8Array(body.subarray(PREFIX_BYTES)));
  } catch (error) {
    throw new StatusError(Code.internal, `cannot read the request: ${(error as Error).message}`);
  }
}

function framed(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  frame.writeUInt8(0, 0);
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, PREFIX_BYTES);
  return frame;
}

function finish(stream: ServerHttp2Stream, error: StatusError | undefined): void {
  if (stream.closed || stream.destroyed) return;
  const status: OutgoingHttpHeaders = { 'grpc-status': String(error?.code ?? Code.ok) };
  if (error !== undefined)
    status['grpc-message'] = error.message.toWellFormed().replace(/[^ -$&-~]+/g, encodeURIComponent);
  // A client that is still sending is told to stop (RFC 9113, "HTTP Message Framing"). The reset waits until the status
  // is written, since it would discard the status.
  const stopClient = (): void => {
    if (!stream.readableEnded) setImmediate(() => stream.resume().close(constants.NGHTTP2_NO_ERROR));
  };
  if (!stream.headersSent) {
    stream.respond({ ...HEADERS, ...status }, { endStream: true });
    return stopClient();
  }
  stream.once('wantTrailers', () => {
    stream.sendTrailers(status);
    setImmediate(stopClient);
  });
  dropIfStalled(stream.end());
}
