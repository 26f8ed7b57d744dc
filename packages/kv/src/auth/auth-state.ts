import type { Bytes, Permission } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { AuthAction } from "@flotilla/kv-client/internal";
import { UserPermissions } from "./user-permissions.js";

/** etcd's name for the user and the role with full access. */
export const ROOT = "root";

interface User {
  /** If empty, the user cannot log in with a password. */
  readonly passwordHash: string;
  /** Sorted by name. */
  readonly roles: readonly string[];
}

/** A user with its name, as the Auth service reports it. */
export interface UserRecord extends User {
  readonly name: string;
}

/** A role with its permissions, sorted by key. */
export interface RoleRecord {
  readonly name: string;
  readonly permissions: readonly Permission[];
}

/**
 * Users, roles and whether authentication is enabled. They are replicated like keys, so this class
 * is deterministic and uses no clock. Rules and errors follow etcd's `auth/store.go`.
 */
export class AuthState {
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, readonly Permission[]>();
  /** Cache of each user's permissions, cleared on every change. */
  readonly #permissions = new Map<string, UserPermissions>();
  #enabled = false;
  #revision = 1;

  get enabled(): boolean {
    return this.#enabled;
  }

  /** Increases when users or roles change. Checks made at an older revision must be repeated. */
  get revision(): number {
    return this.#revision;
  }

  /** True if the state was never changed. */
  get isPristine(): boolean {
    return this.#revision === 1 && !this.#enabled;
  }

  user(name: string): UserRecord | undefined {
    const user = this.#users.get(name);
    return user === undefined ? undefined : { name, ...user };
  }

  role(name: string): RoleRecord | undefined {
    const permissions = this.#roles.get(name);
    return permissions === undefined ? undefined : { name, permissions };
  }

  /** Returns all users, sorted by name. */
  users(): UserRecord[] {
    return [...this.#users.keys()].sort().map((name) => this.user(name) as UserRecord);
  }

  roles(): RoleRecord[] {
    return [...this.#roles.keys()].sort().map((name) => this.role(name) as RoleRecord);
  }

  isRoot(name: string): boolean {
    return this.#users.get(name)?.roles.includes(ROOT) === true;
  }

  permissionsOf(name: string): UserPermissions {
    return this.#permissions.getOrInsertComputed(name, () => {
      const roles = this.#users.get(name)?.roles ?? [];
      return new UserPermissions(roles.flatMap((role) => this.#roles.get(role) ?? []));
    });
  }

  /** Restores a snapshot's enabled flag and revision. Users and roles are replayed as actions. */
  settle(enabled: boolean, revision: number): void {
    this.#enabled = enabled;
    this.#revision = revision;
  }

  /** Applies a change. If it throws KvError, nothing has changed. */
  apply(change: AuthAction): void {
    switch (change.action) {
      case "enable":
        this.#enable();
        return;
      case "disable":
        if (!this.#enabled) return;
        this.#enabled = false;
        break;
      case "authenticate":
        this.#checkLogin(change.user);
        return;
      case "user-add":
        this.#addUser(change.user, change.passwordHash);
        break;
      case "user-delete":
        this.#deleteUser(change.user);
        break;
      case "user-password":
        this.#changePassword(change.user, change.passwordHash);
        break;
      case "user-grant":
        if (!this.#grantRole(change.user, change.role)) return;
        break;
      case "user-revoke":
        this.#revokeRole(change.user, change.role);
        break;
      case "role-add":
        this.#addRole(change.role);
        break;
      case "role-delete":
        this.#deleteRole(change.role);
        break;
      case "role-grant":
        this.#grantPermission(change.role, change.permission);
        break;
      case "role-revoke":
        this.#revokePermission(change.role, change.key, change.rangeEnd);
        break;
    }
    this.#revision++;
    this.#permissions.clear();
  }

  #enable(): void {
    if (this.#enabled) return;
    if (!this.#users.has(ROOT)) throw new KvError("root-user-missing");
    if (!this.isRoot(ROOT)) throw new KvError("root-role-missing");
    this.#enabled = true;
    this.#permissions.clear();
  }

  #checkLogin(user: string): void {
    if (!this.#enabled) throw new KvError("auth-not-enabled");
    if (!this.#users.has(user)) throw new KvError("auth-failed");
  }

  #known(name: string): User {
    const user = this.#users.get(name);
    if (user === undefined) throw new KvError("user-not-found");
    return user;
  }

  #knownRole(name: string): readonly Permission[] {
    const permissions = this.#roles.get(name);
    if (permissions === undefined) throw new KvError("role-not-found");
    return permissions;
  }

  #addUser(name: string, passwordHash: string): void {
    if (name === "") throw new KvError("user-empty");
    if (this.#users.has(name)) throw new KvError("user-exists");
    this.#users.set(name, { passwordHash, roles: [] });
  }

  /** As in etcd, a user who was added without a password cannot be given one. */
  #changePassword(name: string, passwordHash: string): void {
    const user = this.#known(name);
    if (user.passwordHash !== "") this.#users.set(name, { ...user, passwordHash });
  }

  #deleteUser(name: string): void {
    if (this.#enabled && name === ROOT) throw new KvError("invalid-auth-management");
    this.#known(name);
    this.#users.delete(name);
  }

  /** Returns false, and changes nothing, if the user already has the role. */
  #grantRole(name: string, role: string): boolean {
    const user = this.#known(name);
    if (role !== ROOT) this.#knownRole(role);
    if (user.roles.includes(role)) return false;
    this.#users.set(name, { ...user, roles: [...user.roles, role].sort() });
    return true;
  }

  #revokeRole(name: string, role: string): void {
    if (this.#enabled && name === ROOT && role === ROOT) {
      throw new KvError("invalid-auth-management");
    }
    const user = this.#known(name);
    if (!user.roles.includes(role)) throw new KvError("role-not-granted");
    this.#users.set(name, { ...user, roles: user.roles.filter((one) => one !== role) });
  }

  #addRole(name: string): void {
    if (name === "") throw new KvError("role-empty");
    if (this.#roles.has(name)) throw new KvError("role-exists");
    this.#roles.set(name, []);
  }

  #deleteRole(name: string): void {
    if (this.#enabled && name === ROOT) throw new KvError("invalid-auth-management");
    this.#knownRole(name);
    this.#roles.delete(name);
    for (const [user, record] of this.#users) {
      if (!record.roles.includes(name)) continue;
      this.#users.set(user, { ...record, roles: record.roles.filter((one) => one !== name) });
    }
  }

  #grantPermission(role: string, permission: Permission): void {
    const { key, rangeEnd } = permission;
    const others = this.#knownRole(role).filter((one) => !isOf(one, key, rangeEnd));
    const sorted = [...others, permission].sort((a, b) => Buffer.compare(a.key, b.key));
    this.#roles.set(role, sorted);
  }

  #revokePermission(role: string, key: Bytes, rangeEnd: Bytes): void {
    const permissions = this.#knownRole(role);
    const left = permissions.filter((one) => !isOf(one, key, rangeEnd));
    if (left.length === permissions.length) throw new KvError("permission-not-granted");
    this.#roles.set(role, left);
  }
}

function isOf(permission: Permission, key: Bytes, rangeEnd: Bytes): boolean {
  return (
    Buffer.compare(permission.key, key) === 0 && Buffer.compare(permission.rangeEnd, rangeEnd) === 0
  );
}
