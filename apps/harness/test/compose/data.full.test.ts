import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { ONLY_WAITS } from "../support.js";
import { shellProject } from "./project.js";

let cluster: NetworkCluster;

const service = (volumes: string[], keys = {}) => ({
  image: BUSYBOX,
  command: ["sleep", "1000"],
  stop_signal: "SIGKILL",
  volumes,
  healthcheck: { test: "true", start_period: "1m", start_interval: "200ms" },
  deploy: { update_config: { monitor: "2s" } },
  ...keys,
});

const deleted = (output: string) => output.match(/\S+(?=: deleted)/g) ?? [];

describe.runIf(canRunNetworkCluster).concurrent("the data of Compose projects", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("down -v keeps the volumes of an inactive profile", async () => {
    const archive = service(["archive:/data", "/anonymous"], { profiles: ["archive"] });
    const { ok } = shellProject(cluster, "app", {
      services: { web: service(["cache:/cache"]), archive },
      volumes: { cache: {}, archive: {} },
    });
    await ok(`flotilla compose --profile archive up
      flotilla compose exec archive touch /data/a /anonymous/b`);
    expect(deleted(await ok("flotilla compose down -v"))).toEqual(["app_cache"]);
    await ok("flotilla compose up archive; flotilla compose exec archive ls /data/a /anonymous/b");
    expect(deleted(await ok("flotilla compose --profile '*' down -v"))).toHaveLength(2);
  });

  it("a project neither mounts nor deletes the volume of one with a similar name", async () => {
    const model = (volume: string, keys = {}) => ({
      services: { db: service([`${volume}:/data`]) },
      volumes: { [volume]: keys },
    });
    const tenant = shellProject(cluster, "shop", model("db_data"), {}, { isLimited: true });
    await tenant.ok(`flotilla compose up
      flotilla compose exec db touch /data/file
      flotilla compose down`);

    const other = shellProject(cluster, "shop_db", model("data"));
    for (const verb of ["up", "up --dry-run", "run --rm db true"]) {
      expect(await other.run(`flotilla compose ${verb}`)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining("the volume shop_db_data belongs to project shop"),
      });
    }
    const down = await other.run("flotilla compose down -v");
    expect([down.code, down.stderr]).toEqual([1, expect.stringContaining("shop_db_data is kept")]);
    const request = { action: "down", volumes: ["shop_db_data"] } as const;
    expect((await cluster.api.deployments.plan("shop_db", request)).volumes).toEqual([]);
    // The hint's way to share it.
    other.write(model("data", { external: true, name: "shop_db_data" }));
    await other.ok("flotilla compose run --rm db ls /data/file; flotilla compose down -v");
    expect(deleted(await tenant.ok("flotilla compose down -v"))).toEqual(["shop_db_data"]);
  });

  it("a project neither inherits nor deletes another's anonymous volumes", async () => {
    const first = shellProject(cluster, "blog-db", { services: { x: service(["/data"]) } });
    await first.ok("flotilla compose up; flotilla compose down");
    const other = shellProject(cluster, "blog", { services: { "db-x": service(["/data"]) } });
    expect((await other.run("flotilla compose up")).stderr).toContain("belongs to project blog-db");
    expect(deleted(await other.ok("flotilla compose down -v"))).toEqual([]);
    expect(deleted(await first.ok("flotilla compose down -v"))).toHaveLength(1);
  });

  it("run migrates the data of a service that is healthy only afterwards", async () => {
    const healthcheck = (file: string) => ({
      test: `test -e /data/${file}`,
      interval: "200ms",
      retries: 10_000,
    });
    const model = (version: string) => ({
      services: {
        db: service(["data:/data"], {
          command: ["sh", "-c", "sleep 2; touch /data/db; exec sleep 1000"],
          healthcheck: healthcheck("db"),
        }),
        api: service(["data:/data"], { healthcheck: healthcheck(version) }),
        migrate: service(["data:/data"], {
          profiles: ["tools"],
          depends_on: {
            api: { condition: "service_started" },
            db: { condition: "service_healthy" },
          },
          command: ["cp", "/data/db", `/data/${version}`],
        }),
      },
      volumes: { data: {} },
    });
    const { ok, write } = shellProject(cluster, "schema", model("1"));
    for (const version of ["1", "2"]) {
      write(model(version));
      await ok("flotilla compose run --rm migrate; flotilla compose up");
    }
  });

  it("a copy of the project directory does not write to the original", async () => {
    const { ok, run, directory } = shellProject(cluster, "notes", {
      services: { app: service(["./data:/data"]) },
    });
    const [original, copy] = [directory, `${directory}-copy`];
    await ok(
      `mkdir data; flotilla compose up; cp -a . ${copy}; ln -s ${original} ${original}-link`,
    );
    const both = `./data is ${copy}/data, but the project keeps its data in ${original}/data`;
    const viaLink = await run(`flotilla compose -f ${original}-link/compose.yaml up`);
    expect([viaLink.code, viaLink.stderr]).toEqual([0, ONLY_WAITS]);
    for (const verb of ["up", "run --rm app touch /data/wrong"]) {
      const { code, stderr } = await run(`cd ${copy}; flotilla compose ${verb}`);
      expect([code, stderr]).toEqual([1, expect.stringContaining(both)]);
    }
    const { stderr } = await run(`cd ${copy}; flotilla compose up --dry-run`);
    await ok(/flotilla compose .*? down/.exec(stderr)[0]);

    const refused = await run(`cd ${copy}; flotilla compose up`);
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining(both)]);
    await ok(`cd ${copy}; ${/flotilla volume rm [^,]+/.exec(refused.stderr)[0]}
      flotilla compose up; flotilla compose exec app touch /data/second`);
    expect(await ok(`ls data; echo; ls ${copy}/data`)).toBe("\nsecond\n");
  });

  it("a plain up after a failed up --from does not mount the source's data", async () => {
    const { ok, run } = shellProject(cluster, "live", {
      services: { app: service(["./data:/data"]) },
    });
    await ok("mkdir data; echo live >data/f; flotilla compose up");
    // The cluster refuses the first two, and the command the third.
    const mistakes = ["--from lvie", "--from live --host a.test", "--from live --expire 5"];
    for (const [index, options] of mistakes.entries()) {
      const compose = `flotilla compose -p live-try${index}`;
      expect((await run(`${compose} up ${options}`)).code).not.toBe(0);
      const plain = await run(`${compose} up`);
      expect([plain.code, plain.stderr]).toEqual([1, expect.stringContaining("it is a copy of")]);
    }
    await ok(`flotilla compose -p live-try0 up --from live
      flotilla compose -p live-try0 exec -T app sh -c 'grep live /data/f && echo try >/data/f'
      flotilla project rm live-try1`);
    expect(await ok("cat data/f")).toBe("live\n");
  });

  it("a service with a container_name gets no second container", async () => {
    const { ok, run } = shellProject(cluster, "named", {
      services: {
        db: service(["data:/data"], { container_name: "named-db" }),
        web: service(["files:/files"]),
      },
      volumes: { data: {}, files: {} },
    });
    await ok("flotilla compose up");
    for (const command of ["compose up --scale db=2", "scale named-db@ 2", "start named-db@2"]) {
      const { stderr } = await run(`flotilla ${command}`);
      expect(stderr).toContain("only one can have the name named-db");
    }
    const { stderr } = await run("flotilla scale named-web@ 2");
    await ok(`flotilla scale named-web@ 2 ${/--accept \S+/.exec(stderr)[0]}`);
    const listed = await ok("flotilla compose ps --format '{{.Name}}'");
    expect(listed).toBe("named-db\nnamed-web-1\nnamed-web-2\n");
  });

  it("a project's copy and a new checkout get their own read-only files", async () => {
    const model = { services: { web: service(["./app.conf:/app.conf:ro"]) } };
    const { ok, directory } = shellProject(cluster, "conf", model, { "app.conf": "1" });
    const seen = (name: string) => ok(`flotilla compose -p ${name} exec -T web cat /app.conf`);
    await ok(`flotilla compose up; cp -a . ${directory}-2; printf 2 >${directory}-2/app.conf`);
    await ok(`cd ${directory}-2; flotilla compose -p conf-try up --from conf`);
    expect([await seen("conf"), await seen("conf-try")]).toEqual(["1", "2"]);

    await ok(`cd ${directory}-2; flotilla compose up; printf 3 >app.conf`);
    expect([await seen("conf"), await seen("conf-try")]).toEqual(["3", "2"]);
  });

  it("a pinned directory takes its data along when it becomes a path of the machine", async () => {
    const model = (treatment: string) => ({
      services: { web: service(["./data:/data"]) },
      "x-flotilla": { binds: { "./data": treatment } },
    });
    const { ok, write } = shellProject(cluster, "hosted", model("pin"), { "data/a": "old" });
    await ok("flotilla compose up; flotilla compose exec -T web sh -c 'printf new >/data/a'");
    write(model("host"));
    await ok("flotilla compose up");
    expect(await ok("cat data.before-*/a; flotilla compose exec -T web cat /data/a")).toBe(
      "oldnew",
    );
  });

  it("run -v from another computer leaves an uploaded directory an upload", async () => {
    const model = { services: { web: service(["./conf:/etc/app"]) } };
    const files = { "conf/app.conf": "red\n" };
    const { ok, read } = shellProject(cluster, "far", model, files, { isRemote: true });
    const output = await ok(`flotilla compose up >&2
      flotilla compose run --rm -v ./conf:/backup web cp /backup/app.conf /backup/copy
      echo blue >conf/app.conf; flotilla compose up >&2
      flotilla compose exec web cat /etc/app/app.conf`);
    expect([output, read("conf/copy")]).toEqual(["blue\n", "red\n"]);
  });

  it("run gives a path the treatment that up would", async () => {
    const model = { services: { web: service(["./conf:/etc/app"], { scale: 2 }) } };
    const { ok } = shellProject(cluster, "spread", model, { "conf/app.conf": "red" });
    expect(await ok("flotilla compose run --rm web cat /etc/app/app.conf")).toBe("red");
    const { binds } = JSON.parse(await ok("flotilla compose up --dry-run -o json"));
    expect(binds).toMatchObject([{ shown: "./conf", inPlace: true, isNew: false }]);
  });

  it("run -v shares a pinned directory, and fills the volume around a nested one", async () => {
    const model = { services: { web: service(["./data:/data", "./data/in:/in"]) } };
    const files = { "data/a": "a", "data/in/b": "b" };
    const { ok } = shellProject(cluster, "nested", model, files, { isRemote: true });
    const output = await ok(`flotilla compose run --rm -v /data web cat /in/b
      flotilla compose run --rm -v ./data:/other web cp /other/a /other/in/c
      flotilla compose up >&2; flotilla compose exec web cat /data/a /in/c`);
    expect(output).toBe("baa");
  });

  it("down -v deletes a volume that only run has used", async () => {
    const { ok } = shellProject(cluster, "once", {
      services: { job: service(["data:/data"]) },
      volumes: { data: { name: "spelled-out" } },
    });
    const output = await ok("flotilla compose run --rm job true; flotilla compose down -v");
    expect(deleted(output)).toEqual(["spelled-out"]);
  });
});
