/** Derives the OpenAPI 3.1 description of the API from the contract. */
import { z } from 'zod';
import { errorBody } from './error-body.ts';
import { eventSchema, eventTypes } from './events.ts';
import { pathFields, type MethodSpec } from './method.ts';
import { CALLS_PATH, MAX_CALLS_UNDERWAY, MAX_FRAME_BYTES } from './request-limits.ts';
import { needsText } from './rights.ts';

type Json = Record<string, unknown>;

/** Returns the description as plain JSON. `version` is the daemon's. */
export function describeApi(contract: Readonly<Record<string, MethodSpec>>, version: string): Json {
  const schemas: Json = {};

  /** Returns a schema as JSON Schema. The named schemas that it uses are moved to the components. */
  const schemaOf = (schema: z.core.$ZodType): Json => {
    // 'input' chooses the JSON side of a codec. This is right for both requests and answers.
    const json = JSON.stringify(z.toJSONSchema(schema, { io: 'input' })).replaceAll(
      '"#/$defs/',
      '"#/components/schemas/',
    );
    const { $schema: _, $defs = {}, ...own } = JSON.parse(json) as Json & { $defs?: Json };
    Object.assign(schemas, $defs);
    return own;
  };

  const paths: Record<string, Json> = {};
  for (const [name, spec] of Object.entries(contract)) {
    const operation = describeMethod(name, spec, schemaOf);
    paths[spec.http.path] = { ...paths[spec.http.path], [spec.http.method.toLowerCase()]: operation };
  }
  paths['/v1/events'] = { get: describeEvents(schemaOf) };
  paths[CALLS_PATH] = { get: describeCalls(schemaOf) };
  paths['/metrics'] = { get: metricsOperation };

  return {
    openapi: '3.1.0',
    info: {
      title: 'Runnel',
      version,
      license: { name: 'MIT', identifier: 'MIT' },
      description:
        'The API of a Runnel node. It listens on 127.0.0.1, and also over TLS if remote access is configured. Each ' +
        'request needs a token. The file `api-token` in the data folder contains the full-access token, and `runnel ' +
        'token create` creates restricted tokens. Amounts are decimal strings, and the suffix of the field name ' +
        'gives the unit: `Sat` or `Msat`. Each timestamp appears twice: as a number, such as `createdAt`, and in ISO ' +
        '8601, such as `createdAtIso`.',
    },
    servers: [{ url: 'http://127.0.0.1:9737' }],
    security: [{ token: [] }],
    paths,
    components: { schemas, securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
  };
}

function describeMethod(name: string, spec: MethodSpec, schemaOf: (schema: z.core.$ZodType) => Json): Json {
  const inPath = pathFields(spec.http.path);
  const example = spec.example.input as Json;
  const operation: Json = {
    operationId: name,
    summary: spec.summary,
    description: [
      spec.description,
      `Needs ${needsText(spec.needs)}.`,
      spec.cli && `On the command line: \`${spec.cli.example}\``,
    ]
      .filter(Boolean)
      .join('\n\n'),
    responses: {
      200: {
        description: 'The response',
        content: { 'application/json': { schema: schemaOf(spec.output), example: spec.example.output } },
      },
      default: {
        description: 'An error: `code` is for programs, `message` and `hint` for people',
        content: { 'application/json': { schema: schemaOf(errorBody) } },
      },
    },
  };
  const inBody = spec.http.method === 'POST';
  const parameters = Object.entries(spec.input.shape)
    .filter(([field]) => inPath.includes(field) || !inBody)
    .map(([field, schema]) => ({
      name: field,
      in: inPath.includes(field) ? 'path' : 'query',
      required: !(schema instanceof z.ZodOptional),
      schema: schemaOf(schema),
      ...(field in example ? { example: example[field] } : {}),
    }));
  if (parameters.length > 0) operation.parameters = parameters;
  if (inBody) {
    const body = schemaOf(spec.input) as { properties: Json; required?: string[] };
    const properties = Object.fromEntries(Object.entries(body.properties).filter(([field]) => !inPath.includes(field)));
    const required = (body.required ?? []).filter((field) => !inPath.includes(field));
    operation.requestBody = {
      required: required.length > 0,
      content: {
        'application/json': {
          schema: { ...body, properties, required },
          example: Object.fromEntries(Object.entries(example).filter(([field]) => !inPath.includes(field))),
        },
      },
    };
  }
  return operation;
}

const metricsOperation: Json = {
  operationId: 'metrics',
  summary: 'Read metrics of the node and its process, for Prometheus',
  description:
    "The response is in Prometheus' text format. Needs a token with the read permission: set `authorization: { " +
    'credentials_file: <file with the token> }` in the scrape_config.',
  responses: { 200: { description: 'The metrics', content: { 'text/plain': { schema: { type: 'string' } } } } },
};

function describeCalls(schemaOf: (schema: z.core.$ZodType) => Json): Json {
  return {
    operationId: 'calls',
    summary: 'Call many methods over a WebSocket',
    description:
      'Upgrades the connection to a WebSocket. Each text frame from the client is a JSON list of calls: `{ id, ' +
      'method, input }`. `id` is a whole number of your choice, `method` an `operationId`, and `input` has the ' +
      "method's parameters and body. Each frame from the node is a list of responses, in any order: `{ id, output }` " +
      'or `{ id, status, error }`.\n\n' +
      `A frame may have up to ${MAX_FRAME_BYTES} bytes, and up to ${MAX_CALLS_UNDERWAY} calls may be in progress at ` +
      'once.',
    responses: {
      101: { description: 'The stream of calls' },
      default: {
        description: 'An error: `code` is for programs, `message` and `hint` for people',
        content: { 'application/json': { schema: schemaOf(errorBody) } },
      },
    },
  };
}

function describeEvents(schemaOf: (schema: z.core.$ZodType) => Json): Json {
  return {
    operationId: 'events',
    summary: 'Subscribe to events over a WebSocket',
    description:
      'Upgrades the connection to a WebSocket. Each text message is one event, as JSON. A browser cannot set ' +
      'headers, so it sends the token as the subprotocol `token.<token>`, together with the subprotocol `runnel`.\n\n' +
      'The node disconnects a client that reads too slowly, with code 1013. Events are not replayed: after a ' +
      'reconnect, read the current state through the other methods.',
    parameters: [
      {
        name: 'types',
        in: 'query',
        required: false,
        description: `Types of events to send, separated by commas (default: all): ${eventTypes.join(', ')}`,
        schema: { type: 'string' },
        example: 'payment,channel',
      },
    ],
    responses: {
      101: { description: 'The stream of events', content: { 'application/json': { schema: schemaOf(eventSchema) } } },
      default: {
        description: 'An error: `code` is for programs, `message` and `hint` for people',
        content: { 'application/json': { schema: schemaOf(errorBody) } },
      },
    },
  };
}
