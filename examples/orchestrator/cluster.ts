/** A member is lost after this much silence. */
export const LEASE_SECONDS = 10;

// The members all run on this machine.
export const CLIENT_URLS: Record<string, string> = {
  a: "http://127.0.0.1:23791",
  b: "http://127.0.0.2:23792",
  c: "http://127.0.0.3:23793",
};

export const PEER_URLS: Record<string, string[]> = {
  a: ["http://127.0.0.1:23801"],
  b: ["http://127.0.0.2:23802"],
  c: ["http://127.0.0.3:23803"],
};
