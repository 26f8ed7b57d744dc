import type { LocalPaths } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import type { FeatureContext } from "../feature.js";
import { declarationOf, nameOf, type Projects } from "../projects/index.js";

const NONE: LocalPaths = { composeFiles: [], directory: "/", mounts: [] };

const PathSchema = v.pipe(v.string(), v.regex(/^\/[^\0]{0,4000}$/, "expected an absolute path"));

const LocalPathsSchema = v.strictObject({
  composeFiles: v.array(PathSchema),
  directory: PathSchema,
  mounts: v.array(
    v.strictObject({
      service: v.string(),
      source: PathSchema,
      target: PathSchema,
      readOnly: v.boolean(),
      storedAs: v.string(),
    }),
  ),
});

/** Adds the routes that the CLI of 0.5.0 uses for a project's overrides on one machine. */
export function overrideRoutes(
  router: Router,
  context: Pick<FeatureContext, "store" | "keys" | "view" | "models"> & Pick<Projects, "ownership">,
): void {
  const { view, store, keys } = context;
  async function keyOf(call: Call): Promise<string> {
    const machine = call.parameters["machine"] ?? "";
    await view.refresh();
    if (view.machines.has(machine)) return `${nameOf(call)}/${machine}`;
    throw new NodeError("not-found", `no machine that is up has the ID ${machine}`);
  }
  router
    .on("GET /flotilla/v1/local-paths/:name/:machine", async (call) => {
      const key = await keyOf(call);
      const paths = view.records.localPaths.get(key)?.value ?? NONE;
      const { services } = declarationOf(nameOf(call), context).applied;
      const storedFiles = services.flatMap((service) => service.storedFiles);
      sendJson(call.response, 200, { ...paths, storedFiles });
    })
    .on("PUT /flotilla/v1/local-paths/:name/:machine", async (call) => {
      const paths = checked(LocalPathsSchema, await readJson(call.request));
      const key = keys.of("localPaths", await keyOf(call));
      const { revision } = await store.put(key, encodeRecord("localPaths", paths));
      await view.reaches(revision);
      sendJson(call.response, 200, paths);
    });
}
