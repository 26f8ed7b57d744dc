/** An application server, whose program is in the folder of this name in `applications`. */
export interface AppServer {
  readonly name: string;
  readonly command: readonly string[];
  /** The image's stop signal. */
  readonly stopSignal: string;
  /** The mount point of the volume. */
  readonly uploads: string;
  /** Whether the program also stores each request in PostgreSQL and Redis. */
  readonly usesDatabases: boolean;
}

/** The application's health check. It has no timings. */
export interface Check {
  readonly name: string;
  readonly test?: string;
}

/** One way to write the application. */
export interface Cell {
  readonly server: AppServer;
  readonly check: Check;
}

const GUNICORN: AppServer = {
  name: "gunicorn",
  // Each long connection takes a thread.
  command: ["gunicorn", "--bind", ":80", "--threads", "8", "shop"],
  stopSignal: "TERM",
  uploads: "/uploads",
  usesDatabases: true,
};

export const APP_SERVERS: readonly AppServer[] = [
  {
    name: "node",
    command: ["node", "shop.mjs"],
    stopSignal: "TERM",
    uploads: "/uploads",
    usesDatabases: false,
  },
  GUNICORN,
  {
    name: "apache",
    command: ["sh", "start.sh"],
    stopSignal: "WINCH",
    // The image declares a volume there.
    uploads: "/var/www/html",
    usesDatabases: false,
  },
];

const PLAIN: Check = { name: "plain", test: "curl -f http://localhost/" };

export const CHECKS: readonly Check[] = [{ name: "none" }, PLAIN];

/** The cell that runs on every side, and through every operation. */
export const MAIN_CELL: Cell = { server: GUNICORN, check: PLAIN };

export function isMainCell({ server, check }: Cell): boolean {
  return server === MAIN_CELL.server && check === MAIN_CELL.check;
}
