import { pino } from "pino";
import { expect, it } from "vitest";
import { serve } from "../../test/support/serve.js";
import { Router } from "./router.js";

it("survives and logs an error while writing a response", async () => {
  const logged: string[] = [];
  const router = new Router().mount("/late", ({ response }) => {
    response.end("all");
    response.write("and more");
  });
  const api = await serve(router, {
    log: pino({ level: "error" }, { write: (text) => void logged.push(text) }),
  });
  expect(await (await fetch(`${api.url}/late`)).text()).toBe("all");
  expect(logged).toEqual([expect.stringContaining("write after end")]);
});
