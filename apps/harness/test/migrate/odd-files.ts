// Files whose attributes a careless copy loses, in a volume of `startSmallProjects`.
import type { Server } from "./server.js";

export const DOCKER_VOLUME = "/var/lib/docker/volumes/shop_named/_data";

const MAKE_ODD_FILES = `mkdir -m 2750 odd; cd odd
echo text >owned; chown 70:71 owned; chmod 4750 owned; setfattr -n user.note -v kept owned
ln owned hard; ln -s /nowhere dangling; mkfifo pipe; mkdir empty
echo name >"$(printf 'caf\\351 two\\nlines')"
truncate -s 1G sparse; echo end >>sparse`;

const DESCRIBE_ODD_FILES = `cd odd
stat -c '%N %F %a %h %Y' . *; getfattr -d owned
stat -c %s sparse; du -m sparse; tail -c 4 sparse; cat hard caf*`;

/** Makes the files while Docker runs the project. */
export const makeOddFiles = (server: Server) => server.sh(`cd ${DOCKER_VOLUME}; ${MAKE_ODD_FILES}`);

/** Describes the files as the running container has them, whichever side runs it. */
export const oddFiles = (server: Server) =>
  server.sh(`cd /proc/$(pgrep -xf '/bin/sh /bin/serve shop')/root/named; ${DESCRIBE_ODD_FILES}`);
