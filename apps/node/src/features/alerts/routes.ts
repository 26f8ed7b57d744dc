import { messageOf } from "@flotilla/internal";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Call, type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import type { Receivers } from "./receivers.js";

const DELAY = "must be from 1 s to 24 h";
/** No message may quote the URL. */
const NOT_A_URL = "must be an http:// or https:// URL of at most 2,048 characters";

const ReceiverSchema = v.strictObject({
  url: v.pipe(
    v.string(NOT_A_URL),
    v.check((url) => /^https?:\/\/\S{1,2040}$/i.test(url) && URL.canParse(url), NOT_A_URL),
  ),
  type: v.picklist(["json", "slack", "ntfy", "heartbeat"]),
  delayMs: v.optional(
    v.pipe(v.number(), v.minValue(1_000, DELAY), v.maxValue(86_400_000, DELAY)),
    60_000,
  ),
  severity: v.optional(v.picklist(["warning", "error"]), "warning"),
  updates: v.exactOptional(v.boolean()),
});

/** Adds the routes that list, add, remove and test receivers. */
export function alertRoutes(router: Router, receivers: Receivers): void {
  router
    .on("GET /flotilla/v1/alerts", ({ response }) => sendJson(response, 200, receivers.list()))
    .on("PUT /flotilla/v1/alerts/:name", async (call) => {
      const name = nameOf(call);
      const body = checked(ReceiverSchema, await readJson(call.request));
      const { url, updates, ...receiver } = body;
      if (updates && receiver.type === "heartbeat") {
        throw new NodeError("bad-request", "a heartbeat cannot announce updates", {
          hint: "add a receiver of another type for them",
        });
      }
      const announcing = updates && { announcesSince: Date.now() };
      await receivers.add(name, url, { ...receiver, ...announcing });
      sendJson(call.response, 200, { name, ...receiver, ...(updates && { updates }), firing: [] });
    })
    .on("DELETE /flotilla/v1/alerts/:name", async (call) => {
      await receivers.remove(nameOf(call));
      call.response.writeHead(204).end();
    })
    .on("POST /flotilla/v1/alerts/:name/test", async (call) => {
      const receiver = await receivers.read(nameOf(call), call.signal);
      const result = await receivers
        .deliver(receiver, { test: true, firing: [], resolved: [] }, call.signal)
        .then(
          () => ({}),
          (error: unknown) => ({ error: messageOf(error) }),
        );
      sendJson(call.response, 200, result);
    });
}

function nameOf({ parameters: { name = "" } }: Pick<Call, "parameters">): string {
  if (/^[A-Za-z0-9][\w.-]{0,62}$/.test(name)) return name;
  // The text is not quoted, because it may be a URL that was given in place of a name.
  throw new NodeError("bad-request", "the name of the receiver is not valid", {
    hint: "use up to 63 letters, digits, dots, dashes and underscores; flotilla alert ls lists the names",
  });
}
