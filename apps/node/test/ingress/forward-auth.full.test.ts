import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { installedBuilds } from "../../../../scripts/tested-programs.mjs";
import { authService, startCaddy } from "./caddy.js";

const REQUESTS = 20_000;
const BURST = 40;
/** Longer than the idle time of Caddy's pools, so that each burst dials again. */
const PAUSE_MS = 30;

it.each(installedBuilds("caddy"))(
  "Caddy $version asks only the authentication service about parallel requests",
  { timeout: 600_000 },
  async ({ path }) => {
    await using caddy = await startCaddy(path);
    const wrong = { questionsToApplication: 0, anonymousPassed: 0 };
    const application = createServer(({ url }, response) => {
      if (url === "/check") wrong.questionsToApplication++;
      if (url === "/anonymous") wrong.anonymousPassed++;
      response.end("ok");
    });
    await caddy.serve(["a.test forward-auth=sso.service:1/check"], {
      backends: [await caddy.backend(application)],
      auth: [await caddy.backend(authService())],
    });
    const statuses = {};
    const send = async (number: number) => {
      const status = await (number % 3 === 0
        ? caddy.status("a.test/anonymous")
        : caddy.status("a.test/known", { headers: { cookie: "session=ann" } }));
      statuses[status] = (statuses[status] ?? 0) + 1;
    };
    for (let sent = 0; sent < REQUESTS; sent += BURST) {
      await Promise.all(Array.from({ length: BURST }, (_, index) => send(sent + index)));
      await sleep(PAUSE_MS);
    }
    const anonymous = Math.ceil(REQUESTS / 3);
    expect({ ...wrong, statuses }).toEqual({
      questionsToApplication: 0,
      anonymousPassed: 0,
      statuses: { 200: REQUESTS - anonymous, 401: anonymous },
    });
  },
);
