/** Makes and pays invoices by lnd's gRPC API. The client shares the cores with the nodes, so it does no more than it must. */
import { existsSync, readFileSync } from 'node:fs';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import {
  create,
  fromBinary,
  toBinary,
  type DescMethod,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { Lightning, Payment_PaymentStatus, PaymentFailureReason } from 'lightning/generated/lightning_pb.js';
import { Router } from 'lightning/generated/router_pb.js';
import type { Till } from '../payments/till.ts';

const PREFIX_BYTES = 5;

/** `macaroonFile` is absent for an lnd that runs without macaroons. */
export function grpcTill(address: string, certFile: string, macaroonFile: string): Till {
  const session = connect(`https://${address}`, { ca: readFileSync(certFile), servername: 'localhost' }).on(
    'error',
    () => {},
  );
  const macaroon = existsSync(macaroonFile) && { macaroon: readFileSync(macaroonFile, 'hex') };
  const headers = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers', ...macaroon };

  /** Makes a call that has one response. */
  function call<Method extends DescMethod>(
    method: Method,
    request: MessageInitShape<Method['input']>,
  ): Promise<MessageShape<Method['output']>> {
    const message = toBinary(method.input, create(method.input, request));
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(message.length, 1);
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      const end = (status: IncomingHttpHeaders): void => {
        if (status['grpc-status'] !== undefined && status['grpc-status'] !== '0')
          reject(new Error(`${method.name}: ${String(status['grpc-message'])}`));
      };
      session
        .request({ ':path': `/${method.parent.typeName}/${method.name}`, ...headers })
        .on('response', end)
        .on('trailers', end)
        .on('error', reject)
        .on('data', (chunk: Buffer) => chunks.push(chunk))
        .on('end', () => resolve(fromBinary(method.output, Buffer.concat(chunks).subarray(PREFIX_BYTES)) as never))
        .end(Buffer.concat([prefix, message]));
    });
  }
  return {
    invoice: async ({ amountMsat }) =>
      (await call(Lightning.method.addInvoice, { valueMsat: amountMsat })).paymentRequest,
    async pay(paymentRequest) {
      const request = { paymentRequest, timeoutSeconds: 60, feeLimitSat: 100n, noInflightUpdates: true };
      const { status, feeMsat, failureReason } = await call(Router.method.sendPaymentV2, request);
      return status === Payment_PaymentStatus.SUCCEEDED
        ? { feeMsat }
        : { failure: PaymentFailureReason[failureReason] };
    },
  };
}
