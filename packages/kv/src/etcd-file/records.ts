import { Buffer } from "node:buffer";
import type { LeaseId, Permission, PermissionType } from "@flotilla/kv-client";
import type { Writer } from "@flotilla/kv-client/internal";
import { encode, Reader } from "@flotilla/kv-client/internal";
import type { RoleRecord, UserRecord } from "../auth/auth-state.js";

/**
 * etcd's stored messages: `leasepb.Lease`, `authpb.User` and `authpb.Role`. Numbers of fields are
 * those of etcd's `lease.proto` and `auth.proto`.
 */

/** A lease as it was granted. */
export interface StoredLease {
  readonly id: LeaseId;
  readonly ttl: number;
}

export function encodeLease({ id, ttl }: StoredLease): Buffer {
  return encode((writer: Writer) => {
    writer.int(2, ttl);
    writer.bigint(1, id);
  });
}

export function decodeLease(bytes: Uint8Array): StoredLease {
  const reader = new Reader(bytes);
  let id = 0n;
  let ttl = 0;
  while (reader.next()) {
    if (reader.field === 1) id = reader.int64();
    else if (reader.field === 2) ttl = reader.int();
    else reader.skip();
  }
  return { id, ttl };
}

/** Password hashes are copied unchanged, because both stores use bcrypt. */
export function encodeUser({ name, passwordHash, roles }: UserRecord): Buffer {
  return encode((writer: Writer) => {
    if (passwordHash === "") {
      const mark = writer.mark;
      writer.bool(1, true);
      writer.close(4, mark);
    }
    for (const role of roles.toReversed()) writer.string(3, role, true);
    writer.string(2, passwordHash);
    writer.string(1, name);
  });
}

export function decodeUser(bytes: Uint8Array): UserRecord {
  const reader = new Reader(bytes);
  let name = "";
  let passwordHash = "";
  const roles: string[] = [];
  while (reader.next()) {
    if (reader.field === 1) name = reader.string();
    else if (reader.field === 2) passwordHash = Buffer.from(reader.bytes()).toString("latin1");
    else if (reader.field === 3) roles.push(reader.string());
    else reader.skip();
  }
  return { name, passwordHash, roles };
}

const PERMISSIONS: readonly PermissionType[] = ["read", "write", "readwrite"];

export function encodeRole({ name, permissions }: RoleRecord): Buffer {
  return encode((writer: Writer) => {
    for (const { type, key, rangeEnd } of permissions.toReversed()) {
      const mark = writer.mark;
      writer.bytes(3, rangeEnd);
      writer.bytes(2, key);
      writer.int(1, PERMISSIONS.indexOf(type));
      writer.close(2, mark);
    }
    writer.string(1, name);
  });
}

export function decodeRole(bytes: Uint8Array): RoleRecord {
  const reader = new Reader(bytes);
  let name = "";
  const permissions: Permission[] = [];
  while (reader.next()) {
    if (reader.field === 1) name = reader.string();
    else if (reader.field === 2) permissions.push(readPermission(reader));
    else reader.skip();
  }
  return { name, permissions };
}

function readPermission(reader: Reader): Permission {
  let type: PermissionType = "read";
  let key: Uint8Array = new Uint8Array(0);
  let rangeEnd: Uint8Array = new Uint8Array(0);
  const outer = reader.enter();
  while (reader.next()) {
    if (reader.field === 1) type = PERMISSIONS[reader.enum()] ?? "read";
    else if (reader.field === 2) key = Uint8Array.from(reader.bytes());
    else if (reader.field === 3) rangeEnd = Uint8Array.from(reader.bytes());
    else reader.skip();
  }
  reader.leave(outer);
  return { type, key, rangeEnd };
}
