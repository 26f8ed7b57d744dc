import type { JoinTokenInfo, NewJoinToken } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { authorityFingerprint } from "../../../pki/fingerprint.js";
import { createJoinToken, JOIN_TOKEN_TTL_MS } from "../../../pki/join-token.js";
import { decodeJoinToken, joinTokenKey } from "../../../state/membership/member-table.js";
import { managerAddresses } from "../../../state/membership/member-view.js";
import { deleteOp, putOp } from "../../../state/writes/registry.js";
import { deletionsMax } from "../../../store/txn-limit.js";
import type { MembershipContext } from "./context.js";

const TTL_MS_MAX = 366 * 86_400_000;

const PostSchema = v.strictObject({
  role: v.picklist(["manager", "worker", "auto"]),
  ttlMs: v.optional(
    v.pipe(
      v.number(),
      v.integer(),
      v.minValue(1),
      v.maxValue(TTL_MS_MAX, "a join token is valid for one year at most"),
    ),
    JOIN_TOKEN_TTL_MS,
  ),
});

/** Adds the routes that create, list and revoke join tokens. */
export function joinTokenRoutes(router: Router, context: MembershipContext): void {
  const { store, keys, table } = context;
  router
    .on(
      "GET /flotilla/v1/join-tokens",
      async ({ response, signal }) => {
        await context.authority();
        const valid = (await listTokens(context, signal)).filter(
          (each) => each.expiresAt > Date.now(),
        );
        sendJson(
          response,
          200,
          valid.sort((a, b) => a.createdAt - b.createdAt),
        );
      },
      { manager: true },
    )
    .on("POST /flotilla/v1/join-tokens", async ({ request, response, signal }) => {
      const { role, ttlMs } = checked(PostSchema, await readJson(request));
      const fingerprint = authorityFingerprint((await context.authority()).certificate);
      const apis = managerAddresses(await table.list(signal)).map(({ api }) => api);
      const now = Date.now();
      const { id, text, record } = createJoinToken({ fingerprint, apis, role, now, ttlMs });
      const expired = (await listTokens(context, signal))
        .filter(({ expiresAt }) => expiresAt <= now)
        .slice(0, deletionsMax(store))
        .map((each) => deleteOp(joinTokenKey(keys, each.id)));
      const put = putOp(joinTokenKey(keys, id), JSON.stringify(record));
      await store.txn({ compare: [], success: [put, ...expired] }, { signal });
      const { createdAt, expiresAt } = record;
      sendJson(response, 200, {
        id,
        role,
        createdAt,
        expiresAt,
        token: text,
      } satisfies NewJoinToken);
    })
    .on("DELETE /flotilla/v1/join-tokens/:id", async ({ response, parameters, signal }) => {
      await context.authority();
      const id = parameters["id"] ?? "";
      const { deleted } = await store.delete(joinTokenKey(keys, id), { signal });
      if (deleted === 0) {
        throw new NodeError("not-found", `there is no join token ${id}`, {
          hint: "flotilla machine token ls lists them",
        });
      }
      response.writeHead(204).end();
    });
}

async function listTokens(
  { store, keys }: MembershipContext,
  signal: AbortSignal,
): Promise<JoinTokenInfo[]> {
  const prefix = joinTokenKey(keys, "");
  const { kvs } = await store.range(prefix, { prefix: true, signal });
  return kvs.flatMap(({ key, value }) => {
    const token = decodeJoinToken(value);
    if (token === undefined) return [];
    const id = Buffer.from(key).toString("utf8").slice(prefix.length);
    return [{ id, role: token.role, createdAt: token.createdAt, expiresAt: token.expiresAt }];
  });
}
