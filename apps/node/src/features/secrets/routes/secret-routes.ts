import type { PutSecretResult, SecretKind } from "@flotilla/client";
import { isSecretName, SECRET_NAME_RULE } from "@flotilla/units/internal";
import * as v from "valibot";
import { sendJson } from "../../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { revokedIn, type UnitResolver } from "../../../state/units/unit-resolver.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { parseClusterKeys } from "../cluster-key.js";
import type { KeyRing } from "../key-ring.js";
import type { KeyRotation } from "../rotation/key-rotation.js";
import { currentVersion, referenceOf, valueId } from "../usage.js";
import { unknownSecret, type Vault } from "../vault.js";

/** The parts of the daemon that the routes use. */
export interface SecretRoutesOptions {
  readonly view: ClusterView;
  readonly vault: Vault;
  readonly ring: KeyRing;
  readonly rotation: KeyRotation;
  readonly resolvers: readonly UnitResolver[];
}

/** Adds the routes for secrets, config files and the cluster key. */
export function secretRoutes(router: Router, options: SecretRoutesOptions): void {
  const { view, vault, ring, rotation, resolvers } = options;
  for (const kind of ["secret", "config"] as const) {
    router
      .on(`GET /flotilla/v1/${kind}s`, ({ response }) => sendJson(response, 200, vault.list(kind)))
      .on(`PUT /flotilla/v1/${kind}s/:name`, async (call) => {
        ring.requireManager();
        const name = nameOf(kind, call);
        const text = await readField(call, "value");
        const value = Buffer.from(text, "base64");
        if (value.toString("base64") !== text) {
          throw new NodeError("bad-request", "value: not valid base64");
        }
        const { info, changed } = await vault.set(kind, name, value);
        // A limited caller must not learn the units of other projects.
        const withheld = (call.caller.project === undefined ? info.outdated : []).filter((unit) =>
          revokedIn(resolvers, unit, view.units.get(unit)?.value.content ?? "").some(
            (one) => one.kind === kind && one.name === name,
          ),
        );
        const result: PutSecretResult = {
          ...info,
          changed,
          ...(withheld.length > 0 && { withheld }),
        };
        sendJson(call.response, 200, result);
      })
      .on(`DELETE /flotilla/v1/${kind}s/:name`, async (call) => {
        ring.requireManager();
        await vault.remove(kind, nameOf(kind, call), call.query.get("force") === "true");
        call.response.writeHead(204).end();
      });
  }
  router
    .on(
      "GET /flotilla/v1/configs/:name",
      async (call) => {
        ring.requireManager();
        const name = nameOf("config", call);
        const reference = referenceOf("config", name);
        await view.refresh();
        const version = currentVersion(view, reference);
        if (version === undefined) throw unknownSecret("config", name);
        const value = Buffer.from(await vault.read(valueId(reference, version)));
        sendJson(call.response, 200, { value: value.toString("base64") });
      },
      { manager: true },
    )
    .on(
      "GET /flotilla/v1/secret-key",
      async ({ response }) => {
        const key = await ring.export();
        response.setHeader("cache-control", "no-store");
        sendJson(response, 200, { key });
      },
      { manager: true },
    )
    .on("PUT /flotilla/v1/secret-key", async (call) => {
      const keys = parseClusterKeys(await readField(call, "key"));
      if (keys === undefined) {
        throw new NodeError("bad-request", "this is not a cluster key, or it is damaged", {
          hint: "use the output of `flotilla secret key export`, or a manager's secrets.key",
        });
      }
      await ring.import(keys);
      call.response.writeHead(204).end();
    })
    .on(
      "GET /flotilla/v1/secret-key/rotation",
      ({ response }) => sendJson(response, 200, rotation.status()),
      { manager: true },
    )
    .on("POST /flotilla/v1/secret-key/rotation", async ({ response }) => {
      await rotation.start();
      sendJson(response, 200, rotation.status());
    })
    .on("DELETE /flotilla/v1/secret-key", async ({ response }) => {
      await ring.reset();
      response.writeHead(204).end();
    });
}

function nameOf(kind: SecretKind, { parameters }: Call): string {
  const name = parameters["name"] ?? "";
  if (isSecretName(name)) return name;
  throw new NodeError("bad-request", `${JSON.stringify(name)} is not a ${kind} name`, {
    hint: SECRET_NAME_RULE,
  });
}

/** Unlike `checked`, never quotes the body in its error. */
async function readField({ request }: Call, field: string): Promise<string> {
  const result = v.safeParse(v.strictObject({ [field]: v.string() }), await readJson(request));
  const text = result.success ? result.output[field] : undefined;
  if (text !== undefined) return text;
  throw new NodeError("bad-request", `the body must be an object with one string, "${field}"`);
}
