import type { Build } from "./builders.js";

/** A Dockerfile, or one with options. `FROM localhost/base` is added if it has no FROM. */
export type Case = string | Omit<Build, "context">;

const ENVIRONMENT = "env | grep -v ^HOSTNAME= | sort";

/** Both builders must give the same image. `$URL` serves the context, and `$OTHER` is a directory. */
export const SAME: Record<string, Case> = {
  "ARG after an inherited ENV": {
    dockerfile: `FROM localhost/rich AS first
ARG MODE=development VERSION UNSET
RUN echo "$MODE $VERSION" >/first
ARG LATER=arg
ENV LATER=env VERSION=$VERSION
RUN echo $LATER >>/first
ARG LATER=again KEPT=kept
FROM first
RUN ${ENVIRONMENT} >/second`,
    args: { VERSION: "7" },
  },
  "global, platform and proxy arguments": {
    dockerfile: `ARG BASE=localhost/base EMPTY= NONE
ARG DERIVED=\${BASE}-x
FROM --platform=$BUILDPLATFORM $BASE AS Wanted
ARG DERIVED EMPTY NONE TARGETSTAGE TARGETPLATFORM TARGETOS TARGETARCH TARGETVARIANT BUILDARCH
ARG TARGETOSVERSION BUILDOSVERSION A=1 B=$A
ENV NO_PROXY=from-env
RUN ${ENVIRONMENT} >/env
FROM scratch`,
    target: "wanted",
    args: { HTTP_PROXY: "http://proxy.invalid", no_proxy: "a,b", UNDECLARED: "x" },
  },
  "TARGETSTAGE without a target": "ARG TARGETSTAGE\nENV STAGE=$TARGETSTAGE",
  "TARGETSTAGE of a named last stage":
    "FROM scratch AS last\nARG TARGETSTAGE\nCOPY a.txt /$TARGETSTAGE",
  "a variant of the native platform": `FROM --platform=linux/${process.arch === "x64" ? "amd64/v2" : "arm64/v8"} localhost/base\nRUN touch /x`,
  "unsupported features in an unused stage": `FROM localhost/base AS unused
RUN --mount=type=ssh true
RUN --mount=type=cache,target=/x,future=1 true
ADD --keep-git-dir=true https://git.invalid/a.git /a
FROM --platform=linux/s390x localhost/absent AS foreign
FROM localhost/base
ONBUILD RUN --mount=type=ssh true`,
  expansion: `ENV V=a.b.c E= Q="x y" S='$V' ESCAPED=\\$V
ENV A=\${V%.*} B=\${V%%.*} C=\${V#*.} D=\${V##*.} F=\${V/./-} G=\${V//./-} H=\${E:-d} I=\${E-d} \\
  # a comment
  J=\${V:+s} K=\${N+s} L="\${N:-"$Q"}" M=$V$V N=\${V:?} O="a\\"b\\n" P=$ R=\${V}_$V_x
ENV LEGACY some "quoted"  $V
LABEL "a b"="$Q" $V=1 empty=""`,
  "the escape directive":
    "# escape=`\nFROM localhost/base\nENV A=c:\\dir `\n  B=`$A\nRUN echo $A `\n  >/a",
  "lower case and CRLF": "from localhost/base as a\r\nenv A=1\r\n\r\nrun echo $A \\\r\n >/a\r\n",
  configuration: `ARG PORT=81 SIGNAL=9
MAINTAINER A Team <team@example.invalid>
EXPOSE 80 $PORT/udp 90-92/TCP 5/sctp
VOLUME /a /b/
VOLUME ["/c d", "/$PORT"]
STOPSIGNAL $SIGNAL
HEALTHCHECK --interval=1m30s --timeout=1.5s --start-period=2s --start-interval=1s --retries=4 CMD a $B
SHELL ["/bin/sh", "-ec"]
ENTRYPOINT entry $PORT
CMD ['not', 'json']
USER app:extra
ONBUILD  COPY  --chown=1 a  b`,
  "ENTRYPOINT clears an inherited CMD": 'FROM localhost/rich\nENTRYPOINT ["x"]\nHEALTHCHECK NONE',
  "empty commands": "FROM localhost/rich\nCMD []\nENTRYPOINT []\nLABEL base=",
  "ONBUILD of an image": { dockerfile: "FROM localhost/triggers", args: { WHO: "me" } },
  "ONBUILD of a stage": `FROM localhost/base AS tools
RUN echo tool >/tool
FROM localhost/base AS parent
ONBUILD COPY --from=tools /tool /
ONBUILD RUN <<EOF
echo heredoc >/heredoc
EOF
FROM parent AS child
FROM child`,
  WORKDIR: `WORKDIR a/b
WORKDIR ../c/
USER app
WORKDIR /owned/by/app
WORKDIR /srv/old
WORKDIR /lib/linked
USER 7
WORKDIR /numeric
USER app:extra
WORKDIR "/with space"`,
  "WORKDIR with a trailing slash": "WORKDIR /a//b/",
  "WORKDIR after a USER that does not exist yet": `USER later
WORKDIR /one
USER later:staff
WORKDIR /two
USER app:later
WORKDIR /three`,
  "RUN as users": `USER app
RUN (id; ${ENVIRONMENT}; umask) >/tmp/app
USER 10
RUN (id; echo $HOME) >/tmp/10
USER 7:8
RUN (id; echo $HOME) >/tmp/7
USER app:extra
RUN id >/tmp/extra
USER root
RUN (id; echo $HOME $PWD) >/tmp/root`,
  "RUN changes files": `RUN rm -r /srv/old /plain && mkdir /srv/old /plain && mkfifo /fifo && echo x >/x \\
  && ln /x /y && chown 3:4 /x && chmod 6755 /x && mv /usr/lib /usr/moved && chmod 700 /home
RUN ["/bin/sh", "-c", "echo more >>/srv/old/new; rm /lib; ln -s x /lib"]
VOLUME /volume
RUN --network=none mkdir -p /volume && echo kept >/volume/file
RUN --network=host touch /host
RUN --network=default echo 127.0.0.9 name >>/etc/hosts || true`,
  "RUN in a deleted working directory":
    "WORKDIR /home/app/a/b\nRUN rm -r /home/app/a\nUSER app\nRUN touch x",
  "RUN heredocs": `ENV A=1
RUN <<EOF
echo $A >/script
EOF
RUN <<-EOF
\techo "
\ttab" >/tabs
\tEOF
RUN <<"END"
#!/bin/sh
echo $0 >/program
END
RUN cat <<A >/one && cat <<'B' >/two
$A
A
$A
B`,
  "COPY heredocs": `ARG A=1
COPY <<EOF /expanded
$A "$A" '$A' \\$A \${A:+x}
EOF
COPY --chmod=700 --chown=app <<-'one' <<two a.txt /many/
\t$A
\tone
$A
two`,
  "COPY everything": "COPY . /context",
  "COPY files, links and patterns": `COPY a.txt /renamed
COPY a.txt b.txt /srv/
COPY a.txt /srv/old
COPY link dirlink /followed/
COPY *.txt d?r/s[t-v]b /patterns/
COPY nothing* a.txt /optional/
COPY ["with space", "/with space"]
COPY ../a.txt /outside
COPY lib /lib
COPY a.txt /lib/
COPY tool.sh /plain
WORKDIR /work
COPY private .
COPY a.txt relative/.
COPY private /new/private`,
  "COPY a pattern without a match": "COPY nothing* /optional/",
  "COPY onto links": `RUN ln -s /plain /to-file && ln -s /absent /to-nothing && mkdir /x && ln -s /plain /x/a.txt
COPY a.txt /to-file
COPY b.txt /to-nothing
COPY a.txt /x/`,
  "COPY --chown and --chmod": `ARG MODE=640 OWNER=app
COPY --chown=$OWNER dir /a/b/
COPY --chown=7 a.txt /c/d/
COPY --chown=app:extra --chmod=$MODE dir tool.sh /e/f/
COPY --chown=1:staff --chmod=4711 a.txt /g/h
COPY --chmod=u=rwX,go=rX private tool.sh b.txt /i/
COPY --chmod=a+x,o-r --chown=app dir /srv
COPY --chown=5:5 tool.sh /j
COPY --chmod=700 dir /k/l`,
  "COPY --exclude": `COPY --exclude=*.txt dir /a/
COPY --exclude=**/*.txt --exclude=empty dir /b/
COPY --exclude=sub --exclude=!sub/deep dir /c/
ADD --exclude=*.md dir/sub /e/`,
  "COPY --link": "COPY --link dir /linked/dir\nADD --link --chown=3:4 a.txt /linked/",
  "COPY --from": `FROM localhost/base AS first
ADD tree.tar capability.tar /out/
FROM scratch
COPY --from=first /out /all
COPY --from=0 out/t/f /out/t/soft /files/
COPY --from=FIRST --chown=1:2 /out /owned
COPY --from=first --chmod=755 /out/program /mode
COPY --from=first /out/t/sub /sub
COPY --from=localhost/rich /lib /etc/pass* /image/`,
  "a stage name that is used twice": `FROM scratch AS same
COPY a.txt /
FROM same AS same
COPY b.txt /
FROM scratch
COPY --from=same / /`,
  "ADD archives": `ADD tree.tar /plain-tar
ADD tree.tar.gz dot.tar /two/
ADD tree.tar.bz2 /bzip2/
ADD tree.tar.zst /zstd/
ADD dot.tar /dot
ADD dot.tar /srv
ADD text.gz capability.tar /
ADD --unpack=false tree.tar /packed/
COPY tree.tar.gz /copied/`,
  "ADD an archive with --chown and --chmod":
    "ADD --chown=app tree.tar /a/b/\nADD --chmod=600 tree.tar /c/d/",
  "ADD a directory over a file": "ADD directory-over-file.tar /",
  "ADD a file over a directory": "ADD file-over-directory.tar /",
  "ADD a directory over a link": "ADD directory-over-link.tar /",
  "ADD through a link": "ADD through-link.tar /",
  "ADD an archive that replaces its own entries": "ADD twice.tar /twice/",
  "ADD URLs": `ADD $URL/a.txt /named
ADD $URL/b.txt?query=1 $URL/dot.tar /many/
ADD --chmod=755 --chown=app $URL/a.txt /srv
ADD --unpack=true $URL/tree.tar.gz /unpacked/
ADD --checksum=sha256:87428fc522803d31065e7bce3cf03fe475096631e5e07bbd7a0fde60c4cf25c7 $URL/a.txt /sum`,
  "bind mounts": `FROM localhost/base AS first
ADD tree.tar /
FROM localhost/base
WORKDIR /work
RUN --mount=target=/context find /context | sort >/listing
RUN --mount=type=bind,source=dir,target=relative,rw touch relative/new && cp -a relative /copy
RUN --mount=source=b.txt,target=/deep/er/file stat -c '%a %u' /deep/er/file >/stat; ! touch /deep/er/file
RUN --mount=from=first,source=/t,target=/srv cp -a /srv /stage`,
  "cache, tmpfs and secret mounts": `ARG ID=shared
RUN --mount=type=cache,id=$ID,target=/a echo kept >/a/file
RUN --mount=type=cache,id=shared,target=/b,ro,sharing=locked cp /b/file /cached
RUN --mount=type=cache,target=/c,uid=1,gid=2,mode=0750 stat -c '%a %u %g' /c >/modes
RUN --mount=type=cache,target=/d,from=localhost/rich,source=/srv ls /d >/seeded
RUN --mount=type=tmpfs,target=/srv,size=1m ls /srv >/tmpfs; stat -c %a /srv >>/modes; touch /srv/lost
RUN --mount=type=secret,id=token cat /run/secrets/token >/secret; stat -c %a /run/secrets/token >>/modes
RUN --mount=type=secret,id=token,target=/t,uid=1,mode=0440,required stat -c '%a %u' /t >>/modes
RUN --mount=type=secret,id=token,env=TOKEN --mount=type=secret,id=absent echo $TOKEN >/variable`,
  "named contexts": {
    dockerfile: `FROM localhost/absent AS replaced
RUN false
FROM other AS files
FROM localhost/alias:1
COPY --from=other . /other
COPY --from=files sub /files
COPY --from=replaced /etc/group /replaced
RUN --mount=from=other,source=sub,target=/m cp -a /m /mounted`,
    contexts: {
      other: "$OTHER",
      "localhost/alias:1": "docker-image://localhost/rich",
      replaced: "docker-image://localhost/base",
    },
  },
};

/** Both builders must refuse these. */
export const REFUSED: Record<string, Case> = {
  "a failing command": "RUN false",
  "a missing file": "COPY absent /",
  "an ignored file": "COPY debug.log /",
  "a directory copied over a file": "COPY conflict /",
  "WORKDIR on a file": "WORKDIR /plain",
  "an unknown user": "USER absent\nRUN true",
  "a required secret": "RUN --mount=type=secret,id=absent,required true",
  "a required variable": `ENV A=\${ABSENT:?}`,
  "a wrong checksum": `ADD --checksum=sha256:${"0".repeat(64)} $URL/a.txt /`,
  "an unknown flag in an unused stage": "FROM scratch\nCOPY --typo a b\nFROM localhost/base",
  "a stage that is defined later":
    "FROM scratch\nCOPY --from=b / /\nFROM scratch AS b\nCOPY --from=0 / /",
};

/** The differences that docs/dockerfile.md lists: only the named builder accepts the file. */
export const ONLY: Record<string, [builder: "buildKit" | "flotilla", Case]> = {
  "--chown with an unknown name": ["buildKit", "COPY --chown=absent a.txt /"],
  "several files copied to one name": ["buildKit", "COPY *.txt /several"],
  "a pattern that matches a broken link": ["flotilla", "COPY dir/* /flat/"],
  "a directory copied over a link to one": ["flotilla", "COPY . /"],
  "an SSH mount": ["buildKit", "RUN --mount=type=ssh true"],
  "a variable in --from": [
    "flotilla",
    "ARG A=localhost/base\nFROM scratch\nCOPY --from=$A /plain /",
  ],
};

/** The listed differences in the result: both accept the file, and only these paths differ. */
export const DIFFERENT: Record<string, [paths: string[], Case]> = {
  "a backslash in a heredoc": [["x"], "COPY <<EOF /x\n\\.php\nEOF"],
  "--exclude of a source itself": [["x/a.txt"], "COPY --exclude=a* *.txt /x/"],
  "a write to a set-user-ID file": [
    ["x"],
    "RUN touch /x && chown 3:4 /x && chmod 6755 /x\nRUN echo >>/x",
  ],
};
