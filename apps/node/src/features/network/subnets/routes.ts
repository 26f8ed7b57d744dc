import type { NamedNetwork } from "@flotilla/client";
import { type NetworkPool, UnitsError } from "@flotilla/units";
import { attachmentOf, formatPool, parsePool } from "@flotilla/units/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { encodeRecord } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";
import type { Ownership } from "../../projects/index.js";
import { networkRestrictions } from "../restrictions.js";
import { findClash, type Problem } from "./clashes.js";
import type { RefreshRoutes } from "./fresh-routes.js";
import { type PoolSource, poolsOf, storedUses } from "./known-pools.js";

const Body = v.strictObject({
  subnet: v.string(),
  gateway: v.exactOptional(v.string()),
  ipRange: v.exactOptional(v.string()),
  reserved: v.exactOptional(v.pipe(v.array(v.string()), v.maxLength(256))),
  driver: v.exactOptional(v.string()),
  parent: v.exactOptional(v.string()),
  mode: v.exactOptional(v.string()),
});

/** Adds the routes that create and remove networks with a subnet. */
export function subnetRoutes(
  router: Router,
  context: FeatureContext,
  refreshRoutes: RefreshRoutes,
): void {
  const { store, keys, view } = context;
  router
    .on("PUT /flotilla/v1/networks/:name", async ({ request, response, parameters }) => {
      const name = parameters["name"] ?? "";
      const body = checked(Body, await readJson(request));
      const text = formatPool(body);
      await view.refresh();
      const record = encodeRecord("networkPool", {
        pool: formatPool(await newPool(name, text, context, refreshRoutes)),
      });
      await view.reaches((await store.put(keys.of("networkPool", name), record)).revision);
      response.writeHead(204).end();
    })
    .on("DELETE /flotilla/v1/networks/:name", async ({ response, parameters }) => {
      const name = parameters["name"] ?? "";
      const { deleted, revision } = await store.delete(keys.of("networkPool", name));
      if (deleted === 0) {
        throw new NodeError("not-found", `no network ${name} was created with a subnet`, {
          hint: "flotilla docker network ls lists the networks",
        });
      }
      await view.reaches(revision);
      response.writeHead(204).end();
    });
}

async function newPool(
  name: string,
  text: string,
  source: PoolSource,
  refreshRoutes: RefreshRoutes,
): Promise<NetworkPool> {
  const refusal = ([cause, hint, reason]: Problem): NodeError =>
    new NodeError("bad-request", `cannot create the network ${name}: ${cause}`, { hint, reason });
  if (!/^\w[\w.-]{0,127}$/.test(name)) {
    throw refusal(["its name is not valid", "use at most 128 letters, digits, _, . and -"]);
  }
  let pool: NetworkPool;
  try {
    pool = parsePool(text);
  } catch (error) {
    throw UnitsError.is(error) ? refusal([error.message, error.hint ?? ""]) : error;
  }
  await refreshRoutes(pool);
  const { view } = source;
  const pools = poolsOf(view, storedUses(source));
  const known = pools.get(name);
  if (known !== undefined && formatPool(known) !== formatPool(pool)) {
    throw refusal([`it exists with ${formatPool(known)}`, "remove it and its containers first"]);
  }
  const problem = findClash(view, name, pool, pools);
  if (problem !== undefined) throw refusal(problem);
  return pool;
}

/** Lists the networks that units join, that were created with a subnet, or whose restrictions are kept. */
export function namedNetworks(source: PoolSource, ownership: Ownership): NamedNetwork[] {
  const { view, models } = source;
  const pools = poolsOf(view, storedUses(source));
  const restricted = networkRestrictions(source, ownership);
  const joined = [...view.units].flatMap(
    ([unit, { value }]) => attachmentOf(models.get(unit, value).model)?.networks ?? [],
  );
  const existing = new Set([...pools.keys(), ...joined.map(({ name }) => name)]);
  return [...new Set([...existing, ...restricted.keys()])].sort().map((name) => {
    const pool = pools.get(name);
    const restrictions = restricted.get(name);
    return {
      name,
      ...(pool && { pool }),
      ...(restrictions && { restrictions }),
      ...(!existing.has(name) && { down: true }),
    };
  });
}
