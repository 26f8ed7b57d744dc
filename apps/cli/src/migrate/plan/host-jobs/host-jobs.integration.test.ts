import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { bind, dockerContainer } from "../../../../test/docker-container.js";
import { flotillaCallRows, hostJobRows, rerunRefusals } from "./index.js";

const container = (name, project, volume) => ({
  Id: name,
  Name: `/${name}`,
  Config: {
    Labels: {
      "com.docker.compose.project": project,
      "com.docker.compose.oneoff": "False",
      "com.docker.compose.project.working_dir": `/srv/${project}`,
    },
  },
  Mounts: [{ Name: volume }, bind(`/mnt/${name}`, "/files")],
  NetworkSettings: { Networks: { [`${project}_default`]: {}, host: {} } },
});
const FACTS = {
  projects: [{ name: "shop", containers: [] }],
  containers: [container("shop-db-1", "shop", "shop_data"), container("ci", "ci", "ci_cache")],
  dockerRoot: "/data/docker",
};

function makeRoot(files) {
  const root = mkdtempSync(join(tmpdir(), "host-jobs-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  return root;
}

const notesIn = async (root) => (await hostJobRows(FACTS, root)).map(({ text }) => text);

it("follows cron lines and services into the files that they use, and names every line", async () => {
  const root = makeRoot({
    "/etc/passwd": "ann:x:1000:1000::/home/ann:/bin/sh\n",
    "/etc/cron.d/nightly": "0 3 * * * root cd /srv/shop && ./backup.sh >/srv/out.txt 2>&1\n",
    "/srv/out.txt": "docker pause shop-db-1",
    "/srv/shop/backup.sh": '#!/bin/sh\n. "$(dirname "$0")/lib/dump.sh"\ndocker compose down -v\n',
    "/srv/shop/lib/dump.sh": "V=/data/docker/volumes\ntar \\\n  -c $V/a\ntar -c $V/shop_data\n",
    "/var/spool/cron/crontabs/ann": "@daily flock /tmp/lock ~/bin/save\n",
    "/home/ann/bin/save": "#!/bin/bash\nrestic backup --files-from /etc/restic/paths\n",
    "/etc/restic/paths": "/home\n/data/docker/volumes\n",
    "/etc/systemd/system/bounce.service": "[Service]\nExecStart=-bounce\nExecStop=-/opt/halt\n",
    "/opt/halt": "#!/bin/sh\ndocker pause shop-db-1\n",
    "/etc/cron.daily/tidy": "#!/bin/sh\ntidy-up\n",
    "/usr/local/bin/tidy-up": "#!/bin/sh\ndocker system prune -af\n",
  });

  expect((await notesIn(root)).sort()).toEqual([
    expect.stringMatching(/^\/etc\/restic\/paths:2, which \S+ann uses, reads Docker's volume/),
    expect.stringMatching(/^\/opt\/halt:2, which \S+bounce.service uses, calls docker pause/),
    expect.stringMatching(/^\/srv\/shop\/backup.sh:3, which \S+nightly uses, deletes volumes/),
    ...[1, 2, 4].map((line) => expect.stringMatching(`^/srv/shop/lib/dump.sh:${line}, .* reads`)),
    expect.stringMatching(/^\/usr\/local\/bin\/tidy-up:2, .* prunes/),
  ]);
});

it.each([
  ["/usr/bin/docker container export shop-db-1", /calls docker export/],
  ["docker ps -q | xargs docker pause", /calls docker pause/],
  ["rsync -a /var/lib/docker/ nas:", /volume directory/],
  ["tar -c /data/docker/volumes/shop_data/_data", /volume directory/],
  ["tar -c /data/docker/volumes/ci_cache /data/docker/volumes/$name", /volume directory/],
  ["docker run -v /data/docker/volumes:/all:ro alpine tar -c /all", /volume directory/],
  ["docker-compose -f a.yml down -v", /refused/],
  ["cd /srv/ci && docker compose -f ../shop/compose.yaml down --rmi all", /refused/],
  ["docker compose -p ci stop; docker compose -p shop pause", /pauses/],
  ["docker run -v shop_data:/from -v saves:/to alpine cp -a /from /to", /volume saves/],
  ["docker create --network shop_default --mount src=saves,dst=/to postgres", /volume saves/],
  ["docker run --network container:shop-db-1 postgres pg_dump", /network namespace/],
  ["docker rm -f shop-db-1", /rm --force/],
])("names %s", async (line, text) => {
  const root = makeRoot({ "/etc/crontab": `0 3 * * * root ${line}\n` });
  expect(await notesIn(root)).toEqual([expect.stringMatching(text)]);
});

it.each([
  "docker exec shop-db-1 pg_dump",
  "docker ps -q | xargs docker stop",
  "docker run --rm -v shop_data:/data alpine tar -c /data",
  "docker compose -p shop down",
  "docker pause ci",
  "docker run -v shop_data:/data -v /srv/saves:/to -v $PWD:/here alpine",
  "docker run --network host -v ci_cache:/cache alpine",
  "docker run --network container:ci alpine",
  "docker rm -f $helper",
  "docker compose -p ci down -v",
  "cd /srv/ci && docker compose pause",
  "docker-compose -f /srv/ci/compose.yaml down -v",
  "tar -c /data/docker/volumes/ci_cache",
  "flotilla docker compose down -v",
  "true # docker pause shop-db-1",
  "restic backup / --exclude /var/lib/docker",
  "cp docker-compose.yml /backup",
])("does not name %s", async (line) => {
  expect(await notesIn(makeRoot({ "/etc/crontab": `0 3 * * * ann ${line}\n` }))).toEqual([]);
});

it("gives flotilla's full path, because cron's PATH lacks its folder", async () => {
  vi.stubEnv("PATH", "/usr/sbin:/usr/local/bin:/usr/bin");
  onTestFinished(() => void vi.unstubAllEnvs());
  const crontab = "@daily root docker compose down -v";
  const root = makeRoot({ "/etc/crontab": crontab, "/usr/local/bin/flotilla": "" });
  const [{ hint }] = await hostJobRows(FACTS, root);
  expect(hint).toMatch(/^use \/usr\/local\/bin\/flotilla compose /);
});

it("ends at loops, pipes and deep chains", async () => {
  const chain = [1, 2, 3, 4, 5].map((n) => [`/s/${n}.sh`, `/s/${n + 1}.sh /s/1.sh; docker wait x`]);
  const root = makeRoot({
    "/etc/crontab": "/s/1.sh /s/pipe /s/loop",
    ...Object.fromEntries(chain),
  });
  execFileSync("mkfifo", [join(root, "s/pipe")]);
  symlinkSync("loop", join(root, "s/loop"));
  expect(await notesIn(root)).toHaveLength(4);
});

const UNITS = "/etc/systemd/system";
const RUN = "docker run --rm --name pg -v /srv/pg:/data postgres:15";
const enabled = (unit) => ({ [`${UNITS}/multi-user.target.wants/${unit}`]: "" });

function refusalsIn(files, HostConfig = { AutoRemove: true }) {
  const Mounts = [bind("/srv/pg", "/data"), { Name: "a".repeat(64), Destination: "/extra" }];
  const pg = dockerContainer("pg", { Config: { Image: "postgres:15" }, HostConfig, Mounts });
  return rerunRefusals([{ project: "pg", container: pg }], makeRoot(files));
}

it.each([
  ["is enabled", enabled("db.service"), "db.service"],
  ["is only active", { "/run/systemd/units/invocation:db.service": "" }, "db.service"],
  ["has a timer", { [`${UNITS}/timers.target.wants/db.timer`]: "" }, "db.timer"],
])("refuses a container of docker run whose service %s", async (_, links, unit) => {
  const rows = await refusalsIn({ [`${UNITS}/db.service`]: `ExecStart=${RUN}`, ...links });
  expect(rows).toMatchObject([{ action: "refuse", subject: "pg" }]);
  expect(rows[0].text).toContain("db.service:1 would run pg again");
  expect(rows[0].hint).toContain(`volumes at /extra; run systemctl disable --now ${unit};`);
});

it("accepts that container once its service is disabled and stopped", async () => {
  const files = { [`${UNITS}/db.service`]: `ExecStart=${RUN}`, ...enabled("db2.service") };
  expect(await refusalsIn(files)).toEqual([]);
});

it.each([
  ["docker run --name %N app", 1],
  ["docker create --name=pg app", 1],
  ["docker start -a pg", 1],
  ["docker run --rm -v /srv/pg/:/data postgres:15", 1],
  ["docker run --name $NAME --mount type=bind,source=/srv/pg,target=/data postgres:15", 1],
  ["docker run --rm -v /srv/pg:/data alpine tar -c /data", 0],
  ["docker run --rm -v /srv/pg:/data:ro postgres:15 pg_controldata", 0],
  ["docker run --name pg2 --link pg postgres:15", 0],
  ["flotilla docker run --name pg app", 0],
])("tells whether %s runs that container", async (line, count) => {
  const files = { [`${UNITS}/pg.service`]: `ExecStart=${line}`, ...enabled("pg.service") };
  expect(await refusalsIn(files)).toHaveLength(count);
});

it("names only the instance of a template that runs the container", async () => {
  const template = { [`${UNITS}/box@.service`]: "ExecStart=docker start -a %i" };
  const files = { ...template, ...enabled("box@pg.service"), ...enabled("box@web.service") };
  const [{ hint }] = await refusalsIn(files, { AutoRemove: false });
  expect(hint).toMatch(/disable --now box@pg.service; .* docker start pg/);
});

it("refuses a container that a cron job's script runs", async () => {
  const files = { "/etc/cron.d/pg": "@reboot root /opt/pg.sh", "/opt/pg.sh": RUN };
  const [{ text, hint }] = await refusalsIn(files);
  expect(text).toContain("/opt/pg.sh:1, which /etc/cron.d/pg uses, would run pg again");
  expect(hint).toContain("remove that line");
});

it("names the lines that reach containers through flotilla, for the way back", async () => {
  const lines = [
    "#!/bin/sh",
    "/usr/local/bin/flotilla docker exec shop-db-1 pg_dump shop | gzip >dump.gz",
    "flotilla backup run && docker compose stop web",
    "# flotilla compose stop",
    '"$FLOTILLA" --context home compose -p shop exec -T db true',
    "tar -cf /srv/flotilla.tar /etc/docker && docker exec shop-db-1 true",
  ];
  const root = makeRoot({
    "/etc/cron.d/nightly": "0 3 * * * root /srv/nightly.sh\n",
    "/srv/nightly.sh": `${lines.join("\n")}\n`,
  });

  expect((await flotillaCallRows(root)).map(({ text }) => text)).toEqual(
    [2, 5].map((line) => expect.stringMatching(`^/srv/nightly.sh:${line}, .* calls flotilla`)),
  );
});
