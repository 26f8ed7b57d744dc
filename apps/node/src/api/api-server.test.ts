import { pino } from "pino";
import { describe, expect, it } from "vitest";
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

describe("the listener on loopback", () => {
  const router = new Router().mount("/hello", ({ response }) => void response.end("hello"));
  const address = { host: "127.0.0.2", port: 0 };

  it("serves the same port, until the server closes", async () => {
    const api = await serve(router, { address, alsoOnLoopback: true });
    const url = `http://127.0.0.1:${api.address.port}/hello`;
    expect(await (await fetch(url)).text()).toBe("hello");
    await api[Symbol.asyncDispose]();
    await expect(fetch(url)).rejects.toThrow();
  });

  it("is left out if its port is taken", async () => {
    const { port } = (await serve(new Router())).address;
    const api = await serve(router, { address: { ...address, port }, alsoOnLoopback: true });
    expect(await (await fetch(`${api.url}/hello`)).text()).toBe("hello");
  });
});
