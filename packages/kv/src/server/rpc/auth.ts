import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { Permission, PermissionType } from "@flotilla/kv-client";
import { KvError } from "@flotilla/kv-client";
import type { AuthAction } from "@flotilla/kv-client/internal";
import {
  authPb as authpb,
  encode,
  rpcPb as pb,
  writeHeaderOnly,
} from "@flotilla/kv-client/internal";
import { isEmptyRange, toRange } from "../../store/key-range.js";
import type { Backend } from "../backend.js";
import type { AuthService, Password } from "../services/auth-service.js";
import { readMessage, unary, wireHeader } from "./messages.js";
import type { RpcMethod } from "./rpc.js";

type WireHeader = MessageInitShape<typeof pb.ResponseHeaderSchema>;

const TYPES: Readonly<Record<authpb.Permission_Type, PermissionType>> = {
  [authpb.Permission_Type.READ]: "read",
  [authpb.Permission_Type.WRITE]: "write",
  [authpb.Permission_Type.READWRITE]: "readwrite",
};
const WIRE_TYPES: Readonly<Record<PermissionType, authpb.Permission_Type>> = {
  read: authpb.Permission_Type.READ,
  write: authpb.Permission_Type.WRITE,
  readwrite: authpb.Permission_Type.READWRITE,
};

const at = (method: string): string => `/etcdserverpb.Auth/${method}`;

/** Returns the RPC methods of etcd's Auth service. */
export function authMethods(backend: Backend, auth: AuthService): readonly RpcMethod[] {
  return [
    ...switchMethods(backend, auth),
    ...userMethods(backend, auth),
    ...roleMethods(backend, auth),
  ];
}

const headerOf = (backend: Backend): WireHeader => wireHeader(backend.header());

/** Builds a method that makes one auth change and responds with only a header. */
function changes<Q extends DescMessage>(
  backend: Backend,
  auth: AuthService,
  method: string,
  request: Q,
  changeOf: (request: MessageShape<Q>) => AuthAction,
): RpcMethod {
  return {
    kind: "unary",
    path: at(method),
    handle: async (bytes, caller) => {
      await auth.change(changeOf(readMessage(request, bytes)), { caller });
      return encode(writeHeaderOnly, backend.header());
    },
  };
}

function switchMethods(backend: Backend, auth: AuthService): readonly RpcMethod[] {
  return [
    changes(backend, auth, "AuthEnable", pb.AuthEnableRequestSchema, () => ({ action: "enable" })),
    changes(backend, auth, "AuthDisable", pb.AuthDisableRequestSchema, () => ({
      action: "disable",
    })),
    unary(
      at("AuthStatus"),
      pb.AuthStatusRequestSchema,
      pb.AuthStatusResponseSchema,
      async (_, caller) => {
        const { enabled, revision } = await auth.status({ caller });
        return { header: headerOf(backend), enabled, authRevision: BigInt(revision) };
      },
    ),
    unary(
      at("Authenticate"),
      pb.AuthenticateRequestSchema,
      pb.AuthenticateResponseSchema,
      async ({ name, password }, caller) => {
        const token = await auth.authenticate(name, password, { caller });
        return { header: headerOf(backend), token };
      },
    ),
  ];
}

function userMethods(backend: Backend, auth: AuthService): readonly RpcMethod[] {
  return [
    unary(
      at("UserAdd"),
      pb.AuthUserAddRequestSchema,
      pb.AuthUserAddResponseSchema,
      async (q, caller) => {
        const password = q.options?.noPassword === true ? null : passwordOf(q);
        await auth.addUser(q.name, password, { caller });
        return { header: headerOf(backend) };
      },
    ),
    unary(
      at("UserGet"),
      pb.AuthUserGetRequestSchema,
      pb.AuthUserGetResponseSchema,
      async (q, caller) => {
        const roles = await auth.userRoles(q.name, { caller });
        return { header: headerOf(backend), roles: [...roles] };
      },
    ),
    unary(
      at("UserList"),
      pb.AuthUserListRequestSchema,
      pb.AuthUserListResponseSchema,
      async (_, caller) => {
        const users = await auth.users({ caller });
        return { header: headerOf(backend), users: [...users] };
      },
    ),
    changes(backend, auth, "UserDelete", pb.AuthUserDeleteRequestSchema, ({ name }) => ({
      action: "user-delete",
      user: name,
    })),
    unary(
      at("UserChangePassword"),
      pb.AuthUserChangePasswordRequestSchema,
      pb.AuthUserChangePasswordResponseSchema,
      async (q, caller) => {
        await auth.changePassword(q.name, passwordOf(q), { caller });
        return { header: headerOf(backend) };
      },
    ),
    changes(
      backend,
      auth,
      "UserGrantRole",
      pb.AuthUserGrantRoleRequestSchema,
      ({ user, role }) => ({ action: "user-grant", user, role }),
    ),
    changes(
      backend,
      auth,
      "UserRevokeRole",
      pb.AuthUserRevokeRoleRequestSchema,
      ({ name, role }) => ({ action: "user-revoke", user: name, role }),
    ),
  ];
}

function roleMethods(backend: Backend, auth: AuthService): readonly RpcMethod[] {
  return [
    changes(backend, auth, "RoleAdd", pb.AuthRoleAddRequestSchema, ({ name }) => ({
      action: "role-add",
      role: name,
    })),
    unary(
      at("RoleGet"),
      pb.AuthRoleGetRequestSchema,
      pb.AuthRoleGetResponseSchema,
      async (q, caller) => {
        const permissions = await auth.permissions(q.role, { caller });
        return { header: headerOf(backend), perm: permissions.map(wirePermission) };
      },
    ),
    unary(
      at("RoleList"),
      pb.AuthRoleListRequestSchema,
      pb.AuthRoleListResponseSchema,
      async (_, caller) => {
        const roles = await auth.roles({ caller });
        return { header: headerOf(backend), roles: [...roles] };
      },
    ),
    changes(backend, auth, "RoleDelete", pb.AuthRoleDeleteRequestSchema, ({ role }) => ({
      action: "role-delete",
      role,
    })),
    changes(
      backend,
      auth,
      "RoleGrantPermission",
      pb.AuthRoleGrantPermissionRequestSchema,
      ({ name, perm }) => ({ action: "role-grant", role: name, permission: permissionOf(perm) }),
    ),
    changes(
      backend,
      auth,
      "RoleRevokePermission",
      pb.AuthRoleRevokePermissionRequestSchema,
      ({ role, key, rangeEnd }) => ({ action: "role-revoke", role, key, rangeEnd }),
    ),
  ];
}

function permissionOf(permission: authpb.Permission | undefined): Permission {
  const type = permission === undefined ? undefined : TYPES[permission.permType];
  if (permission === undefined || type === undefined) throw new KvError("permission-not-given");
  const { key, rangeEnd } = permission;
  // A permission that matches no key is a mistake. Older logs may still contain such grants.
  if (key.length === 0 || isEmptyRange(toRange(key, rangeEnd))) {
    throw new KvError("invalid-auth-management");
  }
  return { type, key, rangeEnd };
}

function wirePermission({
  type,
  key,
  rangeEnd,
}: Permission): MessageInitShape<typeof authpb.PermissionSchema> {
  return {
    permType: WIRE_TYPES[type],
    key: Uint8Array.from(key),
    rangeEnd: Uint8Array.from(rangeEnd),
  };
}

function passwordOf(request: {
  readonly password: string;
  readonly hashedPassword: string;
}): Password {
  const { password, hashedPassword } = request;
  return hashedPassword === "" ? password : { hash: hashedPassword };
}
