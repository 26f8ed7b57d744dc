import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { hostJobRows } from "./index.js";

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
  Mounts: [{ Name: volume }],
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

it("follows cron lines and services into the files that they use", async () => {
  const root = makeRoot({
    "/etc/passwd": "ann:x:1000:1000::/home/ann:/bin/sh\n",
    "/etc/cron.d/nightly": "0 3 * * * root cd /srv/shop && ./backup.sh >/srv/out.txt 2>&1\n",
    "/srv/out.txt": "docker stop shop-db-1",
    "/srv/shop/backup.sh": '#!/bin/sh\n. "$(dirname "$0")/lib/dump.sh"\ndocker compose down\n',
    "/srv/shop/lib/dump.sh": "DB=shop-db-1\ndocker \\\n  exec $DB pg_dump\ndocker exec $DB true\n",
    "/var/spool/cron/crontabs/ann": "@daily flock /tmp/lock ~/bin/save\n",
    "/home/ann/bin/save": "#!/bin/bash\nrestic backup --files-from /etc/restic/paths\n",
    "/etc/restic/paths": "/home\n/data/docker/volumes\n",
    "/etc/systemd/system/bounce.service": "[Service]\nExecStart=-bounce\nExecStop=-/opt/halt\n",
    "/opt/halt": "#!/bin/sh\ndocker stop shop-db-1\n",
    "/etc/cron.daily/tidy": "#!/bin/sh\ntidy-up\n",
    "/usr/local/bin/tidy-up": "#!/bin/sh\ndocker system prune -af\n",
  });

  expect((await notesIn(root)).sort()).toEqual([
    expect.stringMatching(/^\/etc\/restic\/paths:2, which \S+ann uses, reads Docker's volume/),
    expect.stringMatching(/^\/opt\/halt:2, which \S+bounce.service uses, calls docker stop/),
    expect.stringMatching(/^\/srv\/shop\/backup.sh:3, which \S+nightly uses, calls Compose/),
    expect.stringMatching(/^\/srv\/shop\/lib\/dump.sh:2, .* calls docker exec/),
    expect.stringMatching(/^\/usr\/local\/bin\/tidy-up:2, .* prunes/),
  ]);
});

it.each([
  ["/usr/bin/docker container start shop-db-1", /calls docker start/],
  ["docker ps -q | xargs docker stop", /calls docker stop/],
  ['"$DOCKER" exec $(docker ps -qf name=db) dump', /calls docker exec/],
  ["docker run --rm -v shop_data:/data alpine tar -c /data", /old copy/],
  ["docker run --rm --volumes-from $name alpine tar -c /data", /old copy/],
  ["rsync -a /var/lib/docker/ nas:", /volume directory/],
  ["tar -c /data/docker/volumes/shop_data/_data", /volume directory/],
  ["docker-compose -f a.yml down -v", /refused/],
  ["cd /srv/ci && docker compose -f ../shop/compose.yaml up", /calls Compose/],
  ["docker compose -p ci stop; docker compose -p shop stop", /calls Compose/],
  ["docker compose pause db", /pauses/],
])("names %s", async (line, text) => {
  const root = makeRoot({ "/etc/crontab": `0 3 * * * root ${line}\n` });
  expect(await notesIn(root)).toEqual([expect.stringMatching(text)]);
});

it.each([
  "docker exec ci cleanup",
  "docker compose -p ci down -v",
  "cd /srv/ci && docker compose up -d",
  "docker-compose -f /srv/ci/compose.yaml pull",
  "tar -c /data/docker/volumes/ci_cache",
  "flotilla docker exec shop-db-1 pg_dump",
  "true # docker stop shop-db-1",
  "docker run --rm certbot renew",
  "restic backup / --exclude /var/lib/docker",
  "cp docker-compose.yml /backup",
])("does not name %s", async (line) => {
  expect(await notesIn(makeRoot({ "/etc/crontab": `0 3 * * * root ${line}\n` }))).toEqual([]);
});

it.each([
  ["/etc/cron.d/job", "0 3 * * * root /opt/job.sh", false],
  ["/etc/cron.d/job", "@daily ann /opt/job.sh", true],
  ["/var/spool/cron/crontabs/root", "0 3 * * * /opt/job.sh", false],
  ["/var/spool/cron/crontabs/ann", "0 3 * * * /opt/job.sh", true],
  ["/etc/systemd/system/job.service", "ExecStart=/opt/job.sh", false],
  ["/etc/systemd/system/job.service", "User=ann\nExecStart=/opt/job.sh", true],
])("asks for root only if %s with %j has another user", async (path, content, asks) => {
  const root = makeRoot({ [path]: content, "/opt/job.sh": "docker compose up -d" });
  const hints = (await hostJobRows(FACTS, root)).map(({ hint }) => hint);
  expect(hints).toEqual([asks ? expect.stringMatching(/as root, because ann/) : undefined]);
});

it("ends at loops, pipes and deep chains", async () => {
  const chain = [1, 2, 3, 4, 5].map((n) => [`/s/${n}.sh`, `/s/${n + 1}.sh /s/1.sh; docker kill x`]);
  const root = makeRoot({
    "/etc/crontab": "/s/1.sh /s/pipe /s/loop",
    ...Object.fromEntries(chain),
  });
  execFileSync("mkfifo", [join(root, "s/pipe")]);
  symlinkSync("loop", join(root, "s/loop"));
  expect(await notesIn(root)).toHaveLength(4);
});
