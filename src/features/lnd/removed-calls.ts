/**
 * Declares the calls that lnd 0.21 has removed, with the numbers and names that lnd 0.20 gives them. Released programs
 * still pay through them, and the generated definitions lack them.
 */
import { create, createFileRegistry, type DescFile, type Message, type MessageInitShape } from '@bufbuild/protobuf';
import type { GenMessage, GenService } from '@bufbuild/protobuf/codegenv2';
import { protoCamelCase } from '@bufbuild/protobuf/reflect';
import {
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
  FileDescriptorProtoSchema,
} from '@bufbuild/protobuf/wkt';
import {
  file_lightning as lightning,
  type Failure,
  type FeatureBit,
  type FeeLimit,
  type Route,
} from 'lightning/generated/lightning_pb.js';
import { file_router as router, type SendToRouteRequestSchema } from 'lightning/generated/router_pb.js';

export type SendRequest = Message<'lnrpc.SendRequest'> &
  Record<'dest' | 'paymentHash' | 'lastHopPubkey' | 'paymentAddr', Uint8Array> &
  Record<'destString' | 'paymentHashString' | 'paymentRequest', string> &
  Record<'amt' | 'amtMsat' | 'outgoingChanId', bigint> &
  Record<'finalCltvDelta' | 'cltvLimit', number> & {
    feeLimit?: FeeLimit | undefined;
    destCustomRecords: Record<string, Uint8Array>;
    allowSelfPayment: boolean;
    destFeatures: FeatureBit[];
  };

export type RouteRequest = Message<'lnrpc.SendToRouteRequest'> & {
  paymentHash: Uint8Array;
  paymentHashString: string;
  route?: Route | undefined;
};

export type SendResponse = Message<'lnrpc.SendResponse'> & {
  paymentError: string;
  paymentPreimage: Uint8Array;
  paymentRoute?: Route | undefined;
  paymentHash: Uint8Array;
};

type RouteResponse = Message<'routerrpc.SendToRouteResponse'> & { preimage: Uint8Array; failure?: Failure | undefined };

interface Sending<Kind, Request extends Message> {
  methodKind: Kind;
  input: GenMessage<Request>;
  output: GenMessage<SendResponse>;
}

/** `type` is a scalar, or the name of a message of `lnrpc`. */
const field = (number: number, name: string, type: Type | string) => ({
  number,
  name,
  jsonName: protoCamelCase(name),
  label: Label.OPTIONAL,
  ...(typeof type === 'string' ? { type: Type.MESSAGE, typeName: `.lnrpc.${type}` } : { type }),
});

const sending = (name: string, request: string, isStream: boolean) => ({
  name,
  inputType: `.lnrpc.${request}`,
  outputType: '.lnrpc.SendResponse',
  clientStreaming: isStream,
  serverStreaming: isStream,
});

function serviceOf(imports: readonly DescFile[], file: MessageInitShape<typeof FileDescriptorProtoSchema>): never {
  const proto = create(FileDescriptorProtoSchema, file);
  Object.assign(proto, { name: 'removed.proto', syntax: 'proto3', dependency: imports.map((each) => each.proto.name) });
  const registry = createFileRegistry(proto, (name) => imports.find((each) => each.proto.name === name));
  return registry.getFile(proto.name)?.services[0] as never;
}

export const RemovedLightning: GenService<{
  sendPaymentSync: Sending<'unary', SendRequest>;
  sendPayment: Sending<'bidi_streaming', SendRequest>;
  sendToRouteSync: Sending<'unary', RouteRequest>;
  sendToRoute: Sending<'bidi_streaming', RouteRequest>;
}> = serviceOf([lightning], {
  package: 'lnrpc',
  messageType: [
    {
      name: 'SendRequest',
      field: [
        field(1, 'dest', Type.BYTES),
        field(2, 'dest_string', Type.STRING),
        field(3, 'amt', Type.INT64),
        field(4, 'payment_hash', Type.BYTES),
        field(5, 'payment_hash_string', Type.STRING),
        field(6, 'payment_request', Type.STRING),
        field(7, 'final_cltv_delta', Type.INT32),
        field(8, 'fee_limit', 'FeeLimit'),
        field(9, 'outgoing_chan_id', Type.UINT64),
        field(10, 'cltv_limit', Type.UINT32),
        { ...field(11, 'dest_custom_records', 'SendRequest.DestCustomRecordsEntry'), label: Label.REPEATED },
        field(12, 'amt_msat', Type.INT64),
        field(13, 'last_hop_pubkey', Type.BYTES),
        field(14, 'allow_self_payment', Type.BOOL),
        { ...field(15, 'dest_features', 'FeatureBit'), type: Type.ENUM, label: Label.REPEATED },
        field(16, 'payment_addr', Type.BYTES),
      ],
      nestedType: [
        {
          name: 'DestCustomRecordsEntry',
          field: [field(1, 'key', Type.UINT64), field(2, 'value', Type.BYTES)],
          options: { mapEntry: true },
        },
      ],
    },
    {
      name: 'SendToRouteRequest',
      field: [
        field(1, 'payment_hash', Type.BYTES),
        field(2, 'payment_hash_string', Type.STRING),
        field(4, 'route', 'Route'),
      ],
    },
    {
      name: 'SendResponse',
      field: [
        field(1, 'payment_error', Type.STRING),
        field(2, 'payment_preimage', Type.BYTES),
        field(3, 'payment_route', 'Route'),
        field(4, 'payment_hash', Type.BYTES),
      ],
    },
  ],
  service: [
    {
      name: 'Lightning',
      method: [
        sending('SendPaymentSync', 'SendRequest', false),
        sending('SendPayment', 'SendRequest', true),
        sending('SendToRouteSync', 'SendToRouteRequest', false),
        sending('SendToRoute', 'SendToRouteRequest', true),
      ],
    },
  ],
});

export const RemovedRouter: GenService<{
  sendToRoute: { methodKind: 'unary'; input: typeof SendToRouteRequestSchema; output: GenMessage<RouteResponse> };
}> = serviceOf([lightning, router], {
  package: 'routerrpc',
  messageType: [
    { name: 'SendToRouteResponse', field: [field(1, 'preimage', Type.BYTES), field(2, 'failure', 'Failure')] },
  ],
  service: [
    {
      name: 'Router',
      method: [
        {
          name: 'SendToRoute',
          inputType: '.routerrpc.SendToRouteRequest',
          outputType: '.routerrpc.SendToRouteResponse',
        },
      ],
    },
  ],
});
