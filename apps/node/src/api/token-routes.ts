import type { TokenInfo } from "@flotilla/client";
import * as v from "valibot";
import { NodeError } from "../errors.js";
import type { TokenRecord } from "../state/records.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { Registry } from "../state/writes/registry.js";
import { ProjectSchema, projectLimit } from "./auth/project-limit.js";
import { isValid, makeToken } from "./auth/tokens.js";
import { checked } from "./checked.js";
import { sendJson } from "./http-errors.js";
import { type Router, readJson } from "./router.js";

const PostSchema = v.strictObject({
  name: v.pipe(v.string(), v.nonEmpty("a token needs a name"), v.maxLength(128)),
  role: v.picklist(["read", "deploy", "admin"]),
  project: v.optional(ProjectSchema),
  ttlMs: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1))),
});

/** Registers the routes that create, list and revoke API tokens. */
export function tokenRoutes(
  router: Router,
  { view, registry }: { readonly view: ClusterView; readonly registry: Registry },
): void {
  router
    .on("GET /flotilla/v1/tokens", ({ response }) => {
      const tokens = [...view.tokens].flatMap(([id, { value }]) =>
        isValid(value, view) ? [tokenInfo(id, value)] : [],
      );
      sendJson(
        response,
        200,
        tokens.sort((a, b) => a.createdAt - b.createdAt),
      );
    })
    .on("POST /flotilla/v1/tokens", async ({ request, response }) => {
      const { name, role, project, ttlMs } = checked(PostSchema, await readJson(request));
      const { id, token, hash } = makeToken(project);
      const createdAt = Date.now();
      const record: TokenRecord = {
        name,
        role,
        ...projectLimit(role, project),
        hash,
        createdAt,
        ...(ttlMs === undefined ? {} : { expiresAt: createdAt + ttlMs }),
      };
      const invalid = [...view.tokens].filter(([, { value }]) => !isValid(value, view));
      await registry.putToken(id, record, { instead: invalid.map(([old]) => old) });
      sendJson(response, 200, { ...tokenInfo(id, record), token });
    })
    .on("DELETE /flotilla/v1/tokens/:id", async ({ response, parameters }) => {
      const id = parameters["id"] ?? "";
      if (!view.tokens.has(id)) {
        throw new NodeError("not-found", `there is no token ${id}`, {
          hint: "flotilla token list lists the tokens",
        });
      }
      await registry.revokeToken(id);
      response.writeHead(204).end();
    });
}

/** Returns the fields of a token's record that the API shows. */
export function tokenInfo(id: string, { hash: _, login, ...rest }: TokenRecord): TokenInfo {
  return { id, ...rest, ...(login && { login: login.stage }) };
}
