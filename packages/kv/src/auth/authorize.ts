import type { Bytes, LeaseId, PutRequest, RequestOp, TxnRequest } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { Author, Command, PlainCommand } from "@flotilla/kv-client/internal";
import type { AuthState } from "./auth-state.js";

/** An unauthenticated client. */
export const ANONYMOUS: Author = { user: "", revision: 0, trusted: false };
/** The process that embeds the store. */
export const TRUSTED: Author = { user: "", revision: 0, trusted: true };

/** Returns the keys attached to a lease, or none if the lease does not exist. */
type KeysOfLease = (id: LeaseId) => readonly Bytes[];

/**
 * Throws KvError unless the command is permitted at its position in the log. Permissions at the
 * time of the proposal are irrelevant. Does nothing while authentication is off.
 */
export function authorize(auth: AuthState, command: Command, keysOf: KeysOfLease): void {
  if (!auth.enabled) return;
  const [author, plain] =
    command.type === "authored" ? [command.author, command.command] : [ANONYMOUS, command];
  if (author.trusted) return;
  authorizePlain(auth, author, plain, keysOf);
}

function authorizePlain(
  auth: AuthState,
  author: Author,
  command: PlainCommand,
  keysOf: KeysOfLease,
): void {
  switch (command.type) {
    case "put":
      checkPut(auth, author, command.request, keysOf);
      return;
    case "delete": {
      const { key, rangeEnd, prevKv } = command.request;
      checkWrite(auth, author, key, rangeEnd);
      if (prevKv) checkRead(auth, author, key, rangeEnd);
      return;
    }
    case "txn":
      checkTxn(auth, author, command.request, keysOf);
      return;
    case "lease-revoke":
      // A revoke with a term comes from the leader, for an expired lease.
      if (command.term === undefined) checkLease(auth, author, command.id, keysOf);
      return;
    case "limit":
      checkAdmin(auth, author);
      return;
    case "auth":
      if (command.change.action !== "authenticate") checkAdmin(auth, author);
      return;
    default:
      // As in etcd, lease grants, compactions and alarms are authorized before they are proposed.
      // Logs contain such commands without an author: the members' own, and ones that predate this
      // check.
      return;
  }
}

/** Throws KvError unless the user exists. Permissions are not checked. */
export function checkUser(auth: AuthState, author: Author): void {
  if (!auth.enabled || author.trusted) return;
  if (author.user === "") throw new KvError("user-empty");
  if (auth.user(author.user) === undefined) throw new KvError("permission-denied");
}

/** The user must have the root role. Throws KvError. */
export function checkAdmin(auth: AuthState, author: Author): void {
  if (!auth.enabled || author.trusted) return;
  if (author.user === "") throw new KvError("user-empty");
  if (auth.user(author.user) === undefined) throw new KvError("user-not-found");
  if (!auth.isRoot(author.user)) throw new KvError("permission-denied");
}

export function checkRead(
  auth: AuthState,
  author: Author,
  key: Bytes,
  rangeEnd: Bytes | undefined,
): void {
  if (hasFullAccess(auth, author)) return;
  if (!auth.permissionsOf(author.user).mayRead(key, rangeEnd)) {
    throw new KvError("permission-denied");
  }
}

export function checkWrite(
  auth: AuthState,
  author: Author,
  key: Bytes,
  rangeEnd: Bytes | undefined,
): void {
  if (hasFullAccess(auth, author)) return;
  if (!auth.permissionsOf(author.user).mayWrite(key, rangeEnd)) {
    throw new KvError("permission-denied");
  }
}

/** Whether the author has full access. Throws if the author is missing, outdated or unknown. */
function hasFullAccess(auth: AuthState, author: Author): boolean {
  if (!auth.enabled || author.trusted) return true;
  if (author.revision === 0) throw new KvError("user-empty");
  if (author.revision < auth.revision) throw new KvError("auth-old-revision");
  if (auth.user(author.user) === undefined) throw new KvError("permission-denied");
  return auth.isRoot(author.user);
}

/**
 * Attaching a key to a lease requires write access to all its keys. Otherwise the user could attach
 * keys to a lease that they may not revoke.
 */
function checkPut(auth: AuthState, author: Author, request: PutRequest, keysOf: KeysOfLease): void {
  checkWrite(auth, author, request.key, undefined);
  if (request.lease !== undefined) checkLease(auth, author, request.lease, keysOf);
  if (request.prevKv) checkRead(auth, author, request.key, undefined);
}

function checkLease(auth: AuthState, author: Author, id: LeaseId, keysOf: KeysOfLease): void {
  for (const key of keysOf(id)) checkWrite(auth, author, key, undefined);
}

/** Checks comparisons as reads, and both branches regardless of which runs. Throws KvError. */
export function checkTxn(
  auth: AuthState,
  author: Author,
  request: TxnRequest,
  keysOf: KeysOfLease,
): void {
  for (const { key, rangeEnd } of request.compare) checkRead(auth, author, key, rangeEnd);
  for (const op of request.success) checkOp(auth, author, op, keysOf);
  for (const op of request.failure) checkOp(auth, author, op, keysOf);
}

function checkOp(auth: AuthState, author: Author, op: RequestOp, keysOf: KeysOfLease): void {
  if (op.type === "txn") checkTxn(auth, author, op.request, keysOf);
  else if (op.type === "put") checkPut(auth, author, op.request, keysOf);
  else if (op.type === "range") checkRead(auth, author, op.request.key, op.request.rangeEnd);
  else {
    if (op.request.prevKv) checkRead(auth, author, op.request.key, op.request.rangeEnd);
    checkWrite(auth, author, op.request.key, op.request.rangeEnd);
  }
}
