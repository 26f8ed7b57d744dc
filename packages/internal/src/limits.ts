// The limits that a client, the API and a machine must agree on. The API refuses what exceeds one.

/** The largest unit file, with its pins. It must fit in a message to the runtime's helper. */
export const UNIT_FILE_BYTES_MAX: number = 2 ** 20;

/** Linux's limit for an argument or a `NAME=VALUE` of a process, with the NUL at its end. */
export const ARGUMENT_BYTES_MAX: number = 128 * 1024;

/** The largest secret or config file. */
export const SECRET_BYTES_MAX: number = 500 * 1024;

/** The most services of a Compose project, or units of a folder. */
export const SERVICES_MAX = 500;

/** The most instances that a template can be scaled to. */
export const INSTANCES_MAX = 99_999;

/** The largest JSON body of a request: a unit file at its limit, escaped. */
export const BODY_BYTES_MAX: number = 4 * UNIT_FILE_BYTES_MAX;

/** The largest record of a project. It shares a transaction, and etcd takes 1.5 MiB by default. */
export const RECORD_BYTES_MAX: number = 2 ** 20;
