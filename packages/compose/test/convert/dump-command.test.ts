import { expect, it } from "vitest";
import { convert } from "./support.js";

it.each([
  'mysqldump -uroot -p"$$MYSQL_ROOT_PASSWORD" --all-databases --single-transaction --routines --events --set-gtid-purged=OFF',
  'MYSQL_PWD="$$MARIADB_ROOT_PASSWORD" mariadb-dump -uroot --all-databases --single-transaction --routines --events',
])("leaves the password of %s to the container's shell", async (command) => {
  const { model } = await convert(`services:
  db: { image: localhost/db, volumes: [db:/var/lib/mysql] }
volumes:
  db:
    x-flotilla:
      backup:
        method: dump
        command: ${command}
`);
  const [{ backupCommand }] = model("db").flotilla.volumePolicies;
  expect(backupCommand).toBe(command.replace("$$", "$"));
});
