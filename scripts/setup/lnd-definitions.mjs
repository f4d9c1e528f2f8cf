/**
 * Generates the code for the messages of lnd's API from the definitions that the package `lightning` ships. The code
 * goes into that package's folder, so that the licence file and the SBOM of the bundles name its origin.
 *
 * protobufjs parses the definitions, and protoc-gen-es writes the code. This file only translates between the two,
 * since protobufjs's own `ext/descriptor` merges the files of a package and loses their imports.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { fromBinary, fromJson, toBinary } from '@bufbuild/protobuf';
import { protoCamelCase } from '@bufbuild/protobuf/reflect';
import { CodeGeneratorRequestSchema, CodeGeneratorResponseSchema } from '@bufbuild/protobuf/wkt';
import protobuf from 'protobufjs';

/** @import { JsonObject } from '@bufbuild/protobuf' */

const PACKAGE = join(import.meta.dirname, '../../node_modules/lightning');
const PROTOS = join(PACKAGE, 'grpc/protos');
const OUT = join(PACKAGE, 'generated');

/**
 * @param {protobuf.FieldBase} field
 * @returns {{ type: string, typeName: string | null }}
 */
function typeOf({ type, resolvedType }) {
  if (resolvedType === null) return { type: `TYPE_${type.toUpperCase()}`, typeName: null };
  return {
    type: resolvedType instanceof protobuf.Enum ? 'TYPE_ENUM' : 'TYPE_MESSAGE',
    typeName: resolvedType.fullName,
  };
}

/** @param {protobuf.FieldBase} field */
const entryNameOf = ({ name }) => protoCamelCase(`_${name}_entry`);

/**
 * In a descriptor, a map is a list of messages that each have a key and a value.
 * @param {protobuf.MapField} field
 * @returns {JsonObject}
 */
const describeEntry = (field) => ({
  name: entryNameOf(field),
  field: [
    { name: 'key', jsonName: 'key', number: 1, label: 'LABEL_OPTIONAL', type: `TYPE_${field.keyType.toUpperCase()}` },
    { name: 'value', jsonName: 'value', number: 2, label: 'LABEL_OPTIONAL', ...typeOf(field) },
  ],
  options: { mapEntry: true },
});

/**
 * @param {protobuf.Type} message
 * @returns {JsonObject}
 */
function describeMessage(message) {
  // An optional field has a oneof of its own, which a descriptor must list after the declared ones.
  const isSynthetic = (/** @type {protobuf.OneOf} */ oneof) => Boolean(oneof.fieldsArray[0]?.options?.proto3_optional);
  const oneofs = message.oneofsArray.toSorted((a, b) => Number(isSynthetic(a)) - Number(isSynthetic(b)));
  const fields = message.fieldsArray.map((field) => {
    // Without `jstype`, every 64-bit number becomes a bigint, also those that lnd marks as strings for JavaScript.
    const { jstype: _, proto3_optional: isOptional, ...options } = field.options ?? {};
    return {
      name: field.name,
      jsonName: protoCamelCase(field.name),
      number: field.id,
      label: field.repeated || field.map ? 'LABEL_REPEATED' : 'LABEL_OPTIONAL',
      ...(field.map ? { type: 'TYPE_MESSAGE', typeName: `${message.fullName}.${entryNameOf(field)}` } : typeOf(field)),
      oneofIndex: field.partOf === null ? null : oneofs.indexOf(field.partOf),
      proto3Optional: isOptional ?? null,
      options: Object.keys(options).length > 0 ? options : null,
    };
  });
  const entries = message.fieldsArray.flatMap((field) =>
    field instanceof protobuf.MapField ? describeEntry(field) : [],
  );
  return {
    name: message.name,
    field: fields,
    oneofDecl: oneofs.map(({ name }) => ({ name })),
    nestedType: [...messagesAmong(message.nestedArray), ...entries],
    enumType: enumsAmong(message.nestedArray),
    options: message.options ?? null,
  };
}

/** @param {protobuf.ReflectionObject[]} members */
const messagesAmong = (members) => members.filter((member) => member instanceof protobuf.Type).map(describeMessage);

/** @param {protobuf.ReflectionObject[]} members */
const enumsAmong = (members) =>
  members
    .filter((member) => member instanceof protobuf.Enum)
    .map(({ name, values, valuesOptions, options }) => ({
      name,
      value: Object.entries(values).map(([name, number]) => ({ name, number, options: valuesOptions?.[name] ?? null })),
      options: options ?? null,
    }));

/** @param {protobuf.ReflectionObject[]} members */
const servicesAmong = (members) =>
  members
    .filter((member) => member instanceof protobuf.Service)
    .map(({ name, methodsArray }) => ({
      name,
      method: methodsArray.map((method) => ({
        name: method.name,
        inputType: method.resolvedRequestType?.fullName ?? null,
        outputType: method.resolvedResponseType?.fullName ?? null,
        clientStreaming: method.requestStream ?? null,
        serverStreaming: method.responseStream ?? null,
        options: method.options ?? null,
      })),
    }));

const names = readdirSync(PROTOS).filter((name) => name.endsWith('.proto'));
const paths = names.map((name) => join(PROTOS, name));
const root = new protobuf.Root();
// By default, protobufjs rewrites the separators of Windows, so that `filename` would differ from these paths.
root.resolvePath = (_, name) => resolve(PROTOS, name);
root.loadSync(paths, { keepCase: true }).resolveAll();

/**
 * A plugin expects each file after those that it imports.
 * @type {Map<string, JsonObject>}
 */
const files = new Map();

/** @param {string} name */
function addFile(name) {
  if (files.has(name)) return;
  const path = join(PROTOS, name);
  const { package: packageName = '', imports = [] } = protobuf.parse(readFileSync(path, 'utf8'));
  for (const imported of imports) addFile(imported);
  const members = root.define(packageName).nestedArray.filter(({ filename }) => filename === path);
  files.set(name, {
    name,
    package: packageName,
    syntax: 'proto3',
    dependency: imports,
    messageType: messagesAmong(members),
    enumType: enumsAmong(members),
    service: servicesAmong(members),
  });
}

for (const name of names) addFile(name);

// `fromJson` throws on an option that descriptors do not have, so that none is lost unnoticed.
const request = fromJson(CodeGeneratorRequestSchema, {
  fileToGenerate: names,
  protoFile: [...files.values()],
  // For these targets, the plugin calls no TypeScript compiler. So package.json can override its own copy, of 31 MB.
  parameter: 'target=js+dts,import_extension=js',
});
const plugin = createRequire(import.meta.url).resolve('@bufbuild/protoc-gen-es/bin/protoc-gen-es');
const input = toBinary(CodeGeneratorRequestSchema, request);
const output = execFileSync(process.execPath, [plugin], { input, maxBuffer: Infinity });
const { error, file: generated } = fromBinary(CodeGeneratorResponseSchema, output);
if (error !== '') throw new Error(`protoc-gen-es could not generate the code for lnd's API: ${error}`);

mkdirSync(OUT, { recursive: true });
writeFileSync(join(OUT, 'package.json'), '{ "type": "module" }\n');
for (const { name, content } of generated) writeFileSync(join(OUT, name), content);
