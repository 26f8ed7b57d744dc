import { warnOfUnknownOptions } from "@flotilla/internal/options";
import type { Permission, PermissionType } from "../api/types.js";
import * as auth from "../gen/authpb/auth_pb.js";
import * as pb from "../gen/etcdserverpb/rpc_pb.js";
import { CALL_OPTIONS, PERMISSION_OPTIONS } from "../known-options.js";
import type { Caller } from "./caller.js";
import type { BytesLike, CallOptions, KeySelector } from "./key-value.js";
import { toInterval } from "./keys.js";
import { ProtobufCaller, rpcOf } from "./protobuf-caller.js";

const rpc = rpcOf("etcdserverpb.Auth");
const ENABLE = rpc("AuthEnable", pb.AuthEnableRequestSchema, pb.AuthEnableResponseSchema);
const DISABLE = rpc("AuthDisable", pb.AuthDisableRequestSchema, pb.AuthDisableResponseSchema);
const STATUS = rpc("AuthStatus", pb.AuthStatusRequestSchema, pb.AuthStatusResponseSchema);
const USER_ADD = rpc("UserAdd", pb.AuthUserAddRequestSchema, pb.AuthUserAddResponseSchema);
const USER_GET = rpc("UserGet", pb.AuthUserGetRequestSchema, pb.AuthUserGetResponseSchema);
const USER_LIST = rpc("UserList", pb.AuthUserListRequestSchema, pb.AuthUserListResponseSchema);
const USER_DELETE = rpc(
  "UserDelete",
  pb.AuthUserDeleteRequestSchema,
  pb.AuthUserDeleteResponseSchema,
);
const USER_PASSWORD = rpc(
  "UserChangePassword",
  pb.AuthUserChangePasswordRequestSchema,
  pb.AuthUserChangePasswordResponseSchema,
);
const USER_GRANT = rpc(
  "UserGrantRole",
  pb.AuthUserGrantRoleRequestSchema,
  pb.AuthUserGrantRoleResponseSchema,
);
const USER_REVOKE = rpc(
  "UserRevokeRole",
  pb.AuthUserRevokeRoleRequestSchema,
  pb.AuthUserRevokeRoleResponseSchema,
);
const ROLE_ADD = rpc("RoleAdd", pb.AuthRoleAddRequestSchema, pb.AuthRoleAddResponseSchema);
const ROLE_GET = rpc("RoleGet", pb.AuthRoleGetRequestSchema, pb.AuthRoleGetResponseSchema);
const ROLE_LIST = rpc("RoleList", pb.AuthRoleListRequestSchema, pb.AuthRoleListResponseSchema);
const ROLE_DELETE = rpc(
  "RoleDelete",
  pb.AuthRoleDeleteRequestSchema,
  pb.AuthRoleDeleteResponseSchema,
);
const ROLE_GRANT = rpc(
  "RoleGrantPermission",
  pb.AuthRoleGrantPermissionRequestSchema,
  pb.AuthRoleGrantPermissionResponseSchema,
);
const ROLE_REVOKE = rpc(
  "RoleRevokePermission",
  pb.AuthRoleRevokePermissionRequestSchema,
  pb.AuthRoleRevokePermissionResponseSchema,
);

const PERMISSION_TYPES: Readonly<Record<PermissionType, auth.Permission_Type>> = {
  read: auth.Permission_Type.READ,
  write: auth.Permission_Type.WRITE,
  readwrite: auth.Permission_Type.READWRITE,
};
const PERMISSION_NAMES = ["read", "write", "readwrite"] as const;

/** A password or its bcrypt hash (`$2b$…`). etcd does not accept the hash. */
export type PasswordOrHash = string | { readonly hash: string };

/**
 * Manages users, roles and authentication through etcd's Auth service. Methods reject with KvError.
 *
 * @example
 * ```ts
 * await kv.auth.addUser("root", "secret");
 * await kv.auth.addRole("root");
 * await kv.auth.grantRole("root", "root");
 * await kv.auth.enable();
 * ```
 */
export class AuthAdmin {
  readonly #caller: ProtobufCaller;

  /** Use {@link KeyValueClient.auth}. */
  constructor(caller: Caller) {
    this.#caller = new ProtobufCaller(caller);
  }

  /**
   * Enables authentication. Rejects with `root-user-missing` or `root-role-missing` unless a user
   * root has the role root.
   */
  async enable(options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.enable", options, CALL_OPTIONS);
    await this.#caller.write(ENABLE, {}, options);
  }

  /** Disables authentication. Users and roles are kept. */
  async disable(options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.disable", options, CALL_OPTIONS);
    await this.#caller.write(DISABLE, {}, options);
  }

  /** Reports whether authentication is enabled. etcd before 3.5 rejects with `internal`. */
  async isEnabled(options?: CallOptions): Promise<boolean> {
    warnOfUnknownOptions("AuthAdmin.isEnabled", options, CALL_OPTIONS);
    return (await this.#caller.read(STATUS, {}, options)).enabled;
  }

  /** Adds a user. A user without a password can authenticate only with a certificate. */
  async addUser(
    name: string,
    password: PasswordOrHash | null,
    options?: CallOptions,
  ): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.addUser", options, CALL_OPTIONS);
    const noPassword = password === null;
    const request = { name, ...fieldsOf(password ?? ""), options: { noPassword } };
    await this.#caller.write(USER_ADD, request, options);
  }

  /** Deletes a user. Rejects with `user-not-found` if there is none. */
  async deleteUser(name: string, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.deleteUser", options, CALL_OPTIONS);
    await this.#caller.write(USER_DELETE, { name }, options);
  }

  /** Changes a password and invalidates the user's tokens. */
  async changePassword(
    name: string,
    password: PasswordOrHash,
    options?: CallOptions,
  ): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.changePassword", options, CALL_OPTIONS);
    await this.#caller.write(USER_PASSWORD, { name, ...fieldsOf(password) }, options);
  }

  /** Lists all user names, sorted. */
  async users(options?: CallOptions): Promise<readonly string[]> {
    warnOfUnknownOptions("AuthAdmin.users", options, CALL_OPTIONS);
    return (await this.#caller.read(USER_LIST, {}, options)).users;
  }

  /** Names of the roles that a user has. */
  async rolesOf(user: string, options?: CallOptions): Promise<readonly string[]> {
    warnOfUnknownOptions("AuthAdmin.rolesOf", options, CALL_OPTIONS);
    return (await this.#caller.read(USER_GET, { name: user }, options)).roles;
  }

  /** Grants a role to a user. */
  async grantRole(user: string, role: string, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.grantRole", options, CALL_OPTIONS);
    await this.#caller.write(USER_GRANT, { user, role }, options);
  }

  /** Revokes a role. Rejects with `role-not-granted` if the user does not have it. */
  async revokeRole(user: string, role: string, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.revokeRole", options, CALL_OPTIONS);
    await this.#caller.write(USER_REVOKE, { name: user, role }, options);
  }

  /** Adds a role without permissions. The role `root` always has full access. */
  async addRole(name: string, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.addRole", options, CALL_OPTIONS);
    await this.#caller.write(ROLE_ADD, { name }, options);
  }

  /** Deletes a role and revokes it from all users. */
  async deleteRole(role: string, options?: CallOptions): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.deleteRole", options, CALL_OPTIONS);
    await this.#caller.write(ROLE_DELETE, { role }, options);
  }

  /** Lists all role names, sorted. */
  async roles(options?: CallOptions): Promise<readonly string[]> {
    warnOfUnknownOptions("AuthAdmin.roles", options, CALL_OPTIONS);
    return (await this.#caller.read(ROLE_LIST, {}, options)).roles;
  }

  /** Lists a role's permissions. */
  async permissionsOf(role: string, options?: CallOptions): Promise<readonly Permission[]> {
    warnOfUnknownOptions("AuthAdmin.permissionsOf", options, CALL_OPTIONS);
    const { perm } = await this.#caller.read(ROLE_GET, { role }, options);
    return perm.map(({ permType, key, rangeEnd }) => ({
      type: PERMISSION_NAMES[permType],
      key,
      rangeEnd,
    }));
  }

  /** Grants a role access to a key, prefix or range. */
  async grantPermission(
    role: string,
    type: PermissionType,
    key: BytesLike,
    options?: CallOptions & KeySelector,
  ): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.grantPermission", options, PERMISSION_OPTIONS);
    const perm = { permType: PERMISSION_TYPES[type], ...toInterval(key, options) };
    await this.#caller.write(ROLE_GRANT, { name: role, perm }, options);
  }

  /** Revokes a permission. The key or range must match one that was granted. */
  async revokePermission(
    role: string,
    key: BytesLike,
    options?: CallOptions & KeySelector,
  ): Promise<void> {
    warnOfUnknownOptions("AuthAdmin.revokePermission", options, PERMISSION_OPTIONS);
    await this.#caller.write(ROLE_REVOKE, { role, ...toInterval(key, options) }, options);
  }
}

function fieldsOf(password: PasswordOrHash): { password?: string; hashedPassword?: string } {
  return typeof password === "string" ? { password } : { hashedPassword: password.hash };
}
