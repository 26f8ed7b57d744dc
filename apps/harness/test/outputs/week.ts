// An ordinary week on a home server, as commands that Docker and Flotilla both run.

/** One command of the week. */
export interface Step {
  /** The folder below /srv in which it runs. */
  readonly folder: string;
  /** A shell command. Flotilla's transcript has `flotilla` in place of `docker`. */
  readonly command: string;
  /** The vendor publishes this release of the wiki first. */
  readonly release?: Release;
  /** Docker has no such command. */
  readonly isOwn?: boolean;
  /** Its lines come from concurrent work, so the transcript sorts all but the first and the last two. */
  readonly isConcurrent?: boolean;
}

/** The image registry, on the server's own loopback. */
export const REGISTRY = "127.0.0.1:5000";

const serve = (greeting: string) =>
  `trap exit TERM; echo ${greeting}; : >/tmp/ready; sleep 99999 & wait`;

/** The start scripts of the images, by name and tag. */
export const IMAGES = {
  "db:1": serve("ready to accept connections"),
  "site:1": serve("serving /www"),
  "tracker:1": serve("tracking"),
};

/** The start scripts of the releases that are published as wiki:stable. */
export const RELEASES = {
  first: serve("wiki 1.0 is listening"),
  second: serve("wiki 1.1 is listening"),
  broken: "echo cannot migrate the database: column exists; exit 1",
};
export type Release = keyof typeof RELEASES;

const HEALTH_CHECK = "{ test: test -e /tmp/ready, interval: 1s, retries: 300 }";

/** The files below /srv. */
export const FILES = {
  "wiki/compose.yaml": `services:
  db:
    image: ${REGISTRY}/db:1
    restart: unless-stopped
    volumes: [data:/var/lib/db]
    healthcheck: ${HEALTH_CHECK}
  web:
    image: ${REGISTRY}/wiki:stable
    ports: ["8080:80"]
    volumes: [./uploads:/uploads, ./wiki.conf:/etc/wiki.conf:ro]
    healthcheck: ${HEALTH_CHECK}
    depends_on: { db: { condition: service_healthy } }
volumes:
  data:
`,
  "wiki/wiki.conf": "title Home\n",
  "wiki/uploads/logo.txt": "logo\n",
  "blog/compose.yaml": `services:
  site:
    image: ${REGISTRY}/site:1
    restart: unless-stopped
    ports: ["8081:80"]
    volumes: [./public:/www:ro, ./site.conf:/etc/site.conf:ro]
`,
  "blog/public/index.html": "Hello\n",
  "blog/site.conf": "root /www\n",
  "tracker/compose.yaml": `services:
  app:
    image: ${REGISTRY}/tracker:1
    container_name: tracker
    restart: unless-stopped
    volumes: [./data:/data]
`,
  "backup-password": "a long password for the backups\n",
};

const inFolder = (folder: string, ...steps: (string | Omit<Step, "folder">)[]): Step[] =>
  steps.map((step) => (typeof step === "string" ? { folder, command: step } : { folder, ...step }));
const own = (command: string) => ({ command, isOwn: true });

export const WEEK: readonly Step[] = [
  // Monday: three projects.
  ...inFolder("wiki", { command: "docker compose up -d", release: "first" }),
  ...inFolder("blog", "docker compose up -d"),
  ...inFolder("tracker", "docker compose up -d"),

  // Tuesday: a look around.
  ...inFolder(
    "wiki",
    "docker compose up -d",
    "docker compose ps",
    "docker compose ls",
    "docker ps",
    "docker compose logs web",
    "docker compose exec -T web ls /uploads",
    "docker compose exec -T wbe ls",
    "docker compose images",
    "docker volume ls",
  ),

  // Wednesday: backups.
  ...inFolder(
    "",
    own("flotilla backup configure /mnt/backup --password-file backup-password --schedule weekly"),
    { ...own("flotilla backup run"), isConcurrent: true },
    own("flotilla backup status"),
    own("flotilla backup ls"),
    own("flotilla doctor"),
  ),

  // Thursday: an update.
  ...inFolder(
    "wiki",
    { command: "docker compose pull", release: "second" },
    "docker compose up -d",
  ),

  // Friday: an update that fails.
  ...inFolder(
    "wiki",
    { command: "docker compose pull web", release: "broken" },
    "docker compose up -d --wait",
    own("flotilla compose history"),
    own("flotilla compose rollback --data --yes"),
  ),

  // Saturday: a renamed folder.
  ...inFolder("", "mv tracker timetracker"),
  ...inFolder("timetracker", "docker compose up -d", "docker compose -p tracker up -d"),

  // Sunday: maintenance.
  ...inFolder(
    "blog",
    "docker compose restart",
    "docker compose stop",
    "docker compose ps -a",
    "docker compose start",
    "docker compose down",
  ),
  ...inFolder("wiki", "docker compose down", "docker volume ls"),
];
