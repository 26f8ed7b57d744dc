import { isValidUnitName } from "@flotilla/units";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { type Router, readJson } from "../../../api/router.js";
import { encodeRecord } from "../../../state/records.js";
import type { FeatureContext } from "../../feature.js";

const name = v.pipe(v.string(), v.regex(/^\w[\w.-]{0,252}$/));
const unitName = v.pipe(
  v.string(),
  v.check((text) => isValidUnitName(text), "must be a unit's name"),
);

const Identity = v.strictObject({
  name: v.exactOptional(name),
  addresses: v.record(name, v.pipe(v.string(), v.ipv4())),
});

/** Adds the routes that set and remove the name and addresses which a unit's container keeps. */
export function identityRoutes(router: Router, { store, keys, view }: FeatureContext): void {
  const keyOf = (unit: string | undefined): string =>
    keys.of("keptIdentity", checked(unitName, unit));
  router
    .on("PUT /flotilla/v1/kept-identities/:name", async ({ request, response, parameters }) => {
      const record = encodeRecord("keptIdentity", checked(Identity, await readJson(request)));
      const { revision } = await store.put(keyOf(parameters["name"]), record);
      await view.reaches(revision);
      response.writeHead(204).end();
    })
    .on("DELETE /flotilla/v1/kept-identities/:name", async ({ response, parameters }) => {
      const { deleted, revision } = await store.delete(keyOf(parameters["name"]));
      if (deleted > 0) await view.reaches(revision);
      response.writeHead(204).end();
    });
}
