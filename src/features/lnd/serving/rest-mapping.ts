/** Maps lnd's REST API to its calls, as grpc-gateway does in lnd. */
import {
  fromJson,
  ScalarType,
  toJson,
  type DescField,
  type DescMessage,
  type JsonObject,
  type JsonValue,
  type Message,
} from '@bufbuild/protobuf';
import { calls } from '../calls.ts';
import type { Served } from '../method.ts';
import { Code, notFound, StatusError, unsupported } from '../status.ts';

type Parameter = readonly [name: string, value: string];

export interface RestCall {
  readonly served: Served;
  /** Only a POST has one. Ride The Lightning sends a leftover body with some GETs, which lnd does not read either. */
  readonly hasBody: boolean;
  /** The fields that the path and the query set. */
  readonly parameters: readonly Parameter[];
}

const isField = (segment: string): boolean => segment.startsWith('{');

/** A fixed segment comes before a field in the same place. */
const ROUTES = calls
  .map((served) => {
    const [verbs = '', path = ''] = served.route.split(' ');
    return { served, verbs: verbs.split(','), segments: path.split('/') };
  })
  .sort((a, b) => a.segments.filter(isField).length - b.segments.filter(isField).length);

const invalid = (message: string): StatusError => new StatusError(Code.invalidArgument, message.slice(0, 500));

export function restCallOf(verb: string, path: string, query: Iterable<Parameter>): RestCall {
  const given = path.split('/');
  const matches = ROUTES.filter(
    ({ segments }) =>
      segments.length === given.length && segments.every((each, place) => isField(each) || each === given[place]),
  );
  const route = matches.find((each) => each.verbs.includes(verb));
  if (matches.length === 0) throw notFound(`Not Found: Runnel does not serve ${path.slice(0, 200)}`);
  if (route === undefined) throw new StatusError(Code.unimplemented, 'Method Not Allowed');
  const inPath = route.segments.flatMap((each, place): Parameter[] =>
    isField(each) ? [[each.slice(1, -1), decodeSegment(given[place] ?? '')]] : [],
  );
  return { served: route.served, hasBody: verb === 'POST', parameters: [...inPath, ...query] };
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    throw invalid('the path has a malformed percent-encoding');
  }
}

export function requestOf({ served, parameters }: RestCall, body: string): Message {
  const [{ input }, { removed }] = [served.method, served];
  try {
    const json = body.trim() === '' ? {} : parseExactly(body);
    for (const [name, value] of parameters) {
      if (name === removed?.name) json[name] = value;
      else setField(input, json, name, value);
    }
    if (removed !== undefined) {
      const [value, list] = [json[removed.name], fieldOf(input, removed.replacedBy)?.name ?? ''];
      delete json[removed.name];
      if (value && value !== '0') json[list] = [value, json[list] ?? []].flat();
    }
    return fromJson(input, json);
  } catch (error) {
    throw error instanceof StatusError ? error : invalid((error as Error).message);
  }
}

/** A channel's id exceeds 2^53, and some clients send it as a JSON number, which JavaScript would round. */
function parseExactly(text: string): JsonObject {
  const json: unknown = JSON.parse(text);
  if (typeof json !== 'object' || json === null || Array.isArray(json)) throw invalid('expected a JSON object');
  if (!/[:,[]\s*-?\d{16}/.test(text)) return json as JsonObject;
  const quoted = (token: string): string => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token);
  return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[-+.\deE]+/g, quoted)) as JsonObject;
}

const fieldOf = (message: DescMessage, name: string): DescField | undefined =>
  message.fields.find((each) => [each.name, each.jsonName, each.localName].includes(name));

/** Sets a field that is named like `amt`, `fee_limit.fixed` or `dest_custom_records[65537]`. lnd ignores unknown names. */
function setField(message: DescMessage, json: JsonObject, name: string, text: string): void {
  const [, head = '', key, rest] = /^([^.[]*)(?:\[(\w+)\]|\.(.+))?$/.exec(name) ?? [];
  const field = fieldOf(message, head === '' ? name : head);
  if (field === undefined) return;
  const value = valueOf(field, text);
  if (field.fieldKind === 'message' && rest !== undefined)
    setField(field.message, (json[field.name] ??= {}) as JsonObject, rest, text);
  else if (field.fieldKind === 'map' && key !== undefined)
    json[field.name] = { ...(json[field.name] as JsonObject), [key]: value };
  else if (key !== undefined || rest !== undefined) throw unsupported(name.slice(0, 100), 'send it in a JSON body');
  else if (field.fieldKind === 'list') ((json[field.name] ??= []) as JsonValue[]).push(value);
  else if (json[field.name] !== undefined && json[field.name] !== value) throw invalid(`${field.name} is set twice`);
  else json[field.name] = value;
}

function valueOf(field: DescField, text: string): JsonValue {
  if (field.enum !== undefined && /^\d+$/.test(text)) return Number(text);
  // A query turns an unescaped plus sign of base64 into a space.
  if (field.scalar === ScalarType.BYTES) return text.replaceAll(' ', '+');
  if (field.scalar !== ScalarType.BOOL) return text;
  return /^(1|t|true)$/i.test(text) ? true : /^(0|f|false)$/i.test(text) ? false : text;
}

/** Writes every field by its name in the definitions, and `null` for an absent message. */
export function jsonOf(schema: DescMessage, response: Message): JsonValue {
  const json = toJson(schema, response, { alwaysEmitImplicit: true, useProtoFieldName: true });
  addNulls(schema, json as JsonObject);
  return json;
}

function addNulls(message: DescMessage, json: JsonObject): void {
  for (const field of message.fields) {
    if (field.message === undefined) continue;
    const value = json[field.name] as JsonObject | undefined;
    if (value !== undefined)
      for (const each of field.fieldKind === 'message' ? [value] : Object.values(value))
        addNulls(field.message, each as JsonObject);
    else if (field.oneof === undefined) json[field.name] = null;
  }
}

const HTTP_STATUS: Readonly<Partial<Record<Code, number>>> = {
  [Code.canceled]: 499,
  [Code.invalidArgument]: 400,
  [Code.deadlineExceeded]: 504,
  [Code.notFound]: 404,
  [Code.alreadyExists]: 409,
  [Code.permissionDenied]: 403,
  [Code.resourceExhausted]: 429,
  [Code.failedPrecondition]: 400,
  [Code.unimplemented]: 501,
  [Code.unavailable]: 503,
};

export const httpStatusOf = ({ code }: StatusError): number => HTTP_STATUS[code] ?? 500;

const isStream = (served: Served | undefined): boolean => served !== undefined && served.method.methodKind !== 'unary';

/** Some clients compare the first characters of a stream's line with `{"result":`. */
export function responseText(served: Served, response: Message): string {
  const json = jsonOf(served.method.output, response);
  return JSON.stringify(isStream(served) ? { result: json } : json);
}

export function errorText(served: Served | undefined, { code, message }: StatusError): string {
  const error = { code, message, details: [] };
  return JSON.stringify(isStream(served) ? { error } : error);
}
