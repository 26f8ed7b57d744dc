// biome-ignore-all lint/suspicious/noTemplateCurlyInString: These are Compose's variables.
import { expect, it } from "vitest";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { observeMove } from "./observed-move.js";
import {
  changedByUp,
  dockerState,
  LONG,
  migrate,
  notes,
  runningInDocker,
  runningNotes,
} from "./sides.js";

const DRY_RUN = "flotilla migrate from-docker --dry-run";
const SECRET = `hunter2 "$x"`;

const EDITED = {
  environment: { PASSWORD: "${PASSWORD}", "odd.name": "$$literal" },
  secrets: ["key"],
  volumes: ["named:/named", "./bound:/bound", "/scratch"],
  ports: ["8001:80"],
  networks: { default: { aliases: ["old-name"], ipv4_address: "10.91.0.9" } },
  hostname: "before",
  mem_limit: "200m",
  healthcheck: { test: "true", interval: "2s" },
};
const SHOP = {
  services: {
    web: notes("before", EDITED),
    same: notes("same", {
      environment: { PLAIN: "$$a", PRIVATE: "${PRIVATE}" },
      volumes: ["./bound:/bound", "/etc/passwd:/host:ro"],
      configs: ["inline"],
      depends_on: { web: { condition: "service_healthy" } },
    }),
    orphan: notes("orphan"),
  },
  volumes: { named: {} },
  secrets: { key: { environment: "KEY" } },
  configs: { inline: { content: "a $$b\n" } },
  networks: { default: { ipam: { config: [{ subnet: "10.91.0.0/24" }] } } },
};

it.runIf(canRunLightServer)("moves edited projects as they run", LONG, async () => {
  const server = untilFinished(await LightServer.start());
  server.write({ "shop/.env": `PASSWORD='${SECRET}'\nKEY=old-key\nPRIVATE=p\n` });
  await server.dockerUp("shop", SHOP);
  await server.sh(
    "docker exec shop-web-1 sh -c 'for d in data named bound scratch; do echo $d >/$d/f; done'",
  );

  // Nothing of this is applied.
  const { web, same } = SHOP.services;
  const edited = {
    ...web,
    command: ["serve", "after"],
    networks: ["default"],
    hostname: "after",
    depends_on: ["added"],
  };
  server.write({
    "shop/compose.yaml": { ...SHOP, services: { web: edited, same, added: notes("added") } },
    "shop/.env": "PASSWORD=new\nKEY=new-key\nPRIVATE=p\n",
  });

  // One folder has two files, and the newer container is that of the second.
  await server.dockerUp("media", { services: { music: notes("music") } });
  server.write({ "media/photos.yml": { services: { photos: notes("photos") } } });
  await server.sh(`cd media; docker compose -f photos.yml up -d
    docker exec media-photos-1 sh -c 'echo photo >/data/f'`);

  // One tag has two versions.
  await server.dockerUp("mixed", { services: { old: notes("old"), new: notes("new") } });
  await server.buildNotes(2);
  await server.sh("cd mixed; docker compose up -d new");
  const before = await dockerState(server);

  const plan = await server.sh(migrate("from-docker"));
  expect(plan).toMatch(/web moves as it runs.* command.*variable PASSWORD.*secret key/);
  expect(plan).toMatch(/orphan is in no Compose file/);
  expect(plan).toMatch(/photos comes from \/srv\/media\/photos.yml/);
  expect(plan).toMatch(/old moves as it runs, and its files differ in image/);
  expect(plan).not.toMatch(/hunter2|-key|same moves|docker compose up/);
  const running = ["before", "music", "new", "old", "orphan", "photos", "same"];
  expect(runningNotes(server)).toEqual(running);

  const inWeb = (script: string) =>
    server.sh(`cd shop; flotilla compose exec -T web sh -c '${script}'`);
  const files = "cat /data/f /named/f /bound/f /scratch/f";
  const settings = 'echo "$PASSWORD"; hostname; cat /run/secrets/key';
  expect(await inWeb(settings)).toBe(`${SECRET}\nbefore\nold-key`);
  expect(await inWeb(files)).toBe("data\nnamed\nbound\nscratch");
  expect(await server.sh("flotilla compose -p mixed exec -T old cat /version")).toBe("1");
  expect(await server.sh("flotilla compose -p media exec -T photos cat /data/f")).toBe("photo");
  expect(await server.sh("flotilla cat shop-web@1.service")).not.toContain("hunter2");
  const readable = "find /var/lib/flotilla-migrate -type f -perm /044 | xargs grep -l hunter2 || :";
  expect(await server.sh(readable)).toBe("");

  await server.sh(migrate("to-docker"));
  expect(await dockerState(server)).toBe(before);

  // The next up applies the files, and keeps all data.
  await server.sh(migrate("from-docker"));
  expect(await changedByUp(server, "media")).toEqual([]);
  expect(await changedByUp(server, "media", "-f photos.yml")).toEqual([]);
  expect(await changedByUp(server, "mixed")).toEqual(["mixed-old"]);
  expect((await changedByUp(server, "shop")).sort()).toEqual(["shop-added", "shop-web"]);
  await server.sh("cd shop; flotilla compose up");
  expect(await inWeb(settings)).toBe("new\nafter\nnew-key");
  expect(await inWeb(files)).toBe("data\nnamed\nbound\nscratch");

  // The services that those files lack return to their old containers.
  await server.sh(migrate("to-docker"));
  const after = ["added", "after", ...running.slice(1)];
  expect(runningNotes(server)).toEqual(after);
  expect(await server.sh(`docker exec shop-web-1 ${files}`)).toBe("data\nnamed\nbound\nscratch");
});

it.runIf(canRunLightServer)("moves projects without usable files", LONG, async () => {
  const server = untilFinished(await LightServer.start());
  const model = (name: string) => ({
    services: {
      web: notes(name, { environment: { A: "$$a" }, volumes: ["named:/named"], secrets: ["key"] }),
      side: notes(`${name}-side`, { network_mode: "service:web", command: "sleep 1d", init: true }),
    },
    volumes: { named: {} },
    secrets: { key: { environment: "KEY" } },
  });
  const names = ["broken", "gone", "piped"];
  for (const name of names) server.write({ [`${name}/compose.yaml`]: model(name) });
  await server.sh(`export KEY=k
    for name in broken gone; do (cd $name; docker compose up -d); done
    mv piped/compose.yaml piped.yaml; (cd piped; docker compose -f - up -d <../piped.yaml)
    for name in ${names.join(" ")}; do docker exec $name-web-1 sh -c "echo $name >/named/f"; done
    rm -r gone; echo '}' >>broken/compose.yaml`);

  // Two replicas differ, and one service has a setting that Flotilla lacks.
  await server.dockerUp("unlike", { services: { web: notes("unlike") } });
  server.write({
    "unlike/compose.yaml": { services: { web: notes("unlike", { environment: { A: "1" } }) } },
  });
  await server.sh("cd unlike; docker compose up -d --no-recreate --scale web=2");
  await server.dockerUp("odd", { services: { web: notes("odd", { uts: "host" }) } });
  const refusals = await server.sh(DRY_RUN);
  expect(refusals).toMatch(/refuse +unlike .*differ in environment/);
  expect(refusals).toMatch(/refuse +odd .*odd\/compose.yaml.*uts/);
  await server.sh(/after (docker stop \S+),/.exec(refusals)[1]);
  server.write({ "odd/compose.yaml": { services: { web: notes("odd") } } });

  // The files of a project that agreed with them change while the move is interrupted.
  await server.dockerUp("late", { services: { web: notes("late") } });
  const before = await dockerState(server);
  const { output } = await observeMove(server, "from-docker", async ({ step }, kill) => {
    if (step === "copy-changes") await kill("SIGKILL");
  });
  expect(output).toMatch(/broken +its files do not load/);
  expect(output).toMatch(/odd +web loses its present uts/);
  server.write({ "late/compose.yaml": { services: { web: notes("too-late") } } });
  await server.sh(migrate("from-docker"));
  expect(runningNotes(server)).toEqual(["broken", "gone", "late", "odd", "piped", "unlike"]);
  expect(await runningInDocker(server)).toEqual([]);

  for (const name of names) {
    const script = "cat /named/f /run/secrets/key; echo $A";
    const seen = await server.sh(`flotilla compose -p ${name} exec -T web sh -c '${script}'`);
    expect(seen).toBe(`${name}\nk$a`);
  }
  const [, folder] = /gone +it has no Compose file, and gets (\S+)\/compose.yaml/.exec(output);
  expect(await changedByUp(server, folder)).toEqual([]);

  await server.sh(migrate("to-docker"));
  expect(await dockerState(server)).toBe(before);
});
