import { describe, expect, it } from "vitest";
import { parseUnitFile } from "../syntax/parse.js";
import { checkDropIn, checkUnit, loadUnit } from "./load.js";

/** `line:column code text` of each diagnostic of a service. */
function summaries(lines: string, name = "a.service"): string[] {
  const text = `[Service]\nExecStart=/bin/true\n${lines}\n`;
  return checkUnit(name, parseUnitFile(text)).map(({ code, span: { start, end } }) => {
    return `${start.line}:${start.column} ${code} ${text.slice(start.offset, end.offset)}`;
  });
}

describe("shell syntax", () => {
  const command = (line: string): string[] =>
    summaries(`ExecStartPre=${line}`).map((one) => one.replace(/^\d+:\d+ /, ""));

  it("is reported if no shell interprets it", () => {
    const shell = (text: string): string[] => [`shell-syntax ${text}`];
    expect(command("/bin/a | /bin/b")).toEqual(shell("|"));
    expect(command("/bin/a |b c")).toEqual(shell("|b"));
    expect(command("/bin/a && b")).toEqual(shell("&&"));
    expect(command("/bin/a x 2>/dev/null")).toEqual(shell("2>/dev/null"));
    expect(command("-/bin/a > /tmp/x")).toEqual(shell(">"));
    expect(command("/bin/a x; /bin/b")).toEqual(shell("x;"));
    expect(command("/bin/a; /bin/b")).toEqual(shell("/bin/a;"));
    expect(command("/bin/kill $(cat /run/x)")).toEqual(shell("$(cat"));
    expect(command('/bin/kill "`cat /run/x`"')).toEqual(shell('"`cat /run/x`"'));
    expect(command("/bin/a --port=$PORT x")).toEqual(shell("--port=$PORT"));
    expect(command('/bin/a "$HOME/b"')).toEqual(shell('"$HOME/b"'));
    expect(command("-/bin/rm -f /run/a/*")).toEqual(shell("/run/a/*"));
    expect(command("$(which a) b")).toEqual(shell("$(which"));
    expect(command("A=1 /bin/a")).toEqual(shell("A=1"));
    expect(command("-cd /srv")).toEqual(shell("-cd"));
    expect(command("/bin/a ; cd /srv")).toEqual(shell("cd"));
    expect(command("/bin/ssh h tar c / > /x.tar")).toEqual(shell(">"));
    expect(command("/bin/expr 1 + 2 > /x")).toEqual(shell(">"));
    expect(command("/bin/a $SYS/b $SYS_DIR/c")).toEqual(shell("$SYS_DIR/c"));
    expect(command('"/bin/a --b c"')).toEqual(shell('"/bin/a --b c"'));
    expect(command("-'/bin/a /b'")).toEqual(shell("-'/bin/a /b'"));
  });

  it("is reported if systemd expands it before the shell does", () => {
    expect(command(`/bin/sh -c 'for i in 1 2; do a \${i}; done'`)[0]).toMatch(/^shell-syntax/);
    expect(command(`/bin/sh -c 'x=$(id); a \${x}'`)[0]).toMatch(/^shell-syntax/);
    expect(command("/bin/sh -c 'touch /x-$(date +%H%M)'")[0]).toMatch(/^shell-syntax/);
    expect(command("/bin/touch /x-%Y-%m-%d")[0]).toMatch(/^shell-syntax/);
    expect(command("/bin/date +%F")).toEqual(["unknown-specifier +%F"]);
    expect(command('/bin/date "+%s"')).toEqual(['shell-syntax "+%s"']);
    expect(command('/bin/date +"%s"')).toEqual(['shell-syntax +"%s"']);
  });

  it("is not reported if it is used correctly", () => {
    for (const line of [
      "/bin/sh -c 'a | b > c && d; e $(f)'",
      '/bin/sh -c "$(cat /x)"',
      `/bin/sh -c 'for i in 1 2; do a $\${i} $i; done'`,
      `/bin/sh -c 'x=1; a \${HOME}'`,
      `:/bin/sh -c 'x=1; a \${x}'`,
      "/bin/find /x -exec /bin/a {} \\;",
      "/bin/a ; /bin/b",
      `/bin/a NAME=\${NAME} a>b >=1 <me@example.org> %t/x`,
      `/bin/a $A "$B" $$C-x a$ x\${D} $1`,
      "/bin/a /run/*",
      "/bin/sh -c 'rm /run/*'",
      "/bin/date +%%s",
      "/bin/touch /x-%%Y-%%m",
      "/bin/nft add chain ip a b { type filter hook input priority 0; policy accept; }",
      `/bin/sh -c 'PATH=\${PATH}:/a A="\${A}" exec b'`,
      '/bin/sh -ce "$(cat /x)"',
      "/bin/awk '{print$NF}' /x",
      `/bin/a "|" ">" '&&' $$SYS/a`,
      "/bin/cp '/a/*' /b",
      '"/opt/My App/a b" --c',
      '/bin/ssh h a && b || c $HOME/d; e "$(id -u)"',
      "/bin/expr 1 > 2",
      "/bin/[ a < b ]",
      '/bin/mosquitto_sub -t $SYS/broker -t "$share/a/b"',
    ]) {
      expect([line, ...command(line)]).toEqual([line]);
    }
  });

  it("is reported for unexpanded variables in Environment=", () => {
    const value = (text: string): string[] => summaries(`Environment=${text}`);
    expect(value("PATH=$PATH:/a")).toEqual(["3:18 shell-syntax $PATH"]);
    expect(value(`A=1 "B=/b/\${HOME}/c"`)).toEqual([`3:23 shell-syntax \${HOME}`]);
    expect(value("A=1 B=$A")).toEqual(["3:19 shell-syntax $A"]);
    expect(value("A=$2y$10$B PS1=$ 'C=a $HOME' D=%%H$x")).toEqual([]);
  });

  it("is reported in templates too", () => {
    expect(summaries("ExecStartPre=/bin/a %i | b", "a@.service")).toEqual(["3:24 shell-syntax |"]);
  });
});

describe("a line absorbed by a trailing backslash", () => {
  it("is reported if it is a key or a section header", () => {
    expect(summaries("ExecStartPre=/bin/a \\\n  --b \\\nRestart=always")).toEqual([
      "5:1 swallowed-line Restart",
    ]);
    expect(summaries("Environment=A=b \\\n# x\n[Install]\nWantedBy=a.target")).toContain(
      "5:1 swallowed-line [Install]",
    );
  });

  it("is not reported if it only resembles one", () => {
    expect(summaries("Environment=A=b \\\nHOME=/x \\\n  Other=y")).toEqual([]);
  });
});

describe("users and groups", () => {
  it("are reported if their names are unusual, and rejected if they are invalid", () => {
    const account = (name: string): string | undefined =>
      summaries(`User=${name}`)[0]?.split(" ")[1];
    for (const usual of ["www-data", "_x", "12", "A1", "x".repeat(31)]) {
      expect([usual, account(usual)]).toEqual([usual, undefined]);
    }
    for (const odd of ["www data", "0day", "a.b", "-a", "...", "ä", "x".repeat(32)]) {
      expect([odd, account(odd)]).toEqual([odd, "unusual-account"]);
    }
    for (const bad of ["65535", "4294967295", "007", "-1", "-", "..", "a:b"]) {
      expect([bad, account(bad)]).toEqual([bad, "bad-value"]);
    }
    expect(summaries("SupplementaryGroups=a b.c d")).toEqual(["3:23 unusual-account b.c"]);
  });
});

describe("syntax from other tools", () => {
  const fixOf = (section: string, line: string, name: string): string | undefined => {
    const file = parseUnitFile(`[${section}]\n${line}\n`);
    return checkUnit(name, file).find(({ replacement }) => replacement)?.replacement;
  };

  it("gets a suggested fix: commas between words", () => {
    expect(fixOf("Unit", "After=a.service,b.service", "a.target")).toBe("a.service b.service");
    expect(fixOf("Service", "RestrictAddressFamilies=AF_UNIX, AF_INET", "a.service")).toBe(
      "AF_UNIX",
    );
    expect(fixOf("Service", "CapabilityBoundingSet=CAP_KILL,CAP_BPF", "a.service")).toBe(
      "CAP_KILL CAP_BPF",
    );
    expect(fixOf("Service", "SuccessExitStatus=1,2", "a.service")).toBe("1 2");
    expect(fixOf("Service", "ReadWritePaths=/a,/b", "a.service")).toBe("/a /b");
    expect(fixOf("Service", "TemporaryFileSystem=a:ro,mode=1", "a.service")).toBeUndefined();
    expect(summaries("Environment=A=1, B=2,3 C=4")).toEqual(["3:16 stray-comma ,"]);
    expect(summaries('Environment="A=1, B=2" C=4')).toEqual([]);
  });

  it("gets a suggested fix: unit names without a type, and output files", () => {
    expect(fixOf("Install", "WantedBy=multi-user", "a.service")).toBe("multi-user.target");
    expect(fixOf("Unit", "After=network web.service", "a.target")).toBe("network.target");
    expect(fixOf("Unit", "Wants=db", "a.target")).toBe("db.service");
    expect(fixOf("Install", "Alias=b", "a.timer")).toBe("b.timer");
    expect(fixOf("Service", "StandardOutput=/a", "a.service")).toBe("append:/a");
  });

  it("gets a suggested fix: cron schedules", () => {
    const calendar = (text: string) => fixOf("Timer", `OnCalendar=${text}`, "a.timer");
    expect(calendar("0 5 * * 1-5")).toBe("Mon..Fri *-*-* 05:00:00");
    expect(calendar("*/15 8-18/2 1,15 jan-mar *")).toBe("*-01..03-01,15 08..18/2:00/15:00");
    expect(calendar("0 0 * * 0,sat")).toBe("Sat,Sun *-*-* 00:00:00");
    expect(calendar("@daily")).toBe("daily");
    expect(calendar("daily 5:00")).toBe("*-*-* 05:00:00");
    expect(calendar("Weekly at 23:30:10")).toBe("Mon *-*-* 23:30:10");
    expect(calendar("hourly 5:00")).toBeUndefined();
    expect(calendar("0 0 13 * 5")).toBeUndefined();
    expect(calendar("0 0 * * 9")).toBeUndefined();
    expect(calendar("0 0 * * foo")).toBeUndefined();
  });
});

it("is reported: globs in keys that do not support them", () => {
  const codes = (key: string): string[] => summaries(`[Unit]\n${key}=/a/*.conf`);
  expect(codes("ConditionPathExists")).toEqual(["4:21 literal-pattern /a/*.conf"]);
  expect(codes("ConditionPathExistsGlob")).toEqual([]);
  expect(summaries("EnvironmentFile=/a/*.conf")).toEqual([]);
});

describe("lookalike characters", () => {
  it("are reported outside quotes", () => {
    expect(summaries("ExecStartPre=/bin/a –b")).toEqual(["3:21 lookalike-character –"]);
    expect(summaries("Nice=5\u00a0")).toContain("3:7 lookalike-character \u00a0");
    expect(summaries("ExecStartPre=/bin/a “b c”")).toEqual(["3:21 lookalike-character “"]);
    expect(summaries('ExecStartPre=/bin/a "It’s – “so”" it’s a–b')).toEqual([]);
    expect(summaries("SyslogIdentifier=a – b")).toEqual([]);
    expect(summaries("WorkingDirectory=/srv/a – b")).toEqual([]);
  });
});

it("uses the correct article in invalid-value messages", () => {
  const message = (line: string): string | undefined =>
    checkUnit("a.service", parseUnitFile(`[Service]\nExecStart=/bin/a\n${line}\n`))[0]?.message;
  expect(message("OOMPolicy=x")).toBe('"x" is not an OOM policy.');
  expect(message("KillMode=x")).toBe('"x" is not a kill mode.');
});

it("does not also report an invalid command as missing", () => {
  const codes = (text: string): string[] =>
    checkUnit("a.service", parseUnitFile(text)).map(({ code }) => code);
  expect(codes("[Service]\nExecStart=./a\n")).toEqual(["relative-path"]);
  expect(codes("[Service]\nExecStart=-./a\n")).toEqual(["missing-exec-start", "relative-path"]);
  expect(codes("[Service]\nExecStart=\nUser=a:b\n")).toEqual(["missing-exec-start", "bad-value"]);
  expect(codes("[Service\nExecStart=/a\n")).toEqual(["bad-section-header"]);
});

it("reports a timer that has no initial trigger", () => {
  const timer = (lines: string): string[] =>
    checkUnit("a.timer", parseUnitFile(`[Timer]\n${lines}\n`)).map(({ code }) => code);
  const enabled = "[Install]\nWantedBy=timers.target";
  expect(timer(`OnUnitActiveSec=1h\n${enabled}`)).toEqual(["no-first-time"]);
  expect(timer("OnUnitActiveSec=1h")).toEqual([]);
  expect(timer(`OnUnitActiveSec=1h\nOnBootSec=1min\n${enabled}`)).toEqual([]);
  expect(timer(`OnActiveSec=1h\n${enabled}`)).toEqual([]);
});

it("allows a FileDescriptorName= that expands to an empty string", () => {
  const file = parseUnitFile("[Socket]\nListenStream=80\nFileDescriptorName=%i\n");
  expect(checkUnit("a.socket", file).map(({ code }) => code)).toEqual(["missing-instance"]);
});

describe("an instance specifier", () => {
  it("is reported once, with its location, in a unit without an instance", () => {
    expect(summaries("Environment=B=%%i A=%i%I C=%i")).toEqual(["3:21 missing-instance %i"]);
    expect(summaries("ExecStartPre=/bin/a 'b %I'")).toEqual(["3:24 missing-instance %I"]);
    expect(summaries("ExecStartPre=/bin/date +%I:%M").map((one) => one.split(" ")[1])).toEqual([
      "shell-syntax",
    ]);
  });

  it("is allowed in templates, instances and type-wide drop-ins", () => {
    const lines = "Environment=A=%i%I";
    expect(summaries(lines, "a@.service")).toEqual([]);
    expect(summaries(lines, "a@b.service")).toEqual([]);
    const common = parseUnitFile(`[Service]\n${lines}\n`, { file: "/etc/service.d/a.conf" });
    expect(checkDropIn("any.service", common)).toEqual([]);
  });

  it("leaves a path unset if it expands to an empty string", () => {
    const file = parseUnitFile("[Service]\nExecStart=/bin/true\nRootDirectory=%i\n");
    const { unit, diagnostics } = loadUnit("a.service", file);
    expect(diagnostics.map(({ severity }) => severity)).toEqual(["warning"]);
    expect(unit?.service?.rootDirectory).toBeUndefined();
  });
});
