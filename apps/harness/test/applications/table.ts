import type { Application } from "./application.js";
import { galera } from "./galera/galera.js";
import { gitServer } from "./git-server/git-server.js";
import { jvm } from "./jvm/jvm.js";
import { media } from "./media/media.js";
import { monitoring } from "./monitoring/monitoring.js";
import { postgres } from "./postgres/postgres.js";
import { rabbitmq } from "./rabbitmq/rabbitmq.js";
import { sentinel } from "./sentinel/sentinel.js";
import { vpn } from "./vpn/vpn.js";
import { wordpress } from "./wordpress/wordpress.js";

export const APPLICATIONS: readonly Application[] = [
  postgres,
  wordpress,
  rabbitmq,
  galera,
  sentinel,
  vpn,
  gitServer,
  media,
  monitoring,
  jvm,
];
