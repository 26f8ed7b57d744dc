import { Buffer, isUtf8 } from "node:buffer";
import type { DescMessage, DescMethod } from "@bufbuild/protobuf";
import type { Bytes, TxnRequest } from "@flotilla/kv-client";
import {
  fromBinary,
  Reader,
  type ReflectMessage,
  readDeleteRequest,
  readPutRequest,
  readRangeRequest,
  readTxnRequest,
  reflect,
} from "@flotilla/kv-client/internal";
import { gatewayRoutes } from "../server/gateway/routes.js";
import type { AuditedKeys } from "./types.js";

/** A key range in the form used by requests. */
export interface AuditedRange {
  readonly key: Bytes;
  readonly rangeEnd?: Bytes | undefined;
}

/** The parts of a request that are audited. */
export interface AuditedRequest {
  readonly changes: boolean;
  readonly keys?: readonly AuditedRange[];
  readonly request?: Readonly<Record<string, unknown>>;
}

type Describe = (bytes: Uint8Array) => AuditedRequest;

/** Requests on the hot path, decoded with the hand-written codecs. */
const KEY_REQUESTS: Readonly<Record<string, Describe>> = {
  "/etcdserverpb.KV/Range": (bytes) => read(readRangeRequest(new Reader(bytes))),
  "/etcdserverpb.KV/RangeStream": (bytes) => read(readRangeRequest(new Reader(bytes))),
  "/etcdserverpb.KV/Put": (bytes) => ({
    changes: true,
    keys: [{ key: readPutRequest(new Reader(bytes)).key }],
  }),
  "/etcdserverpb.KV/DeleteRange": (bytes) => ({
    changes: true,
    keys: [readDeleteRequest(new Reader(bytes))],
  }),
  "/etcdserverpb.KV/Txn": (bytes) => describeTxn(readTxnRequest(new Reader(bytes))),
};

/** Other methods that only read. */
const READS =
  /\/(\w*List|\w*Get|Status|AuthStatus|Hash|HashKV|Leader|Observe|LeaseLeases|LeaseTimeToLive)$/;

/** Fields that are never logged. */
const SECRETS: ReadonlySet<string> = new Set(["password", "hashed_password", "value", "token"]);

const METHODS: ReadonlyMap<string, DescMethod> = new Map(
  [...gatewayRoutes().values()].map(({ rpc, method }) => [rpc, method]),
);

/** Returns the function that describes a method's requests, or null if it is not audited. */
export function describerOf(path: string): Describe | null {
  const known = KEY_REQUESTS[path];
  if (known !== undefined) return known;
  const method = METHODS.get(path);
  if (method === undefined) return null;
  const changes = !READS.test(path);
  return (bytes) => ({ changes, request: fieldsOf(method.input, bytes) });
}

function read({ key, rangeEnd }: AuditedRange): AuditedRequest {
  return { changes: false, keys: [{ key, rangeEnd }] };
}

function describeTxn(request: TxnRequest): AuditedRequest {
  const ops = [...request.success, ...request.failure];
  const nested = ops.map((op) =>
    op.type === "txn"
      ? describeTxn(op.request)
      : { changes: op.type !== "range", keys: [op.request as AuditedRange] },
  );
  return {
    changes: nested.some(({ changes }) => changes),
    keys: [...request.compare, ...nested.flatMap(({ keys = [] }) => keys)],
  };
}

function fieldsOf(schema: DescMessage, bytes: Uint8Array): Readonly<Record<string, unknown>> {
  return shown(reflect(schema, fromBinary(schema, bytes)));
}

function shown(message: ReflectMessage): Readonly<Record<string, unknown>> {
  const fields: Record<string, unknown> = {};
  for (const field of message.fields) {
    if (!message.isSet(field) || SECRETS.has(field.name)) continue;
    const value: unknown = message.get(field);
    if (field.fieldKind === "message") fields[field.name] = shown(value as ReflectMessage);
    else if (field.fieldKind === "list")
      fields[field.name] = [...(value as Iterable<unknown>)].map(plain);
    else fields[field.name] = plain(value);
  }
  return fields;
}

function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return textOf(value);
  return typeof value === "bigint" ? String(value) : value;
}

/** Formats a key range as readable text. */
export function shownKeys({ key, rangeEnd }: AuditedRange): AuditedKeys {
  const isSingle = rangeEnd === undefined || rangeEnd.length === 0;
  return isSingle ? { key: textOf(key) } : { key: textOf(key), rangeEnd: textOf(rangeEnd) };
}

function textOf(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (isUtf8(buffer)) return buffer.toString();
  return buffer
    .toString("latin1")
    .replace(/[^ -~]/g, (one) => `\\x${one.charCodeAt(0).toString(16).padStart(2, "0")}`);
}
