import { expect, it } from "vitest";
import { destinationOf } from "./formats.js";

const WEBHOOK = "https://discord.com/api/webhooks/12/a-B_c";

it.each([
  ["json", WEBHOOK, "slack", `${WEBHOOK}/slack`],
  ["slack", `${WEBHOOK}/?thread_id=3`, "slack", `${WEBHOOK}/slack?thread_id=3`],
  ["slack", `${WEBHOOK}/slack`, "slack", `${WEBHOOK}/slack`],
  ["json", "https://ptb.discordapp.com/api/v10/webhooks/1/a", "slack", /\/1\/a\/slack$/],
  ["json", "https://notdiscord.com/api/webhooks/1/a", "json", /\/1\/a$/],
])("sends a %s receiver at %s the format %s", (given, address, type, url) => {
  const wanted = typeof url === "string" ? url : expect.stringMatching(url);
  expect(destinationOf(given, address)).toEqual({ type, url: wanted });
});
