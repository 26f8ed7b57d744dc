import { Connection, readLines } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { serve } from "../../test/support/serve.js";
import { streamJob } from "./job-stream.js";
import { Router } from "./router.js";

it("says how much progress it dropped for a slow reader", async () => {
  const text = "x".repeat(1 << 20);
  const router = new Router().on("POST /flotilla/v1/images/build", ({ response }) =>
    streamJob(response, async (report) => {
      for (let i = 0; i < 20; i++) void report({ type: "output", text });
      return [];
    }),
  );
  const connection = new Connection({ endpoints: [(await serve(router)).url] });
  const response = await connection.open({ method: "POST", path: "/flotilla/v1/images/build" });
  const events = [];
  for await (const line of readLines(response)) if (line) events.push(JSON.parse(line));
  const [warning, done] = events.splice(-2);
  expect(warning.text).toMatch(`${20 - events.length} pieces of output are missing`);
  expect(done.type).toBe("done");
});
