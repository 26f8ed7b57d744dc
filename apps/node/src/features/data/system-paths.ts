// The operating system shares /etc and /tmp with applications, which may keep data in paths of their own there.

const SHARED = /^\/(?:etc|tmp|var\/tmp)\/./;

/** The entries of /etc that describe the machine itself. Users often mount them without `:ro`. */
const SYSTEM_CONFIGURATION = new Set(
  [
    "localtime timezone TZ locale.conf machine-id hostname os-release lsb-release",
    "hosts resolv.conf nsswitch.conf network netplan NetworkManager",
    "passwd group shadow gshadow subuid subgid sudoers sudoers.d pam.d security ssh",
    "fstab mtab crypttab udev modprobe.d sysctl.conf sysctl.d systemd dbus-1 default",
    "apt alternatives fonts ca-certificates docker containers flotilla",
  ].flatMap((line) => line.split(" ")),
);
/** Applications also have directories of their own in these, such as /etc/ssl/shop. */
const TRUST_STORES = /^\/etc\/(?:ssl|pki)$|^\/etc\/(?:ssl\/certs|pki\/(?:tls|ca-trust))(?:\/|$)/;
/** The sockets of a desktop, such as /tmp/.X11-unix, and those of SSH agents. */
const SESSIONS = /^\/tmp\/(?:\.\w+-unix|(?:ssh|pulse|tmux)-[^/]+)(?:\/|$)/;

/** Tells whether a normalized path lies below /etc, /tmp or /var/tmp, and is not known to be the system's. */
export function isGuestPath(path: string): boolean {
  if (!SHARED.test(path) || TRUST_STORES.test(path) || SESSIONS.test(path)) return false;
  const [, top, entry = ""] = path.split("/");
  return top !== "etc" || !SYSTEM_CONFIGURATION.has(entry);
}
