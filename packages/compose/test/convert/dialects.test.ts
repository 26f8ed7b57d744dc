import { withPodContainers } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { convert, web } from "./support.js";

/** The output of release 0a7e35ad for `web("labels: { a: b }")`. */
const RELEASED = `[Unit]
Description=Compose service web of project shop

[Container]
Image=localhost/web
Pull=missing
Network=shop_default
NetworkAlias=web
NoNewPrivileges=false

[X-Flotilla]
Spread=flotilla.machine

[X-Compose]
Project=shop
Service=web
`;
const over = async (content: string, text: string, options = {}) =>
  (await convert(text, {}, { deployed: new Map([["shop-web@.service", content]]), ...options })).of(
    "web",
  ).content;

const inFormat3 = (content: string) => content.replace(/^Format=.*/m, "Format=3");

it("keeps the released unit of a service until it changes or is recreated", async () => {
  const text = web("labels: { a: b }");
  expect(await over(RELEASED, text)).toBe(RELEASED);
  expect(await over(RELEASED, text, { recreates: () => true })).toContain("Label=a=b");
  expect(await over(RELEASED, web("labels: { a: b }\nuser: '7'"))).toContain("Label=a=b");
});

it("notices a label that is added to a service of this release", async () => {
  const plain = (await convert(web(""), {}, { deployed: new Map() })).of("web").content;
  expect(await over(plain, web("labels: { a: b }"))).toContain("Label=a=b");
});

it("adds the container_name to the description, but restarts nothing for that", async () => {
  const text = web("container_name: front");
  const named = await over("", text);
  expect(named).toContain("Description=Compose service web of project shop, named front\n");
  const earlier = inFormat3(named).replace(", named front", "");
  expect(await over(earlier, text)).toBe(earlier);
  expect(await over(earlier, text, { recreates: () => true })).toBe(named);
  expect(await over(named, text)).toBe(named);
  const first = RELEASED.replace("NetworkAlias=web", "$&\nNetworkAlias=front");
  expect(await over(first, text)).toBe(first);
});

it("restarts no deployed service for the log limits that its release ignored", async () => {
  const text = web("logging: { options: { max-size: 1m } }");
  const limited = await over("", text);
  const plain = await over("", web(""));
  const earlier = inFormat3(plain);
  expect(limited).not.toBe(plain);
  expect(await over(plain, text)).toBe(limited);
  expect(await over(earlier, text)).toBe(earlier);
  expect(await over(RELEASED, text)).toBe(RELEASED);
  expect(await over(earlier, text, { recreates: () => true })).toBe(limited);
  expect(await over(limited, text.replace("1m", "2m"))).toContain("log-max-size=2000000");
  expect(await over(limited, web(""))).toBe(plain);
});

it("discards the output for the driver none, but restarts no deployed service for that", async () => {
  const text = web("logging: { driver: none }");
  const fresh = await convert(text, {}, { deployed: new Map() });
  expect([fresh.model("web").container.discardsOutput, fresh.notices]).toEqual([true, []]);
  const plain = await over("", web(""));
  expect(await over(plain, text)).toBe(fresh.of("web").content);

  const earlier = plain.replace(/^Format=.*/m, "Format=4");
  const kept = await convert(text, {}, { deployed: new Map([["shop-web@.service", earlier]]) });
  expect(kept.of("web").content).toBe(earlier);
  expect(JSON.stringify(kept.notices)).toContain("its output is stored");
  expect(await over(earlier, text, { recreates: () => true })).toBe(fresh.of("web").content);
  expect(await over(earlier, web(""))).toBe(earlier);

  const limits = "options: { max-size: 1m }";
  const limited = (await over("", web(`logging: { ${limits} }`))).replace("Format=5", "Format=4");
  expect(await over(limited, web(`logging: { driver: none, ${limits} }`))).toBe(limited);
});

it("states a policy that forbids restarts, but restarts no deployed service for that", async () => {
  const text = web("restart: 'no'");
  const plain = await over("", web(""));
  expect(plain).not.toContain("Restart=");
  expect(await over(plain, text)).toContain("Restart=no\n");
  const swarm = web("deploy: { restart_policy: { condition: none } }");
  expect(await over("", swarm)).toContain("Restart=no\n");

  const earlier = plain.replace(/^Format=.*/m, "Format=4");
  const kept = await convert(text, {}, { deployed: new Map([["shop-web@.service", earlier]]) });
  expect(kept.of("web").content).toBe(earlier);
  expect(JSON.stringify(kept.notices)).toContain("it starts again after a reboot");
  expect(await over(earlier, text, { recreates: () => true })).toContain("Restart=no\n");
});

it("keeps or changes the services of a pod together", async () => {
  const text = (keys: string, side: string) =>
    web(keys, `  side: { image: localhost/side, network_mode: "service:web", ${side} }`);
  const { services, of } = await convert(text("", ""));
  const { unit, content } = of("web").pod;
  const deployed = new Map([[unit, withPodContainers(content, services)]]);
  const same = await convert(text("labels: { a: b }", ""), {}, { deployed });
  expect(same.services).toEqual(services);
  const changed = await convert(text("labels: { a: b }", "user: '7'"), {}, { deployed });
  expect(changed.model("web").container.labels).toEqual({ a: "b" });
});

it("keeps uploading a writable file that the release uploaded, also on a machine", async () => {
  const text = web("volumes: ['./state.json:/app/state.json']");
  const config = "Config=shop.old,target=/app/state.json,mode=0644\nSpread=";
  const deployed = new Map([["shop-web@.service", RELEASED.replace("Spread=", config)]]);
  const localMachine = { id: "m1", canRun: () => true };
  const { binds } = await convert(text, { "state.json": "x" }, { deployed, localMachine });
  expect(binds).toMatchObject([{ action: "upload" }]);
});
