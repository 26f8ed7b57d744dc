import { text } from "node:stream/consumers";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import type { Peers } from "../../../api/peers.js";
import { type Router, readJson } from "../../../api/router.js";
import { limited } from "../../../limited.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Delivery } from "../delivery.js";
import type { KeyRing } from "../key-ring.js";
import type { AskManager } from "../managers.js";

const sender = { machine: v.string(), revision: v.number() };
const KeyRequest = v.object({ ...sender, keyId: v.optional(v.string()) });
const ValueRequest = v.object({ ...sender, id: v.string() });
const Reply = v.object({ wrapped: v.string() });

/** The limit for a whole request, including the reply's body. */
const REQUEST_MS = 10_000;

/** The parts of the daemon that the routes use. */
export interface SecretPeerRoutesOptions {
  readonly view: ClusterView;
  readonly ring: KeyRing;
  readonly delivery: Delivery;
}

/**
 * Adds the routes by which machines get values and managers get the key. A reply is encrypted to the
 * public key that the named machine published in the store, so naming another machine gains nothing.
 */
export function secretPeerRoutes(router: Router, options: SecretPeerRoutesOptions): void {
  const { view, ring, delivery } = options;
  router
    .on("POST /flotilla/v1/local/secrets/key", async ({ request, response }) => {
      const { machine, revision, keyId } = checked(KeyRequest, await readJson(request));
      await view.reaches(revision);
      sendJson(response, 200, { wrapped: ring.wrapFor(machine, keyId) });
    })
    .on(
      "POST /flotilla/v1/local/secrets/values",
      async ({ request, response }) => {
        const asked = checked(ValueRequest, await readJson(request));
        await view.reaches(asked.revision);
        sendJson(response, 200, { wrapped: await delivery.serve(asked) });
      },
      { workers: true },
    );
}

/** The client side of {@link secretPeerRoutes}. */
export function askThrough(peers: Peers): AskManager {
  return async (manager, what, body, signal) => {
    const response = await peers.open(manager, {
      route: `POST /flotilla/v1/local/secrets/${what}`,
      body,
      signal: limited(signal, REQUEST_MS),
    });
    return v.parse(Reply, JSON.parse(await text(response))).wrapped;
  };
}
